import { cacheByPair } from '../plan/cached.ts'
import type { StepForecast } from '../plan/forecast.ts'
import type { Plan, Step, StepId } from '../plan/step.ts'
import type { PlanReport } from './planReport.ts'

export type NumberedPlan = Pick<PlanReport, 'plan' | 'numbered'>

/** Caches for finding a step by its id. Searching the list for every step would make rendering take quadratic time. */
const positionCache = new WeakMap<Plan['steps'], ReadonlyMap<StepId, number>>()
const forecastCache = new WeakMap<readonly StepForecast[], ReadonlyMap<StepId, StepForecast>>()

/** Returns the step's position in the plan, starting at 1, or 0 if the plan does not contain it. */
export function getStepPosition({ steps }: Pick<Plan, 'steps'>, id: StepId): number {
  const buildIndex = () => new Map(steps.map((step, i) => [step.id, i + 1]))
  return positionCache.getOrInsertComputed(steps, buildIndex).get(id) ?? 0
}

const numberCache = cacheByPair((steps: Plan['steps'], numbered: readonly StepId[]) => {
  const ids = new Set([...numbered, ...steps.map(({ id }) => id)])
  return new Map([...ids].map((id, i) => [id, i + 1]))
})

/**
 * Returns a step's number for display. The steps that are expected to run are numbered first. The rest get numbers too, because
 * the forecast may be wrong. No command identifies a step by its number.
 */
export function getStepNumber({ plan, numbered }: NumberedPlan, id: StepId): number {
  return numbered ? (numberCache(plan.steps, numbered).get(id) ?? 0) : getStepPosition(plan, id)
}

const MAX_NUMBER_RANGES = 4

/** Formats the numbers of steps as '7', '7-9' or '1,2,5-7'. Many scattered numbers become '7,9..31'. */
export function formatStepNumbers(report: NumberedPlan, steps: readonly Step[]): string {
  const numbers = [...new Set(steps.map(({ id }) => getStepNumber(report, id)))].sort((a, b) => a - b)
  // Group consecutive numbers. Within such a run, `number - i` is constant.
  const sequences = [...Map.groupBy(numbers, (number, i) => number - i).values()]
  if (sequences.length > MAX_NUMBER_RANGES) return `${numbers[0]},${numbers[1]}..${numbers.at(-1)}`
  return sequences.map(one => (one.length > 2 ? `${one[0]}-${one.at(-1)}` : one.join(','))).join(',')
}

export function findStepForecast(forecasts: readonly StepForecast[], id: StepId): StepForecast | undefined {
  const buildIndex = () => new Map(forecasts.map(forecast => [forecast.step, forecast]))
  return forecastCache.getOrInsertComputed(forecasts, buildIndex).get(id)
}
