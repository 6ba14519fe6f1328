import type { Run } from '../../run/fold.ts'
import type { StoredRun } from './runFolder.ts'

/** True if an `apply` has failed in a step that advises its undo, while that step waited for its result or reported it. */
export function isRollbackAdvised({ plan, origin }: Pick<StoredRun, 'plan' | 'origin'>, run: Run): boolean {
  if (origin.by !== undefined || run.outcome !== 'failed') return false
  return plan.steps.some(({ id, undoAdvised, run: ops }) => {
    const failure = undoAdvised && run.steps.get(id)?.failure
    const hasFailedAfterWait = failure?.why === 'exit' && 'await' in (ops[failure.op - 1] ?? {})
    return failure?.why === 'goal-not-met' || hasFailedAfterWait
  })
}
