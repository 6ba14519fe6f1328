/**
 * Explains failures that may be a deadlock between hosts: the failed step was waiting for something on another host, while that
 * host was waiting for the failed step to finish.
 */
import { joinFirstNames } from '../plan/collections.ts'
import { isPlaybookAction } from '../plan/effects.ts'
import { stepIdWithoutHost } from '../plan/stepId.ts'
import type { Plan, Step } from '../plan/step.ts'
import type { Failure } from '../run/event.ts'
import type { Run } from '../run/fold.ts'

const MAX_HOSTS_NAMED = 5

export function explainHeldHosts(failed: Step, failure: Failure, plan: Plan, run: Run): readonly string[] {
  if (!isPlaybookAction(failed) || failed.kind === 'step.assert') return []
  const isTimeout = failure.why === 'timeout' || (failure.why === 'goal-not-met' && 'awaited' in failure)
  if (!isTimeout && failure.why !== 'exit') return []
  // A failed command can also be a sign of the deadlock, because it may have hit its own timeout. We consider that only if the
  // blocked host has just finished a `waitFor` step.
  const held = listStepsHeldFor(failed, plan, run).filter(
    ({ previous }) => isTimeout || previous.kind === 'step.waitFor',
  )
  const [first] = held
  if (!first) return []
  const hosts = joinFirstNames([...new Set(held.map(({ step }) => step.host))], MAX_HOSTS_NAMED)
  return [
    `held: ${hosts} could not continue, because the next step (${first.step.id}) waits until the previous step has ended on all hosts`,
    "help: if the failed step needs those hosts to continue, put the steps into a group with 'lockstep: never', so that each host goes at its own pace",
  ]
}

/** Lists the steps on other hosts that are blocked, waiting for the failed host to catch up. */
function listStepsHeldFor(failed: Step, { steps }: Plan, run: Run) {
  const byId = new Map(steps.map(step => [step.id, step]))
  const isDone = ({ id }: Step): boolean => run.steps.get(id)?.state === 'done'
  const listNeeded = ({ needs }: Step): readonly Step[] =>
    needs.flatMap(id => byId.get(id) ?? []).flatMap(need => (need.barrier ? listNeeded(need) : need))
  const unfinished = steps.filter(step => step.host === failed.host && !isDone(step))
  const unfinishedWork = new Set(unfinished.map(stepIdWithoutHost))
  // Consider only the steps that the failed host also runs. We are going to suggest `lockstep: never`, which unblocks no others.
  const candidates = steps.filter(
    step => step.host !== failed.host && !isDone(step) && unfinishedWork.has(stepIdWithoutHost(step)),
  )
  return candidates.flatMap(step => {
    const needed = listNeeded(step)
    const previous = needed.find(({ host }) => host === step.host)
    if (!previous || !isDone(previous)) return []
    const isSameOnFailedHost = (need: Step): boolean =>
      need.host === failed.host && stepIdWithoutHost(need) === stepIdWithoutHost(previous)
    return needed.some(need => isSameOnFailedHost(need) && !isDone(need)) ? { step, previous } : []
  })
}
