import type { StepForecast } from '../plan/forecast.ts'
import { showOp } from '../plan/show.ts'
import type { HostName, Plan } from '../plan/step.ts'
import type { Event } from './event.ts'

export interface Effect {
  readonly step: string
  readonly op: number
  readonly host: HostName
  readonly shown: string
}

/** Comparison of the commands and file writes that a run started with those in its plan. */
export interface Fidelity {
  readonly planned: number
  readonly asPlanned: number
  /** Commands and file writes that were planned but not started, because the run ended early or they were not needed. */
  readonly missing: readonly Effect[]
  readonly unplanned: readonly Effect[]
  /** Counts the plan's conditional steps: how many ran (`begun`), and how many proved unnecessary (`spared`). */
  readonly ifNeeded: { readonly begun: number; readonly spared: number }
  /** Number of commands and file writes that were started again, for example because their result was unknown. */
  readonly repeated: number
}

export function compareRunWithPlan(
  plan: Plan,
  events: readonly Event[],
  forecasts?: readonly StepForecast[],
): Fidelity {
  const begun = new Map<string, Effect>()
  const attempts = new Map<string, number>()
  const jobs = new Set<string>()
  let repeated = 0
  for (const event of events) {
    if (event.kind === 'step-started') attempts.set(event.step, event.attempt)
    if (event.kind !== 'op-started') continue
    const { step, op, host, shown } = event
    const key = effectKey({ step, op, host, shown })
    // A command counts as repeated only if it runs as a new job.
    // A resume logs an interrupted command again, but just reattaches to it.
    const job = JSON.stringify([key, attempts.get(step), event.repeat])
    if (begun.has(key) && !jobs.has(job)) repeated += 1
    jobs.add(job)
    begun.set(key, { step, op, host, shown })
  }
  const touched = new Set([...begun.values()].map(effect => effect.step))
  const forecastByStep = new Map(forecasts?.map(stepForecast => [stepForecast.step, stepForecast.will]))
  const ifNeeded = (forecasts ?? []).filter(stepForecast => stepForecast.after !== undefined)
  const needed = ifNeeded.filter(stepForecast => touched.has(stepForecast.step)).length
  // Count a step as unnecessary only if it completed without changes. A step that was never reached does not count.
  const completed = new Set(events.flatMap(event => (event.kind === 'step-done' ? [event.step] : [])))
  const spared = ifNeeded.filter(({ step }) => completed.has(step) && !touched.has(step)).length
  const planned = plan.steps
    .filter(step => {
      const forecast = forecastByStep.get(step.id) ?? 'depend'
      return forecast === 'run' || (forecast === 'depend' && touched.has(step.id))
    })
    .flatMap(step =>
      step.run.flatMap((op, index): Effect[] =>
        'await' in op || 'ask' in op
          ? []
          : [{ step: step.id, op: index, host: op.on ?? step.host, shown: showOp(op) }],
      ),
    )
  const plannedKeys = new Set(planned.map(effectKey))
  const missing = planned.filter(effect => !begun.has(effectKey(effect)))
  return {
    planned: planned.length,
    asPlanned: planned.length - missing.length,
    missing,
    unplanned: [...begun].filter(([key]) => !plannedKeys.has(key)).map(([, effect]) => effect),
    ifNeeded: { begun: needed, spared },
    repeated,
  }
}

function effectKey({ step, op, host, shown }: Effect): string {
  return JSON.stringify([step, op, host, shown])
}
