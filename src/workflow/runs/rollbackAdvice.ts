import type { Run } from '../../run/fold.ts'
import type { PlanWithOrigin } from './runFolder.ts'

/** True if an `apply` has failed in a step that advises its undo, while that step waited for its result or reported it. */
export function isRollbackAdvised({ plan, origin }: PlanWithOrigin, run: Run): boolean {
  const isApply = origin.by === undefined
  if (!isApply || run.outcome !== 'failed') return false
  return plan.steps.some(({ id, undoAdvised, run: ops }) => {
    const failure = undoAdvised && run.steps.get(id)?.failure
    const reportsAwaitedRollout = (opIndex: number): boolean => 'await' in (ops[opIndex - 1] ?? {})
    const hasRolloutFailed = failure?.why === 'exit' && reportsAwaitedRollout(failure.op)
    return failure?.why === 'goal-not-met' || hasRolloutFailed
  })
}
