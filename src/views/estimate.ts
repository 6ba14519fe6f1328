import { canRunConcurrently, listExclusiveResources } from '../plan/order.ts'
import { type Paces, estimateStepDuration } from '../plan/pace.ts'
import type { Step, StepId } from '../plan/step.ts'

/** Estimated total duration of a list of steps: the median and the 90th percentile. */
export interface DurationEstimate {
  readonly p50Seconds: number
  readonly p90Seconds: number
}

/** A step on the critical path, the chain of steps that determines the total duration. */
export interface CriticalStep {
  readonly step: Step
  readonly seconds: number
}

/** A step with its simulated end time and the step that it waited for. */
interface ScheduledStep extends CriticalStep {
  readonly end: number
  readonly after?: ScheduledStep
}

/**
 * Simulates the schedule: each step starts when its dependencies have ended and its host and lane are free. Waiting for
 * quorums is ignored, so the result is a lower bound.
 * @param paces step durations measured in earlier runs, which override the built-in estimates
 */
export function estimateDuration(steps: readonly Step[], paces?: Paces): DurationEstimate {
  return {
    p50Seconds: scheduleSteps(steps, step => estimateStepDuration(step, paces).p50Seconds)?.end ?? 0,
    p90Seconds: scheduleSteps(steps, step => estimateStepDuration(step, paces).p90Seconds)?.end ?? 0,
  }
}

/** Returns the critical path of the simulated schedule, in order, with median durations. */
export function estimateCriticalPath(steps: readonly Step[], paces?: Paces): readonly CriticalStep[] {
  const path: CriticalStep[] = []
  let slot = scheduleSteps(steps, step => estimateStepDuration(step, paces).p50Seconds)
  for (; slot !== undefined; slot = slot.after) {
    if (!slot.step.barrier) path.unshift({ step: slot.step, seconds: slot.seconds })
  }
  return path
}

/** Simulates the schedule and returns the step that ends last, or undefined if there are no steps. */
function scheduleSteps(
  steps: readonly Step[],
  getSeconds: (step: Step) => number,
): ScheduledStep | undefined {
  const slots = new Map<StepId, ScheduledStep>()
  const lastByPlace = new Map<string, ScheduledStep>()
  let last: ScheduledStep | undefined
  for (const step of steps) {
    const places = listExclusiveResources(step)
    const findBlocker = (place: string): ScheduledStep | undefined => {
      const slot = lastByPlace.get(place)
      return slot && canRunConcurrently(step, slot.step) ? undefined : slot
    }
    const after = maxBy(
      [...step.needs.map(id => slots.get(id)), ...places.map(findBlocker)],
      ({ end }) => end,
    )
    const seconds = getSeconds(step)
    const slot = { step, seconds, end: (after?.end ?? 0) + seconds, ...(after && { after }) }
    slots.set(step.id, slot)
    for (const place of places)
      if (slot.end >= (lastByPlace.get(place)?.end ?? 0)) lastByPlace.set(place, slot)
    if (last === undefined || slot.end > last.end) last = slot
  }
  return last
}

/** Ignores undefined items. On a tie, returns the first item. */
export function maxBy<T>(items: readonly (T | undefined)[], getValue: (item: T) => number): T | undefined {
  let best: T | undefined
  for (const item of items)
    if (item !== undefined && (best === undefined || getValue(item) > getValue(best))) best = item
  return best
}
