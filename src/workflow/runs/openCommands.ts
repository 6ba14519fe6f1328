import { existsSync } from 'node:fs'
import type { UnfinishedWork } from '../../diagnosis/restOfRun.ts'
import { planDigest } from '../../plan/canonical.ts'
import { showOp } from '../../plan/show.ts'
import type { HostName, Step, Plan, StepId } from '../../plan/step.ts'
import { stepIdWithoutHost } from '../../plan/stepId.ts'
import { findDueCleanup } from '../../run/dueCleanup.ts'
import { applyEvents, createRunState, type Run, type StepRun } from '../../run/fold.ts'
import { readJournal } from '../../run/journal.ts'
import { listStepsUpToIrreversible } from '../../run/keptSteps.ts'
import { jobName } from '../../run/runOp.ts'
import { hasSentRequest } from '../../run/sentRequests.ts'
import { collapseMultilineArguments } from '../../views/layout.ts'
import { getVerb, type PlanWithOrigin, type RunWithJournal, type StoredRun } from './runFolder.ts'
import { isPlaybookAction } from '../../plan/effects.ts'
import { PASSIVE_STEP_KINDS } from '../../plan/actionKinds.ts'
import { wouldAssertFailAgain } from '../../plan/failedAssert.ts'
import { isObject } from '../../plan/check.ts'
import { getTemplateId } from '../../plan/itemValues.ts'

/** A command of a run that may still be running on its host. */
export interface OpenCommand {
  readonly step: Step
  readonly op: number
  readonly host: HostName
  readonly job: string
  readonly shown: string
  readonly timeoutSeconds: number
}

export function replayJournal({ at, plan, past }: RunWithJournal): Run {
  return applyEvents(createRunState(at.id, plan, planDigest(plan)), past.events)
}

export function listUnfinishedSteps(run: RunWithJournal): readonly Step[] {
  const { steps } = replayJournal(run)
  return run.plan.steps.filter(({ id }) => steps.get(id)?.state !== 'done')
}

/**
 * Lists the user-defined steps that are done and that a resume will skip.
 * If a group of steps failed and was cleaned up, a resume restarts the whole group, so its steps are not listed.
 */
export function listFinishedCustomSteps({ steps }: Plan, journal: Run): readonly Step[] {
  const reopened = new Set(journal.cleanup?.repeat)
  return steps.filter(
    step => isPlaybookAction(step) && journal.steps.get(step.id)?.state === 'done' && !reopened.has(step.id),
  )
}

/** For a plan made by `runbook resume --edited`: lists the steps that it omits because earlier runs have finished them. */
export function listStepsFinishedBefore({ continues, steps }: Plan): readonly StepId[] {
  const planned = new Set(steps.map(({ id }) => id))
  const repeatedLoops = new Set(steps.filter(({ loop }) => loop?.repeats).map(({ id }) => id))
  return continues?.finished.filter(id => !planned.has(id) && !repeatedLoops.has(getTemplateId(id))) ?? []
}

/**
 * Lists the steps that must run again before a failed `assert` step can pass, because it tests their saved output (`register`).
 */
export function listFailedMeasurements({ steps }: Plan, journal: Run): readonly Step[] {
  const failed = steps.filter(
    step => journal.steps.get(step.id)?.state === 'failed' && wouldAssertFailAgain(step),
  )
  const ids = new Set(failed.flatMap(({ knownAfter = [] }) => knownAfter))
  return steps.filter(({ id }) => ids.has(id))
}

/**
 * True if a step may have finished on its host after runbook stopped watching it. False if the step was killed by its timeout.
 */
export const mayHaveFinishedUnseen = ({ state, sent, failure }: StepRun): boolean =>
  sent === true || state === 'running' || (state === 'in-doubt' && failure?.why !== 'timeout')

/** True if the run was killed while it cleaned up after a failure. A resume then only finishes that cleanup. */
export function isCleanupCutOff({ steps }: Plan, journal: Run): boolean {
  const hasHalted = steps.some(({ id, mayFail }) => !mayFail && journal.steps.get(id)?.failure !== undefined)
  return journal.cleanup !== undefined && journal.outcome === undefined && hasHalted
}

/**
 * True if a new `runbook apply` would repeat work that this run has done.
 * It repeats the steps of a one-off procedure, and the steps that cannot check whether they are needed.
 * It also stops a service again, if that service has been started since.
 */
export function wouldApplyRepeatWork(plan: Plan, journal: Run): boolean {
  const isAction = ({ opaque, goal }: Step): boolean =>
    opaque === true || goal.some(({ is }) => isObject(is) && is['active'] === false)
  const mayHaveActed = (step: Step): boolean => {
    const progress = journal.steps.get(step.id)
    const isUnrepeatable = isPlaybookAction(step) && step.inDoubt === 'ask'
    return isUnrepeatable && progress !== undefined && mayHaveFinishedUnseen(progress)
  }
  return (
    plan.continues !== undefined ||
    listStepsNotToBeginAgain(plan, journal).length > 0 ||
    plan.steps.some(step => mayHaveActed(step) || hasSentRequest(step, journal)) ||
    listFinishedChanges(plan, journal).some(step => plan.procedure === true || isAction(step))
  )
}

/**
 * Lists the steps that a resume must not repeat when it restarts a failed group of steps.
 * These are the group's finished irreversible steps, and all steps before them.
 */
export function listStepsNotToBeginAgain(plan: Plan, journal: Run): readonly Step[] {
  const kept = plan.steps.filter(({ id }) => journal.steps.get(id)?.kept).map(({ id }) => id)
  const repeat = [...(journal.cleanup?.repeat ?? []), ...kept]
  return listStepsUpToIrreversible(plan, { ...journal, cleanup: { steps: [], repeat } })
}

/** Lists the finished user-defined steps that have changed a host. A new `runbook apply` must not repeat them silently. */
export function listFinishedChanges(plan: Plan, journal: Run): readonly Step[] {
  const measurements = new Set(listFailedMeasurements(plan, journal).map(stepIdWithoutHost))
  return listFinishedCustomSteps(plan, journal).filter(
    step =>
      journal.steps.get(step.id)?.how !== 'already' &&
      !PASSIVE_STEP_KINDS.includes(step.kind) &&
      !measurements.has(stepIdWithoutHost(step)),
  )
}

export function getUnfinishedWork({ plan, origin }: PlanWithOrigin, journal: Run): UnfinishedWork {
  const steps = plan.steps.filter(({ id }) => journal.steps.get(id)?.state !== 'done')
  const started = steps.filter(({ id }) => journal.steps.get(id)?.touched)
  const mayHaveBegunMainWork = started.filter(step => !isWaitingBeforeLongestCommand(step, journal))
  const isCleanupDue = journal.cleanup !== undefined || findDueCleanup(plan, journal).steps.length > 0
  const mayNeedOperatorDecision = started.some(({ inDoubt }) => inDoubt === 'ask')
  return {
    verb: getVerb(origin),
    steps,
    begun: mayHaveBegunMainWork,
    canBeFinishedOnlyByResume: isCleanupDue || mayNeedOperatorDecision,
  }
}

/** True if the step stopped at a wait before its main work began. The main work is the command with the longest timeout. */
function isWaitingBeforeLongestCommand({ id, run: ops }: Step, journal: Run): boolean {
  const { open: runningIndex = 0, ended: finishedIndexes = [] } = journal.steps.get(id) ?? {}
  const firstUnfinishedIndex = Math.max(runningIndex, ...finishedIndexes.map(index => index + 1))
  const timeouts = ops.map(op => ('exec' in op ? op.timeoutSeconds : 0))
  const longestCommandIndex = timeouts.indexOf(Math.max(...timeouts))
  return ops.slice(firstUnfinishedIndex, longestCommandIndex).some(op => 'await' in op)
}

/** Lists the commands that the journal records as started but not as ended. */
export function listOpenCommands(run: RunWithJournal): readonly OpenCommand[] {
  const { steps } = replayJournal(run)
  return listPossiblyStartedCommands(run).filter(({ step, op }) => steps.get(step.id)?.open === op)
}

/** Lists the commands that may be running. This includes commands that were queued on a host behind an unfinished command. */
export function listPossiblyStartedCommands(run: RunWithJournal): readonly OpenCommand[] {
  const { steps: progressByStep } = replayJournal(run)
  return run.plan.steps.flatMap(step => {
    const progress = progressByStep.get(step.id)
    if (!progress) return []
    return step.run.flatMap((op, opIndex) => {
      if (!('exec' in op) || !mayOpBeRunningOnHost(opIndex, progress)) return []
      const job = getStepNameOfJobOnHost(run, step, opIndex, progress)
      const shown = collapseMultilineArguments(showOp(op))
      return { step, op: opIndex, host: op.on ?? step.host, job, shown, timeoutSeconds: op.timeoutSeconds }
    })
  })
}

function mayOpBeRunningOnHost(opIndex: number, progress: StepRun): boolean {
  const { sent: isWholeStepQueuedOnHost, open: firstUnfinishedOp } = progress
  if (isWholeStepQueuedOnHost) return true
  return firstUnfinishedOp !== undefined && opIndex >= firstUnfinishedOp
}

export function getStepNameOfJobOnHost(
  { at, past }: RunWithJournal,
  step: Step,
  opIndex: number,
  progress: StepRun,
) {
  const { attempt: lastAttempt, sent: isNextAttemptQueued, open: unfinishedOp } = progress
  const attempt = isNextAttemptQueued ? lastAttempt + 1 : lastAttempt
  if (unfinishedOp === undefined) return jobName(at.id, step, attempt, opIndex)
  const lastStart = past.events.findLast(event => event.kind === 'op-started' && event.step === step.id)
  const retryCount = lastStart?.kind === 'op-started' && lastStart.op === opIndex ? lastStart.repeat : 0
  return jobName(at.id, step, attempt, opIndex, retryCount)
}

/** True if a command of the run may still be running on a host, or if the run's journal is unreadable. */
export function mayHaveStepsStillRunning({ at: runFolder, plan }: Pick<StoredRun, 'at' | 'plan'>): boolean {
  if (!existsSync(runFolder.journal)) return false
  try {
    const { steps } = replayJournal({ at: runFolder, plan, past: readJournal(runFolder.journal) })
    return [...steps.values()].some(
      ({ state, sent }) => state === 'running' || state === 'in-doubt' || sent === true,
    )
  } catch {
    return true
  }
}
