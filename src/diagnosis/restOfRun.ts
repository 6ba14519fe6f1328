/**
 * Holds the rest of an unfinished run against a plan that is made now. The old plan is advised only if the new one agrees.
 * A step that is half done is settled first: what it may have caused does not count against its run.
 */
import { canonicalJson } from '../plan/canonical.ts'
import { contradictsExpectedJson, isGoalMet } from '../plan/check.ts'
import { factKey, type Facts } from '../plan/fact.ts'
import { comesFromPlaybook } from '../plan/only.ts'
import { listAffectedHosts } from '../plan/order.ts'
import { forecastPlan } from '../plan/forecast.ts'
import type { Check, Plan, Step } from '../plan/step.ts'
import type { Diagnosis } from './diagnosis.ts'

export interface RestOfRun {
  readonly verb: string
  /** The steps that are not done. */
  readonly steps: readonly Step[]
  /** The unfinished steps that have got past the waits before their main command. */
  readonly begun: readonly Step[]
  /** True if a new plan would drop a due cleanup, or repeat a command that only a person may repeat. */
  readonly needsJournal: boolean
}

/** The plan that a run's command would make now. */
export interface NewPlan {
  readonly plan: Plan
  readonly facts: Facts
  /** The first error about the cluster, if one refuses the plan. */
  readonly refusal: string | undefined
}

/** Another command, such as a recipe, may be refused for being half done. */
const VERBS_PLANNABLE_FROM_ANY_STATE = ['apply', 'backup']

/** A command with a longer time limit installs or copies something, and may outlive its run. */
const SHORT_COMMAND_SECONDS = 600

export function explainWhyRunShouldNotResume(
  remainingRun: RestOfRun,
  newPlan: NewPlan | undefined,
  diagnosis: Diagnosis,
): string | undefined {
  const { verb, needsJournal: canOnlyResumeFinishIt } = remainingRun
  const canReplanHalfway = VERBS_PLANNABLE_FROM_ANY_STATE.includes(verb)
  // Nothing is settled first here, since the old plan could start a service without its data, or back that up as sound.
  if (canReplanHalfway && hasApplicationLostData(diagnosis))
    return newPlan?.refusal ?? "an application's data is lost, and the run may not know that"
  const mayBeRefusedForBeingHalfDone = !canReplanHalfway && newPlan?.refusal !== undefined
  const canNewPlanReplaceRun = newPlan && !canOnlyResumeFinishIt && !mayBeRefusedForBeingHalfDone
  const conflict = canNewPlanReplaceRun ? explainConflictWithNewPlan(remainingRun, newPlan) : undefined
  return conflict ?? explainStoppedEngine(remainingRun, diagnosis)
}

function hasApplicationLostData({ data, isVolumeLost }: Diagnosis): boolean {
  return isVolumeLost || (data.is === 'lost' && data.part === 'service')
}

function explainConflictWithNewPlan(rest: RestOfRun, newPlan: NewPlan): string | undefined {
  const { facts, refusal } = newPlan
  const halfDoneSteps = rest.begun.filter(step => !isGoalMet(step, facts))
  const disruptiveSteps = halfDoneSteps.filter(step => mayStillDisruptCluster(step, facts))
  // Only a running engine shows what its host has.
  const isEngineStillStarting = halfDoneSteps.some(({ kind }) => kind === 'docker.start')
  const mayRunHaveCausedRefusal = disruptiveSteps.length > 0 || isEngineStillStarting
  if (refusal !== undefined && !mayRunHaveCausedRefusal) return refusal
  // A new backup may choose other hosts or another backup set, which says nothing against the old one.
  const mayPlansDifferHarmlessly = rest.verb === 'backup'
  if (mayPlansDifferHarmlessly) return undefined
  const dueSteps = listDueSteps(newPlan)
  const missingStepReason = explainMissingStep(rest, dueSteps, disruptiveSteps)
  const isTooUnsettledToCompareDetails = disruptiveSteps.length > 0
  if (isTooUnsettledToCompareDetails) return missingStepReason
  return missingStepReason ?? explainChangedWait(rest, dueSteps) ?? explainNewInterruption(rest, dueSteps)
}

/** True if a half-done step may be the reason for what a new plan finds: its member is down, or it runs an installer. */
function mayStillDisruptCluster(halfDoneStep: Step, facts: Facts): boolean {
  const { kind, during: outageChecks, lane: installerLock, run: ops } = halfDoneStep
  const mayHold = (check: Check): boolean => !contradictsExpectedJson(check.is, facts.get(factKey(check)))
  const mayMemberBeDown = outageChecks.some(mayHold)
  const mayCommandStillRun = ops.some(op => 'exec' in op && op.timeoutSeconds > SHORT_COMMAND_SECONDS)
  const onlyRestartsMember = outageChecks.length > 0 && installerLock === undefined
  const onlyCopiesData = kind.startsWith('backup.')
  return mayMemberBeDown || (mayCommandStillRun && !onlyRestartsMember && !onlyCopiesData)
}

/** True if a due step may only repair what a half-done step is at work on: its own host, or its product on another of its hosts. */
function mayRepairHalfDoneStep(due: Step, halfDone: Step): boolean {
  const getProduct = (step: Step) => step.kind.split('.')[0]
  const isSameProduct = getProduct(due) === getProduct(halfDone)
  return due.host === halfDone.host || (isSameProduct && listAffectedHosts(halfDone).includes(due.host))
}

/** Lists the products' steps that have work. The user's steps follow the journal, since a later one may undo an earlier one. */
function listDueSteps({ plan, facts }: NewPlan): readonly Step[] {
  const forecast = forecastPlan(plan, facts)
  const due = plan.steps.filter((_, index) => forecast[index]?.will === 'run')
  return due.filter(step => !comesFromPlaybook(step) && step.goal.length > 0)
}

const onlyWaits = ({ run }: Step): boolean => run.every(op => 'await' in op)

function explainMissingStep(
  rest: RestOfRun,
  due: readonly Step[],
  halfDone: readonly Step[],
): string | undefined {
  const inRun = new Set(rest.steps.map(({ id }) => id))
  const added = due.filter(step => !onlyWaits(step) && !inRun.has(step.id))
  const missing = added.find(step => !halfDone.some(begun => mayRepairHalfDoneStep(step, begun)))
  return missing && `the run lacks a step that is needed now: ${missing.title}`
}

/** Compares only waits, because the goal of a change shrinks as the work before it gets done. */
function explainChangedWait(rest: RestOfRun, due: readonly Step[]): string | undefined {
  const oldGoals = new Map(rest.steps.filter(onlyWaits).map(({ id, goal }) => [id, canonicalJson(goal)]))
  const changed = due.find(({ id, goal }) => oldGoals.has(id) && oldGoals.get(id) !== canonicalJson(goal))
  return changed && `a new plan would wait for something else in this step: ${changed.title}`
}

/** A resume shows no plan, so nobody would learn of an interruption that has become necessary, say by a rotated secret. */
function explainNewInterruption(rest: RestOfRun, due: readonly Step[]): string | undefined {
  const harmless = new Set(rest.steps.filter(({ risk }) => risk === 'none').map(({ id }) => id))
  const interrupting = due.find(({ id, risk }) => risk === 'interrupts' && harmless.has(id))
  return (
    interrupting && `this step would now interrupt clients, which its plan did not say: ${interrupting.title}`
  )
}

/** The check that remains where a new plan proves nothing: the run would need an engine that it never starts. */
function explainStoppedEngine(
  { steps, begun, needsJournal }: RestOfRun,
  { swarm, enginesToStart }: Diagnosis,
): string | undefined {
  const hasLeader = swarm === 'healthy' || swarm === 'degraded'
  const mustResumeAnyway = hasLeader && needsJournal
  if (mustResumeAnyway) return undefined
  const hostsOfRun = steps.map(step => step.host)
  const neededHosts = hasLeader ? enginesToStart.filter(host => hostsOfRun.includes(host)) : enginesToStart
  const startSteps = steps.filter(step => step.kind === 'docker.start')
  const hostsThatRunMayStart = [...begun, ...startSteps].map(step => step.host)
  const leftStopped = neededHosts.find(host => !hostsThatRunMayStart.includes(host))
  return leftStopped && `Docker is stopped on ${leftStopped}, and the run would not start it`
}
