import type { Step } from '../../plan/step.ts'
import type { Run } from '../../run/fold.ts'
import { getVerb, type PlanWithOrigin } from './runFolder.ts'

/**
 * True if the user should be advised to roll back a failed `runbook apply`. Steps marked `undoAdvised` make a change and then
 * test it. The test has failed if the step failed in a wait, or in the command directly after a wait.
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
