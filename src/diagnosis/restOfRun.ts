/**
 * Decides whether an interrupted run can safely be resumed.
 * We make a new plan for the same command, compare it with the run's remaining steps, and recommend resuming only if they match.
 * Differences that may have been caused by one of the run's own half-finished steps are ignored.
 */
import { canonicalJson } from '../plan/canonical.ts'
import { contradictsExpectedJson, isGoalMet } from '../plan/check.ts'
import { factKey, type Facts } from '../plan/fact.ts'
import { comesFromPlaybook } from '../plan/only.ts'
import { listAffectedHosts } from '../plan/order.ts'
import { forecastPlan } from '../plan/forecast.ts'
import type { Check, HostName, Plan, Step } from '../plan/step.ts'
import { getEffects } from '../products/stepEffects.ts'
import type { Diagnosis } from './diagnosis.ts'

type Steps = readonly Step[]

export interface UnfinishedWork {
  readonly verb: string
  /** The steps that are not done. */
  readonly steps: readonly Step[]
  /**
   * The unfinished steps that may have started their main command.
   * Steps that were still waiting for a precondition are not included.
   */
  readonly begun: readonly Step[]
  /**
   * True if the run must be resumed, because a new plan would be unsafe.
   * A new plan could skip a pending cleanup, or repeat an interrupted command without the user's confirmation.
   */
  readonly canBeFinishedOnlyByResume: boolean
}

/** The plan that we get by planning an interrupted run's command again, against the hosts' current state. */
export interface NewPlan {
  readonly plan: Plan
  readonly facts: Facts
  /** If the cluster's state causes errors that block this plan, the message of the first error. */
  readonly refusal: string | undefined
}

/**
 * The commands that can be planned even on a half-changed cluster.
 * Other commands, such as `runbook recover`, may be refused just because their own earlier run was interrupted.
 */
const VERBS_PLANNABLE_FROM_ANY_STATE = ['apply', 'backup']

/**
 * We assume that a command with a longer timeout than this installs or copies something.
 * Such a command may still be running on the host after runbook was interrupted.
 */
const SHORT_COMMAND_SECONDS = 600

const losesData = (step: Step): boolean => Boolean(getEffects(step).restores ?? getEffects(step).givesUp)

/**
 * Returns the plan's first destructive step, if it has not finished yet. Always undefined for `runbook apply`.
 * A step is destructive if it removes cluster members or restores a backup.
 */
export function findNextLoss({ steps }: Plan, work: UnfinishedWork): Step | undefined {
  const first = steps.find(losesData)
  return work.verb !== 'apply' && first && work.steps.includes(first) ? first : undefined
}

/** Reports a pending destructive step that is no longer needed, because the cluster has changed. */
export function explainChangedTarget(
  plan: Plan,
  work: UnfinishedWork,
  newPlan: NewPlan | undefined,
): string | undefined {
  const step = findNextLoss(plan, work)
  if (!step || !newPlan) return undefined
  const isStillPlanned = newPlan.refusal === undefined && newPlan.plan.steps.some(({ id }) => id === step.id)
  // It is normal for a new plan to omit a step that has already started or taken effect.
  // But if a lost host has come back, the cluster has really changed.
  const mayHaveActed = work.begun.includes(step) || isGoalMet(step, newPlan.facts)
  const isLostHostBack = plan.without?.hosts.some(host => !newPlan.plan.without?.hosts.includes(host))
  if (isStillPlanned || (mayHaveActed && !isLostHostBack)) return undefined
  return `the cluster has changed, and a new plan would not run this step: ${step.title}`
}

export function explainWhyRunShouldNotResume(
  work: UnfinishedWork,
  newPlan: NewPlan | undefined,
  diagnosis: Diagnosis,
): string | undefined {
  // Never resume after an application has lost data.
  // The old plan could start the service without its data, or save the empty state as a good backup.
  const isPlannableHalfway = VERBS_PLANNABLE_FROM_ANY_STATE.includes(work.verb)
  const wouldNewRunNoticeDataLoss = isPlannableHalfway && hasApplicationLostData(diagnosis)
  if (wouldNewRunNoticeDataLoss)
    return newPlan?.refusal ?? "an application's data is lost, and the run's plan may not allow for that"
  const mayBeRefusedForBeingHalfDone = !isPlannableHalfway && newPlan?.refusal !== undefined
  const couldNewPlanReplaceRun = !work.canBeFinishedOnlyByResume && !mayBeRefusedForBeingHalfDone
  const conflict = newPlan && couldNewPlanReplaceRun ? explainConflictWithNewPlan(work, newPlan) : undefined
  return conflict ?? explainEngineLeftStopped(work, diagnosis)
}

function hasApplicationLostData({ data, isVolumeLost }: Diagnosis): boolean {
  return isVolumeLost || (data.is === 'lost' && data.part === 'service')
}

function explainConflictWithNewPlan(work: UnfinishedWork, newPlan: NewPlan): string | undefined {
  const { facts, refusal: planningError } = newPlan
  const halfDoneSteps = work.begun.filter(step => !isGoalMet(step, facts))
  const disruptiveSteps = halfDoneSteps.filter(step => mayStillDisruptCluster(step, facts))
  // Docker is still starting, so the state of its host is not known yet.
  const isEngineStillStarting = halfDoneSteps.some(({ kind }) => kind === 'docker.start')
  const mayErrorBeTemporary = disruptiveSteps.length > 0 || isEngineStillStarting
  if (planningError !== undefined && !mayErrorBeTemporary) return planningError
  // Do not compare the plans of a backup. Each new plan may choose different hosts and a different backup name.
  const mayChooseOtherHostsEachTime = work.verb === 'backup'
  if (mayChooseOtherHostsEachTime) return undefined
  return explainHowStepsDiffer(work, listBuiltInStepsWithWork(newPlan), disruptiveSteps)
}

function explainHowStepsDiffer(work: UnfinishedWork, neededNow: Steps, halfDone: Steps): string | undefined {
  const missingStepReason = explainMissingStep(work, neededNow, halfDone)
  const mayHalfDoneStepsCauseOtherDifferences = halfDone.length > 0
  if (missingStepReason !== undefined || mayHalfDoneStepsCauseOtherDifferences) return missingStepReason
  return explainChangedWaitCondition(work, neededNow) ?? explainUnannouncedDowntime(work, neededNow)
}

/**
 * True if an interrupted step may still be affecting the cluster, for example because its installer is still running.
 * Such a step can explain why a new plan differs from the old plan.
 */
function mayStillDisruptCluster(halfDoneStep: Step, facts: Facts): boolean {
  const mayHold = (check: Check): boolean => !contradictsExpectedJson(check.is, facts.get(factKey(check)))
  const mayOutageLast = halfDoneStep.during.some(mayHold)
  return mayOutageLast || runsLongInstaller(halfDoneStep)
}

function runsLongInstaller({ kind, during: outageChecks, lane: installerLock, run: ops }: Step): boolean {
  const hasLongCommand = ops.some(op => 'exec' in op && op.timeoutSeconds > SHORT_COMMAND_SECONDS)
  const isPlainRestart = outageChecks.length > 0 && installerLock === undefined
  return hasLongCommand && !isPlainRestart && !kind.startsWith('backup.')
}

/**
 * True if a new plan's extra step (`due`) may just be finishing the work of an interrupted step.
 * We guess this from the hosts that the two steps affect, and from the product that they change, such as DTR.
 */
function mayRepairHalfDoneStep(due: Step, halfDone: Step): boolean {
  const getProduct = (step: Step) => step.kind.split('.')[0]
  const isSameProduct = getProduct(due) === getProduct(halfDone)
  return due.host === halfDone.host || (isSameProduct && listAffectedHosts(halfDone).includes(due.host))
}

/**
 * Lists the built-in steps of a new plan that would change something. User-defined steps are judged by the run's log, because a
 * finished step can look unfinished after a later step has undone its work.
 */
function listBuiltInStepsWithWork({ plan, facts }: NewPlan): readonly Step[] {
  const forecast = forecastPlan(plan, facts)
  const due = plan.steps.filter((_, index) => forecast[index]?.will === 'run')
  return due.filter(step => !comesFromPlaybook(step) && step.goal.length > 0)
}

const onlyWaits = ({ run }: Step): boolean => run.every(op => 'await' in op)

function explainMissingStep(work: UnfinishedWork, neededNow: Steps, halfDone: Steps): string | undefined {
  const idsInRun = new Set(work.steps.map(({ id }) => id))
  const newSteps = neededNow.filter(step => !onlyWaits(step) && !idsInRun.has(step.id))
  const mayResumeMakeNeedless = (step: Step) => halfDone.some(other => mayRepairHalfDoneStep(step, other))
  const missing = newSteps.find(step => !mayResumeMakeNeedless(step))
  return missing && `the run's plan is missing a step that is now needed: ${missing.title}`
}

/**
 * Reports a wait step whose condition would be different in a new plan.
 * Other steps are not compared, because their postconditions normally change as the run progresses.
 */
function explainChangedWaitCondition(work: UnfinishedWork, neededNow: Steps): string | undefined {
  const oldWaits = new Map(work.steps.filter(onlyWaits).map(({ id, goal }) => [id, canonicalJson(goal)]))
  const changed = neededNow.find(
    ({ id, goal }) => oldWaits.has(id) && oldWaits.get(id) !== canonicalJson(goal),
  )
  return changed && `in a new plan, this step would wait for a different condition: ${changed.title}`
}

/**
 * Reports a step that was harmless when the run was planned but would now cause downtime, such as after a secret was rotated.
 * `runbook resume` does not display the plan again, so the user would get no warning of that downtime.
 */
function explainUnannouncedDowntime(work: UnfinishedWork, neededNow: Steps): string | undefined {
  const harmless = new Set(work.steps.filter(({ risk }) => risk === 'none').map(({ id }) => id))
  const step = neededNow.find(({ id, risk }) => risk === 'interrupts' && harmless.has(id))
  return step && `this step would now cause downtime that the plan did not show: ${step.title}`
}

/**
 * Reports a host on which Docker is stopped, if the remaining steps need Docker there but would not start it.
 * This catches problems that the comparison with a new plan has missed.
 */
function explainEngineLeftStopped(work: UnfinishedWork, diagnosis: Diagnosis): string | undefined {
  const { steps, begun: stepsUnderWay } = work
  const startSteps = steps.filter(step => step.kind === 'docker.start')
  const hostsThatRunMayStart = [...stepsUnderWay, ...startSteps].map(step => step.host)
  const blocking = listStoppedHostsThatBlockResume(work, diagnosis)
  const leftStopped = blocking.find(host => !hostsThatRunMayStart.includes(host))
  return leftStopped && `Docker is stopped on ${leftStopped}, and the run would not start it`
}

function listStoppedHostsThatBlockResume(work: UnfinishedWork, diagnosis: Diagnosis): readonly HostName[] {
  const { swarm, enginesToStart: stoppedHosts } = diagnosis
  const doesSwarmWorkWithoutThem = swarm === 'healthy' || swarm === 'degraded'
  if (!doesSwarmWorkWithoutThem) return stoppedHosts
  const mustResumeRegardless = work.canBeFinishedOnlyByResume
  // A stack deployment needs the nodes that have its volumes, so it may need any host.
  const needs = (step: Step, host: HostName): boolean => step.host === host || step.kind === 'stack.deploy'
  return mustResumeRegardless ? [] : stoppedHosts.filter(host => work.steps.some(step => needs(step, host)))
}
