// The mishap that kills a repair in one of its stages. It counts stages and steps, so it stays in place when their commands change.
import type { Controller } from './controller.ts'

export interface StageKill {
  readonly kind: 'killed-in-stage'
  /** The number of stages that have yet to begin, including that of the kill. */
  stages: number
  /** The share of the stage's steps that have begun at the kill. */
  readonly percent: number
}

/** True if the command that is about to be sent is the last one. In a stage without a plan, that is its first. */
export function isKillDue({ stages, percent }: StageKill, { plan, steps }: Controller): boolean {
  const due = new Set(plan?.forecasts.flatMap(({ step, will }) => (will === 'run' ? step : [])))
  const withCommands = plan?.plan.steps.filter(({ id, run }) => due.has(id) && run.some(op => 'exec' in op))
  return stages === 0 && steps.size * 100 >= (withCommands?.length ?? 0) * percent
}
