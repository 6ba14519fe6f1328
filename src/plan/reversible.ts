import type { Step } from './step.ts'

/** True if a rollback passes over the step: it only waits or asks, or it is a cleanup, whose effect is to stay. */
export function isKeptByRollback({ run, kind, cleanup, undo }: Step): boolean {
  const onlyWaits = undo === undefined && run.every(op => 'await' in op || 'ask' in op)
  return onlyWaits || kind === 'step.pause' || cleanup !== undefined
}

/** True if a rollback ends at this step once the step has begun. The plan and the rollback both ask here. */
export function stopsRollback(step: Step): boolean {
  return step.undo === undefined && !isKeptByRollback(step)
}
