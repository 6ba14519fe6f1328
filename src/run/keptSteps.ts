/**
 * After a step group has failed and was cleaned up, a resumed run starts the group over. This file decides which of the group's
 * finished steps must not be repeated without asking the operator. It has no side effects.
 */
import { PASSIVE_STEP_KINDS } from '../plan/actionKinds.ts'
import { isPlaybookAction } from '../plan/effects.ts'
import type { Plan, Step, StepId } from '../plan/step.ts'
import { stepIdWithoutHost } from '../plan/stepId.ts'
import type { Run } from './fold.ts'
import { hasFinishedRequest } from './sentRequests.ts'

/**
 * True for an irreversible step in the body of a group.
 * `rescue` and `always` steps do not count, because they are meant to run in every attempt of the group.
 */
export const isIrreversibleInGroup = (step: Step): boolean =>
  isPlaybookAction(step) && step.risk === 'irreversible' && step.within !== undefined && !step.cleanup

function hasFinishedIrreversibleWork(step: Step, { steps }: Run): boolean {
  const { state, how } = steps.get(step.id) ?? {}
  return isIrreversibleInGroup(step) && state === 'done' && how !== 'already'
}

/**
 * True if an irreversible step started but did not finish in the current attempt of its group.
 * A resume resets failed steps to 'waiting', so we use `reopened` to tell whether the group has started over.
 */
function hasUnfinishedIrreversibleWork(step: Step, { steps }: Run): boolean {
  const { state, touched, reopened } = steps.get(step.id) ?? {}
  const isOfThisAttempt = state === 'failed' || !reopened
  return isIrreversibleInGroup(step) && state !== 'done' && touched === true && isOfThisAttempt
}

/**
 * Returns a function that tells whether `step` prepares for the irreversible step `final`.
 * For example, making a copy prepares for deleting the original.
 */
function createPreparationTest(plan: Plan): (step: Step, final: Step) => boolean {
  const places = new Set(plan.steps.map(step => `${stepIdWithoutHost(step)}@${step.host}`))
  const alsoRunsOn = (step: Step, { host }: Step): boolean => places.has(`${stepIdWithoutHost(step)}@${host}`)
  return (step, final) => {
    const isAround = (group = ''): boolean => final.within?.includes(group) === true
    if (!step.within?.some(isAround) || isAround(step.cleanup?.group)) return false
    // If both steps run on both hosts, each host prepares only for its own irreversible step.
    return step.host === final.host || !alsoRunsOn(step, final) || !alsoRunsOn(final, step)
  }
}

/**
 * Lists the irreversible steps that were left half done in groups that must start over.
 * Only steps that rely on an earlier change count, such as deleting data after it was copied.
 */
function listHalfDoneSteps(plan: Plan, run: Run): readonly Step[] {
  const repeat = new Set(run.cleanup?.repeat)
  const steps = plan.steps.filter(step => repeat.has(step.id) && isPlaybookAction(step))
  if (!steps.some(step => hasUnfinishedIrreversibleWork(step, run))) return []
  const prepares = createPreparationTest(plan)
  const [changes, halfDone] = [[] as Step[], [] as Step[]]
  for (const step of steps) {
    const { state, how } = run.steps.get(step.id) ?? {}
    if (state === 'done' && how !== 'already' && !PASSIVE_STEP_KINDS.includes(step.kind)) changes.push(step)
    if (hasUnfinishedIrreversibleWork(step, run) && changes.some(change => prepares(change, step)))
      halfDone.push(step)
  }
  return halfDone
}

/**
 * Lists the steps that the operator must choose to repeat or skip before their group starts over, such as a POST that was sent.
 */
export function listStepsNeedingDecision(plan: Plan, run: Run): readonly Step[] {
  const halfDone = new Set(listHalfDoneSteps(plan, run))
  return plan.steps.filter(
    step => hasFinishedRequest(step, run) || hasFinishedIrreversibleWork(step, run) || halfDone.has(step),
  )
}

/**
 * Lists the steps to skip when a group starts over: finished irreversible steps, and the steps that prepared for any irreversible
 * step. For example, a group may copy data and then delete the original.
 * Repeating the copy could overwrite the only remaining data.
 * @param decisions the operator's choice for each step: true to skip the step, false to repeat it
 */
export function listStepsUpToIrreversible(
  plan: Plan,
  run: Run,
  decisions: ReadonlyMap<StepId, boolean> = new Map(),
): readonly Step[] {
  const repeat = new Set(run.cleanup?.repeat)
  const isKept = ({ id }: Step): boolean => run.steps.get(id)?.kept === true
  const finished = plan.steps.filter(
    step =>
      repeat.has(step.id) &&
      isPlaybookAction(step) &&
      (isKept(step) || (run.steps.get(step.id)?.state === 'done' && decisions.get(step.id) !== false)),
  )
  const isFinal = (step: Step): boolean =>
    hasFinishedIrreversibleWork(step, run) || (isIrreversibleInGroup(step) && isKept(step))
  const halfDone = new Set(listHalfDoneSteps(plan, run).filter(({ id }) => decisions.get(id) !== false))
  if (halfDone.size === 0 && !finished.some(isFinal)) return []
  const prepares = createPreparationTest(plan)
  const candidates = halfDone.union(new Set(finished))
  const [later, kept] = [[] as Step[], new Set<Step>()]
  for (const step of plan.steps.filter(one => candidates.has(one)).toReversed()) {
    if (isFinal(step) || halfDone.has(step)) later.push(step)
    if (isFinal(step) || later.some(final => prepares(step, final))) kept.add(step)
  }
  return finished.filter(step => kept.has(step))
}
