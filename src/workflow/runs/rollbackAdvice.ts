import type { Step } from '../../plan/step.ts'
import type { Run } from '../../run/fold.ts'
import { getVerb, type PlanWithOrigin } from './runFolder.ts'

/**
 * True if a rollback is the best advice after a failed `runbook apply`.
 * That is so when a step marked `undoAdvised` has made its change, and then failed while testing it.
 */
export function isRollbackAdvised({ plan, origin }: PlanWithOrigin, run: Run): boolean {
  if (getVerb(origin) !== 'apply' || run.outcome !== 'failed') return false
  return plan.steps.some(step => step.undoAdvised && hasFailedInOrAfterWait(step, run))
}

function hasFailedInOrAfterWait({ id, run: ops }: Step, run: Run): boolean {
  const failure = run.steps.get(id)?.failure
  if (failure?.why !== 'exit') return failure?.why === 'goal-not-met'
  const opBeforeFailedCommand = ops[failure.op - 1]
  return opBeforeFailedCommand !== undefined && 'await' in opBeforeFailedCommand
}
