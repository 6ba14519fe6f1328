import type { DurationSample } from '../plan/pace.ts'
import type { Plan, StepId } from '../plan/step.ts'
import type { Event } from './event.ts'

/**
 * Returns each step's actual duration divided by its estimate. Ignores steps that changed nothing, were retried or were resumed.
 */
export function measureStepDurations(plan: Plan, events: readonly Event[]): readonly DurationSample[] {
  const steps = new Map(plan.steps.map(step => [step.id, step]))
  const startTimes = new Map<StepId, number>()
  const samples: DurationSample[] = []
  for (const event of events) {
    if (event.kind === 'run-started') startTimes.clear()
    else if (event.kind === 'step-started') {
      if (event.attempt === 1) startTimes.set(event.step, Date.parse(event.at))
      else startTimes.delete(event.step)
    } else if (event.kind === 'step-done') {
      const startedMs = startTimes.get(event.step)
      const step = steps.get(event.step)
      if (event.how !== 'changed' || startedMs === undefined || !step || step.takes.p50Seconds <= 0) continue
      const seconds = (Date.parse(event.at) - startedMs) / 1000
      if (seconds >= 0) samples.push({ kind: step.kind, share: seconds / step.takes.p50Seconds })
    }
  }
  return samples
}
