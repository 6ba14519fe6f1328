import { canRunConcurrently, listExclusiveResources } from '../plan/order.ts'
import { type Paces, estimateStepDuration } from '../plan/pace.ts'
import type { Step, StepId } from '../plan/step.ts'
import { maxBy } from './lists.ts'

export interface DurationEstimate {
  readonly p50Seconds: number
  readonly p90Seconds: number
}

/** A step on the critical path, the chain of steps that determines the total duration. */
export interface CriticalStep {
  readonly step: Step
  readonly seconds: number
}

interface ScheduledStep extends CriticalStep {
  readonly end: number
  readonly after?: ScheduledStep
}

/**
 * Estimates how long the steps will take by simulating their schedule, using durations from earlier runs where available.
 * The result is a lower bound, because waits for cluster quorums are ignored.
 */
export function estimateTotalDurationOfSteps(steps: readonly Step[], durations?: Paces): DurationEstimate {
  return {
    p50Seconds: scheduleSteps(steps, step => estimateStepDuration(step, durations).p50Seconds)?.end ?? 0,
    p90Seconds: scheduleSteps(steps, step => estimateStepDuration(step, durations).p90Seconds)?.end ?? 0,
  }
}

/** Forecasts the chain of steps that will determine the plan's duration, using median step durations. */
export function estimateCriticalPath(steps: readonly Step[], durations?: Paces): readonly CriticalStep[] {
  const path: CriticalStep[] = []
  let scheduled = scheduleSteps(steps, step => estimateStepDuration(step, durations).p50Seconds)
  for (; scheduled !== undefined; scheduled = scheduled.after) {
    if (!scheduled.step.barrier) path.unshift({ step: scheduled.step, seconds: scheduled.seconds })
  }
  return path
}

/**
 * Returns a copy of a step that takes no time and occupies no host. Time estimates use this instead of removing the step, because
 * the step's dependencies still determine the order of other steps.
 */
export function withoutWork(step: Step): Step {
  return { ...step, barrier: true, takes: { p50Seconds: 0, p90Seconds: 0 } }
}

/** Simulates the schedule and returns the step that ends last, or undefined if there are no steps. */
function scheduleSteps(
  steps: readonly Step[],
  getSeconds: (step: Step) => number,
): ScheduledStep | undefined {
  const scheduledById = new Map<StepId, ScheduledStep>()
  const lastByResource = new Map<string, ScheduledStep>()
  let last: ScheduledStep | undefined
  for (const planned of steps) {
    const step = planned.cleanup?.part === 'rescue' ? withoutWork(planned) : planned
    const resources = listExclusiveResources(step)
    const findBlocker = (resource: string): ScheduledStep | undefined => {
      const scheduled = lastByResource.get(resource)
      return scheduled && canRunConcurrently(step, scheduled.step) ? undefined : scheduled
    }
    const after = maxBy(
      [...step.needs.map(id => scheduledById.get(id)), ...resources.map(findBlocker)],
      ({ end }) => end,
    )
    const seconds = getSeconds(step)
    const scheduled = { step, seconds, end: (after?.end ?? 0) + seconds, ...(after && { after }) }
    scheduledById.set(step.id, scheduled)
    for (const resource of resources)
      if (scheduled.end >= (lastByResource.get(resource)?.end ?? 0)) lastByResource.set(resource, scheduled)
    if (last === undefined || scheduled.end > last.end) last = scheduled
  }
  return last
}
