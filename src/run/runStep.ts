import { Unreachable } from '../hosts/session.ts'
import { checkHolds } from '../plan/check.ts'
import { factKey } from '../plan/fact.ts'
import { allowsSkip } from '../plan/questions.ts'
import { showCheck } from '../plan/show.ts'
import type { Check, Op, Step } from '../plan/step.ts'
import { type Failure, isKnownToHaveFailed } from './event.ts'
import type { StepRun } from './fold.ts'
import { findUnregisteredValue } from './lackingValue.ts'
import { type InDoubtFailure, runStepOperation } from './runOp.ts'
import { toFailure, type StepContext, StepFailed, StepSkipped } from './stepContext.ts'
import {
  isAwaitedPrecondition,
  listIdleChecks,
  readChecksIntoCache,
  refreshCachedPreconditions,
  explainFactValue,
  SELF_RECOVERY_SECONDS,
  waitForChecksToSelfRecover,
  waitForPreconditionsWithTimeout,
  waitUnlessStopped,
  waitUntil,
} from './waitFor.ts'
import type { FactCache } from './factCache.ts'

/** How long to wait for a step's checks after an interrupted command, when they are unlikely to pass. */
const SHORT_WAIT_SECONDS = 30

/**
 * Commands with a longer timeout than this may still be running after an interruption.
 * A resumed run waits for such a command even if the step's checks already pass.
 */
const SHORT_COMMAND_SECONDS = 30

const RETRY_DELAY_SECONDS = 5

/** Maximum number of times a step is started automatically when its outcome keeps being unknown. */
const MAX_STARTS = 2

const MAX_ATTEMPTS_ON_TRANSIENT_ERROR = 4

type WaitOp = Extract<Op, { await: unknown }>
type UnmetCheckFailure = Extract<Failure, { why: 'goal-not-met' }>

const isWait = (op: Op): op is WaitOp => 'await' in op

/**
 * Runs one step and records its result in the journal. The order matters for safety:
 * 1. Check the desired state (`goal`). If it already holds, the step is done.
 * 2. Check the preconditions (`requires`). Outdated or unknown results never lead to a change.
 * 3. Run the operations, then check the desired state again.
 * If an earlier attempt was interrupted, its result is fetched from the host before anything is repeated.
 */
export async function runStep(step: Step, before: StepRun, context: StepContext): Promise<void> {
  const { record, cache } = context
  try {
    // Nothing is left to do. Report "changed" if an earlier attempt may have done the work, and "already" otherwise.
    const recordSkipped = (): void =>
      record({ kind: 'step-done', step: step.id, how: before.touched ? 'changed' : 'already' })
    if (before.kept) {
      record({ kind: 'step-done', step: step.id, how: before.touched ? 'assumed' : 'already' })
      return
    }
    const inDoubt = before.state === 'in-doubt' && !mustRestartAfterCleanup(step, before)
    const { ended, open }: Pick<StepRun, 'ended' | 'open'> = inDoubt ? before : { ended: [] }
    const mayLack = step.cleanup && !inDoubt && !context.isRescuing?.(step.id)
    const lacks = mayLack ? await findUnregisteredValue(step, context) : undefined
    if (lacks !== undefined) {
      record({ kind: 'step-done', step: step.id, how: 'already', lacks })
      return
    }
    const mayStillRun = isLongCommand(step.run[open ?? -1])
    const idleChecks = before.touched && !mayStillRun ? listIdleChecks(step, context) : []
    const hasLeftoverWork = !(await doAllChecksPass(idleChecks, context))
    const isUnverified = before.touched && findFinalVerification(step, context) !== undefined
    if (!mayStillRun && !hasLeftoverWork && !isUnverified && isGoalKnownToHold(step, cache)) {
      recordSkipped()
      return
    }
    const hasEffects = filterEffectOps(step, ended).length > 0
    const isMidStep = open !== undefined || hasEffects
    // Send along the queries that we will need next, to save round trips.
    const prefetchOnResume = context.continued.size > 0 ? step.requires : []
    const prefetch = isMidStep ? prefetchOnResume : context.listChecksToPrefetch(step)
    const { onlyFor } = step
    const areFactsKnown = await readChecksIntoCache(
      isMidStep ? step.goal : [...step.goal, ...step.requires, ...(onlyFor ?? [])],
      context,
      prefetch,
    ).then(
      () => true,
      (error: unknown) => {
        // A command from an interrupted run may still be running and making the queries fail. If so, go on without their results.
        const isCommandOpen = open !== undefined && 'exec' in (step.run[open] ?? {})
        if (isCommandOpen && error instanceof StepFailed) return false
        throw error
      },
    )
    const isGoalMet = goalHolds(step, cache)
    const isUnneeded = !isMidStep && onlyFor !== undefined && holdInCache(onlyFor, cache)
    if (!hasLeftoverWork && ((isGoalMet && !mayStillRun && !isUnverified) || isUnneeded)) {
      recordSkipped()
      return
    }
    const attempt = inDoubt ? before.attempt : before.attempt + 1
    record({ kind: 'step-started', step: step.id, attempt })
    if (hasLeftoverWork) await awaitLeftoverWork(step, context)
    const hasComeTrue = hasLeftoverWork
      ? goalHolds(step, cache)
      : (isGoalMet && !mayStillRun) ||
        (!isMidStep && !before.touched && (await waitForChecksToSelfRecover(step, context)))
    if (hasComeTrue) {
      if (isUnverified) await awaitFinalVerification(step, context)
      recordSkipped()
      return
    }
    if (!isMidStep && !holdInCache(step.requires, cache)) {
      await awaitPreconditionsAndRefreshCache(step, context)
      if (goalHolds(step, cache)) {
        await awaitFinalVerification(step, context)
        recordSkipped()
        return
      }
      assertPreconditions(step, context)
    }
    // Once the step has changed something, ignore its preconditions, because its own changes may have made them false.
    const isReady = hasEffects || holdInCache(step.requires, cache)
    const progress = {
      attempt,
      ended,
      ...(open !== undefined && { open }),
      mayResend: areFactsKnown && isReady && !isGoalMet,
    }
    await runAttempts(step, progress, isMidStep, context).catch(async (error: unknown) => {
      // Ignore the interrupted command's failure if the desired state holds anyway, for example after a manual fix.
      if (!isGoalMet || !hasOpEnded(error, open)) throw error
      await awaitLeftoverWork(step, context)
      if (!(await doAllChecksPass(step.goal, context))) throw error
    })
    await awaitFinalVerification(step, context)
    record({ kind: 'step-done', step: step.id, how: 'changed' })
  } catch (error) {
    if (error instanceof StepSkipped)
      record({ kind: 'step-done', step: step.id, how: 'already', skipped: true })
    else record({ kind: 'step-failed', step: step.id, failure: toFailure(error, step) })
  }
}

/** True if an interrupted step must start over, because `rescue` or `always` steps have undone the work that it had begun. */
function mustRestartAfterCleanup({ inDoubt, goal, run }: Step, { reopened, open }: StepRun): boolean {
  // Always restart a backup upload. An upload does not outlive its run, and its data is outdated after the cleanup.
  if (reopened && run.some(op => 'capture' in op)) return true
  const needsFirstOps = goal.length === 0 || run.some(isWait)
  return reopened === true && open === undefined && inDoubt === 'repeat' && needsFirstOps
}

function findFinalVerification({ run: ops }: Step, { runtime }: StepContext): WaitOp | undefined {
  const lastActionIndex = ops.findLastIndex(op => !isWait(op))
  const waitsAfterLastAction = ops.slice(lastActionIndex + 1).filter(isWait)
  const verifiesSuccess = ({ fact }: Check): boolean => runtime.facts.get(fact)?.verifiesStepSuccess === true
  return waitsAfterLastAction.findLast(({ await: checks }) => checks.some(verifiesSuccess))
}

/**
 * Some steps end with a wait that verifies their work. This function runs that wait, which an interrupted step might have missed.
 */
async function awaitFinalVerification(step: Step, context: StepContext): Promise<void> {
  const { await: checks = [], withinSeconds = 0, anyOne } = findFinalVerification(step, context) ?? {}
  if (context.cache.isFresh(checks) && holdInCache(checks, context.cache)) return
  const failure = await waitUntil(step, checks, withinSeconds, context, { anyOne })
  if (failure) throw new StepFailed(failure)
}

/** Waits for helper processes that a command left running. Until they exit, passing checks do not prove that the step is done. */
async function awaitLeftoverWork(step: Step, context: StepContext): Promise<void> {
  const requires = listIdleChecks(step, context)
  if (requires.length > 0) await awaitPreconditionsAndRefreshCache({ ...step, requires }, context)
}

async function awaitPreconditionsAndRefreshCache(step: Step, context: StepContext): Promise<void> {
  const timeoutFailure = await waitForPreconditionsWithTimeout(step, context)
  if (timeoutFailure !== undefined) throw createHostStillBusyError(timeoutFailure)
  await refreshCachedPreconditions(step, context, step.goal)
}

function createHostStillBusyError({ check, seen, afterSeconds, reason }: UnmetCheckFailure): StepFailed {
  const detail = `another operation is still running after ${afterSeconds} s, so this step was not started`
  return new StepFailed({ why: 'diverged', check, seen, detail: appendReason(detail, reason) })
}

function appendReason(message: string, reason: string | undefined): string {
  return reason === undefined ? message : `${message}: ${reason}`
}

/** True if there is no point in waiting for the interrupted operation: it has failed, or its host is unreachable. */
function hasOpEnded(error: unknown, interruptedOp: number | undefined): boolean {
  if (!(error instanceof StepFailed)) return error instanceof Unreachable
  return 'op' in error.failure && error.failure.op === interruptedOp && error.failure.why !== 'in-doubt'
}

function filterEffectOps(step: Step, ended: readonly number[]): readonly number[] {
  return ended.filter(op => !('ask' in (step.run[op] ?? {})))
}

/** True for a command with a long timeout. A resume must wait for such a command, which may still be running. */
function isLongCommand(op: Op | undefined): boolean {
  return op !== undefined && 'exec' in op && op.timeoutSeconds > SHORT_COMMAND_SECONDS
}

type StepProgress = Pick<StepRun, 'attempt' | 'ended' | 'open'> & {
  /** True if an operation from an interrupted run may be sent again, in case the host never received it. */
  readonly mayResend?: boolean
  /** True if a multi-step job started the operation `open`, and the host is still running that operation. */
  readonly isHandedOver?: boolean
  /** Set if this attempt has already failed on the host, in a multi-step job. */
  readonly failure?: Failure | undefined
}

type AttemptProgress = Omit<StepProgress, 'open'> & { readonly open: number | undefined }

/** Finishes a step that the host started in a multi-step job. Host failures are written to the journal, not thrown. */
export async function finishAndRecordStep(
  step: Step,
  progress: StepProgress,
  context: StepContext,
): Promise<void> {
  try {
    const isMidStep = true
    await runAttempts(step, progress, isMidStep, context)
    context.record({ kind: 'step-done', step: step.id, how: 'changed' })
  } catch (error) {
    context.record({ kind: 'step-failed', step: step.id, failure: toFailure(error, step) })
  }
}

async function runAttempts(
  step: Step,
  progress: StepProgress,
  isMidStep: boolean,
  context: StepContext,
): Promise<void> {
  const { record } = context
  let { attempt, ended, open } = progress
  let retries = step.retries ?? 0
  for (let starts = isMidStep ? 0 : 1; ; starts += 1) {
    try {
      if (progress.failure && attempt === progress.attempt) throw new StepFailed(progress.failure)
      const current = { ...progress, attempt, ended, open }
      const { unknownOutcome, unmetGoal } = await runStepAttempt(step, current, context)
      // The step is done if its commands succeeded. When their outcome is unknown, the step's checks decide.
      if (!unknownOutcome || (step.goal.length > 0 && !unmetGoal)) return
      if (step.inDoubt === 'ask' || starts >= MAX_STARTS) throw new StepFailed(unknownOutcome)
      // If the success checks could not be read, fail instead of retrying, because the step may have succeeded.
      if (unmetGoal !== undefined && unmetGoal.why !== 'goal-not-met') throw new StepFailed(unmetGoal)
    } catch (error) {
      const mayRetry =
        retries > 0 || (attempt < MAX_ATTEMPTS_ON_TRANSIENT_ERROR && isTransientFailure(step, error, context))
      if (!mayRetry || !isRetryableFailure(error) || context.stop.aborted) throw error
      retries -= 1
      starts = 0
      if (!(await pauseBeforeRetry(step, context))) throw error
      await awaitLeftoverWork(step, context)
    }
    await refreshCachedPreconditions(step, context)
    attempt += 1
    ended = []
    open = undefined
    record({ kind: 'step-started', step: step.id, attempt })
    assertPreconditions(step, context)
  }
}

/** Sleeps for the step's retry delay. Returns false if the user stopped the run meanwhile. */
export async function pauseBeforeRetry(
  step: Pick<Step, 'retryDelaySeconds'>,
  { runtime, stop, unlessBroken }: StepContext,
): Promise<boolean> {
  const delayMs = (step.retryDelaySeconds ?? RETRY_DELAY_SECONDS) * 1000
  await unlessBroken(waitUnlessStopped(runtime.clock.sleep(delayMs, stop), stop))
  return !stop.aborted
}

/** Runs a step's operations once and waits for its desired state. Throws if the attempt is known to have failed. */
async function runStepAttempt(step: Step, progress: AttemptProgress, context: StepContext) {
  const unknownOutcome = await runOps(step, progress, context)
  const wasInterrupted = unknownOutcome !== undefined
  if (wasInterrupted) await waitForInterruptedCommandToEnd(step, unknownOutcome, context)
  if (isGoalKnownToHold(step, context.cache)) return { unknownOutcome, unmetGoal: undefined }
  const waitSeconds = chooseSecondsToWaitForGoal(step, unknownOutcome)
  const unmetGoal = await waitUntil(step, step.goal, waitSeconds, context, { mayBeAtWork: wasInterrupted })
  const ranAllOpsInVain = !wasInterrupted && unmetGoal !== undefined
  if (ranAllOpsInVain) warnOfUnmetGuessesOrFail(step, unmetGoal, context)
  return { unknownOutcome, unmetGoal }
}

function warnOfUnmetGuessesOrFail(
  step: Step,
  failure: Failure,
  { cache, runtime, record }: StepContext,
): void {
  const unmet = step.goal.filter(check => !checkHolds(check, cache.latest()))
  const warnings = unmet.flatMap(({ fact }) => runtime.facts.get(fact)?.warningIfUnmet ?? [])
  const lacksOnlyGuesses = warnings.length > 0 && warnings.length === unmet.length
  if (failure.why !== 'goal-not-met' || !lacksOnlyGuesses) throw new StepFailed(failure)
  for (const line of warnings) record({ kind: 'output', step: step.id, host: step.host, stream: 'err', line })
}

async function waitForInterruptedCommandToEnd(
  step: Step,
  interruption: InDoubtFailure,
  context: StepContext,
): Promise<void> {
  const bootSeconds = findSecondsLeftToBoot(interruption) ?? Infinity
  const requires = step.requires.map(check =>
    check.host === interruption.host && (check.withinSeconds ?? 0) > bootSeconds
      ? { ...check, withinSeconds: bootSeconds }
      : check,
  )
  const hostStillBusyFailure = await waitForPreconditionsWithTimeout({ ...step, requires }, context)
  if (hostStillBusyFailure) throw new StepFailed(addStillRunningNote(interruption, hostStillBusyFailure))
}

function isTransientFailure(step: Step, error: unknown, { runtime }: StepContext): boolean {
  const failure = error instanceof StepFailed ? error.failure : undefined
  if (failure?.why !== 'exit' && failure?.why !== 'fatal-line') return false
  return step.inDoubt === 'repeat' && runtime.isTransientError?.(step, failure.lastLines) === true
}

function isRetryableFailure(error: unknown): boolean {
  return error instanceof StepFailed && isKnownToHaveFailed(error.failure)
}

function addStillRunningNote(
  failure: InDoubtFailure,
  { check, seen: actual, reason }: UnmetCheckFailure,
): Failure {
  const activity = reason ?? `${showCheck(check)} is not true; found ${JSON.stringify(actual)}`
  return { ...failure, detail: `${failure.detail}; still running on ${check.host}: ${activity}` }
}

/**
 * Returns how long to wait for a step's checks to pass. The wait is shorter after an interruption, in three cases:
 * - The step was left half done, and has to be repeated anyway.
 * - The command was killed, and is known to have left nothing running.
 * - The host has rebooted, so we wait just long enough for its services to start.
 */
function chooseSecondsToWaitForGoal(step: Step, interruption: InDoubtFailure | undefined): number {
  if (interruption === undefined) return step.withinSeconds
  const isLongWaitPointless =
    isRepeatableStepStuckHalfway(step, interruption) || isKilledCommandKnownToBeDead(step, interruption)
  if (isLongWaitPointless) return Math.min(step.withinSeconds, SHORT_WAIT_SECONDS)
  const bootSeconds = findSecondsLeftToBoot(interruption)
  if (bootSeconds === undefined || mayIrreversibleWorkGoOnElsewhere(step, interruption))
    return step.withinSeconds
  return Math.min(step.withinSeconds, bootSeconds)
}

/** If a reboot ended the command, returns how much longer to wait for the host's services to start. */
function findSecondsLeftToBoot({ gone }: InDoubtFailure): number | undefined {
  if (gone?.upSeconds === undefined) return undefined
  return Math.max(SHORT_WAIT_SECONDS, SELF_RECOVERY_SECONDS - gone.upSeconds)
}

/** True if the step's work may continue on other hosts after its own host has rebooted, as in a cluster-wide upgrade. */
function mayIrreversibleWorkGoOnElsewhere({ risk, goal, requires }: Step, { host }: InDoubtFailure): boolean {
  const changesOtherHosts = goal.some(check => check.host !== host)
  return risk === 'irreversible' && changesOtherHosts && !requires.some(isAwaitedPrecondition)
}

function isRepeatableStepStuckHalfway(step: Step, { op: interruptedIndex, gone }: InDoubtFailure): boolean {
  const [interruptedOp, nextOp] = step.run.slice(interruptedIndex)
  const isRepeatable = step.inDoubt === 'repeat'
  const hasUnsentWork = nextOp !== undefined && !isWait(nextOp)
  const mayStillBeRunning = isLongCommand(interruptedOp) && gone?.upSeconds === undefined
  return isRepeatable && hasUnsentWork && !mayStillBeRunning
}

function isKilledCommandKnownToBeDead({ requires }: Step, { aborted, gone }: InDoubtFailure): boolean {
  const wasKilled = aborted === true || (gone !== undefined && gone.upSeconds === undefined)
  const wouldHaveNoticedBusyHost = requires.some(isAwaitedPrecondition)
  return wasKilled && wouldHaveNoticedBusyHost
}

function holdInCache(checks: readonly Check[], cache: Pick<FactCache, 'latest'>): boolean {
  return checks.every(check => checkHolds(check, cache.latest()))
}

function goalHolds({ goal }: Step, cache: Pick<FactCache, 'latest'>): boolean {
  return goal.length > 0 && holdInCache(goal, cache)
}

export function isGoalKnownToHold(step: Step, cache: Pick<FactCache, 'latest' | 'isFresh'>): boolean {
  return cache.isFresh(step.goal) && goalHolds(step, cache)
}

/** Throws StepFailed if a precondition is false. The caller must have refreshed the facts. */
function assertPreconditions(step: Step, context: StepContext): void {
  const facts = context.cache.latest()
  for (const check of step.requires) {
    if (checkHolds(check, facts)) continue
    const actual = facts.get(factKey(check)) ?? null
    const reason = explainFactValue(check, actual, context)
    const detail = 'a precondition of this step is not met, so the step was not started'
    throw new StepFailed({ why: 'diverged', check, seen: actual, detail: appendReason(detail, reason) })
  }
}

async function runOps(
  step: Step,
  progress: AttemptProgress,
  context: StepContext,
): Promise<InDoubtFailure | undefined> {
  const { attempt, ended, open } = progress
  const lastEnded = Math.max(-1, ...filterEffectOps(step, ended))
  /** The checks that the step waited for before the interrupted command. They must still pass before the command is resent. */
  const awaited: Check[] = []
  for (const [index, op] of step.run.entries()) {
    if (ended.includes(index)) continue
    if ('await' in op && index < Math.max(lastEnded, open ?? -1)) {
      // An earlier attempt already got past this wait, so do not wait again.
      // The commands that ran after the wait may have made its condition false, and a second wait would then time out.
      if (index > lastEnded) awaited.push(...op.await)
      continue
    }
    const isHandedOver = index === open && progress.isHandedOver === true && 'exec' in op
    const wasInterrupted = index === open && !isHandedOver
    const mayResend =
      wasInterrupted && progress.mayResend === true && (await doAllChecksPass(awaited, context))
    const position = { attempt, op: index, wasInterrupted, isHandedOver, mayResend }
    const inDoubtFailure = await runStepOperation(step, op, position, context)
    if (inDoubtFailure) return inDoubtFailure
    // Check the preconditions again: a confirmation may take hours, during which another quorum member may fail.
    if ('ask' in op && allowsSkip(op.answer) && lastEnded < 0 && open === undefined) {
      await awaitPreconditionsAndRefreshCache(step, context)
      assertPreconditions(step, context)
    }
  }
  return undefined
}

async function doAllChecksPass(
  checks: readonly Check[],
  { cache, unlessBroken }: StepContext,
): Promise<boolean> {
  if (checks.length === 0) return true
  const { facts } = await unlessBroken(cache.ask(checks))
  return checks.every(check => checkHolds(check, facts))
}
