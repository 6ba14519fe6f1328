import type { Unreachable } from '../hosts/session.ts'
import { checkHolds } from '../plan/check.ts'
import { factKey, type Facts } from '../plan/fact.ts'
import { comesFromPlaybook } from '../plan/only.ts'
import { showCheck } from '../plan/show.ts'
import type { Check, FactRef, Json, Precondition, Step } from '../plan/step.ts'
import type { Failure } from './event.ts'
import { STOP_HELP } from './fold.ts'
import type { Observed } from './observe.ts'
import { LAST_LINES } from './outputLines.ts'
import { type StepContext, StepFailed, toFailure } from './stepContext.ts'
import { createPollPause } from './longPoll.ts'

/** How long to retry a failing host query, so that a restarted service has time to respond. */
const READ_RETRY_MS = 30_000
/** How long to wait for a failing precondition whose fact can be outdated for a few seconds after a change. */
const LAG_SECONDS = 30
const POLL_FIRST_MS = 500
const POLL_MAX_MS = 5_000
/** Factor by which the pause between polls grows. On real hosts, the pause is usually cut shorter (see `createPollPause`). */
const POLL_GROWTH = 1.1
/** How often a waiting step reads all of its checks, to update the progress display. In between, it polls only one check. */
const FULL_POLL_MS = 30_000
/**
 * A wait fails early if the query results show that a check can never pass. That state must persist for this long first, because
 * the hosts are read at slightly different times and can briefly look inconsistent.
 */
const DEAD_END_MS = 5_000
/** How often a long wait runs extra queries to find out why its checks fail. */
const CAUSE_POLL_MS = 20_000
/** A sleep that overruns by this much counts as a clock jump. Shorter overruns occur on a busy machine. */
const CLOCK_JUMP_MS = 10_000
const HELP = 'check the host, then resume'

/**
 * Queries the hosts for these checks. Retries for a while, then throws if a result is still unknown.
 * @param prefetch extra checks for the same round trip, whose results may stay unknown
 */
export async function readChecksIntoCache(
  checks: readonly Check[],
  context: StepContext,
  prefetch: readonly Check[] = [],
): Promise<Facts> {
  const { clock } = context.runtime
  let deadlineMs = clock.now() + READ_RETRY_MS
  for (;;) {
    const observed = await context.unlessBroken(context.cache.ask([...checks, ...prefetch]))
    const unknown = checks.find(check => !observed.facts.has(factKey(check)))
    if (!unknown) return observed.facts
    const connectionError = observed.unreachable.get(unknown.host)
    if (clock.now() >= deadlineMs || isLoginFailure(connectionError)) {
      if (connectionError) throw connectionError
      const detail = `could not ${describeAttempt(unknown, context)}${formatUnknownReason(unknown, observed)}`
      throw new StepFailed({ why: 'unobservable', host: unknown.host, detail, help: HELP })
    }
    deadlineMs += await sleepAndMeasureClockJumpMs(POLL_MAX_MS, ms => clock.sleep(ms), context)
  }
}

/**
 * Queries a step's preconditions and `extraChecks`, and caches the results. Some queries report a change only after a few
 * seconds, so if such a precondition fails, waits a while for it to pass.
 */
export async function refreshCachedPreconditions(
  step: Step,
  context: StepContext,
  extraChecks: readonly Check[] = [],
): Promise<void> {
  const checks = [...extraChecks, ...step.requires]
  const facts = await readChecksIntoCache(checks, context)
  const slowToSettle = step.requires.filter(({ fact }) => context.runtime.facts.get(fact)?.lags)
  if (slowToSettle.every(check => checkHolds(check, facts))) return
  await waitUntil(step, slowToSettle, LAG_SECONDS, context)
  await readChecksIntoCache(checks, context)
}

interface WaitOptions {
  readonly alternative?: readonly Check[]
  /**
   * True if an earlier command's outcome is unknown. That command may still be running, even if the hosts show no sign of it yet.
   */
  readonly mayBeAtWork?: boolean
  /** True if one of the checks is enough. */
  readonly anyOne?: true | undefined
  /**
   * True if we are waiting for the checks to pass by themselves, before running the step.
   * Such a wait ends early if a check fails because of a wrong setting, which waiting cannot fix.
   */
  readonly isBeforeOps?: boolean
}

/**
 * Polls until all `checks` pass, or until all `alternative` checks pass. Returns a failure on timeout, or if a check can never
 * pass.
 * To limit the load on the host, most polls query just the last failing check. When its result changes, all checks are queried.
 */
export async function waitUntil(
  step: Step,
  checks: readonly Check[],
  withinSeconds: number,
  context: StepContext,
  { alternative = [], mayBeAtWork = false, anyOne, isBeforeOps = false }: WaitOptions = {},
): Promise<Failure | undefined> {
  const { clock } = context.runtime
  let startedMs = clock.now()
  const deadlineMs = (): number => startedMs + withinSeconds * 1000
  let pauseMs = POLL_FIRST_MS
  let lastStatus = ''
  const isReadOnly = isWaitOnlyStep(step)
  const pause = createPollPause(context)
  let pollBeganMs = startedMs
  let deadEndSinceMs: number | undefined
  let causesReadMs = startedMs
  const awaitsSettings =
    isBeforeOps && checks.some(({ fact }) => context.runtime.facts.get(fact)?.isSettled !== undefined)
  const preconditions = awaitsSettings ? step.requires : []
  for (;;) {
    if (isReadOnly && context.stop.aborted) throw new StepFailed(createStopFailure(step))
    const readsCauses = deadEndSinceMs !== undefined || clock.now() - causesReadMs >= CAUSE_POLL_MS
    if (readsCauses) causesReadMs = clock.now()
    const causes = readsCauses && !mayBeAtWork ? listQueriesToDiagnoseUnmetChecks(checks, context) : []
    const observed = await context.unlessBroken(
      context.cache.ask([...checks, ...alternative, ...preconditions, ...causes]),
    )
    const failing = checks.filter(check => !checkHolds(check, observed.facts))
    const [firstFailing] = failing
    const lastFailing = failing.at(-1)
    const isAlternativeMet =
      alternative.length > 0 && alternative.every(check => checkHolds(check, observed.facts))
    if (!firstFailing || !lastFailing || isAlternativeMet) return undefined
    if (anyOne && failing.length < checks.length) return undefined
    const nowMs = clock.now()
    const elapsedSeconds = Math.round((nowMs - startedMs) / 1000)
    const lockedOutCheck = failing.find(({ host }) => isLoginFailure(observed.unreachable.get(host)))
    const deadEnd = failing.find(check => findDeadEnd(check, observed.facts, context) !== undefined)
    deadEndSinceMs = deadEnd && (deadEndSinceMs ?? nowMs)
    const isTimeUp = nowMs >= Math.min(deadlineMs(), (deadEndSinceMs ?? Infinity) + DEAD_END_MS)
    const checkToBlame = lockedOutCheck ?? deadEnd ?? firstFailing
    const isUpToStep =
      awaitsSettings &&
      preconditions.every(check => checkHolds(check, observed.facts)) &&
      failing.some(check => isSettled(check, observed.facts, context))
    if (isTimeUp || lockedOutCheck || isUpToStep)
      return describeUnmetCheck(step, checkToBlame, observed, elapsedSeconds, context)
    const seen = observed.facts.get(factKey(firstFailing)) ?? null
    const status = JSON.stringify([firstFailing, seen])
    if (status !== lastStatus)
      context.record({ kind: 'waiting', step: step.id, for: firstFailing, seen, elapsedSeconds })
    lastStatus = status
    const pollsLastOnly =
      checks.length > 1 && alternative.length === 0 && !deadEnd && !anyOne && !awaitsSettings
    const before = JSON.stringify(observed.facts.get(factKey(lastFailing)))
    const hasLastChanged = async (): Promise<boolean> => {
      const { facts, unreachable } = await context.unlessBroken(context.cache.ask([lastFailing]))
      return unreachable.size > 0 || JSON.stringify(facts.get(factKey(lastFailing))) !== before
    }
    do {
      const sleepMs = Math.min(pauseMs, deadlineMs() - clock.now())
      startedMs += await sleepAndMeasureClockJumpMs(
        sleepMs,
        ms => pause(ms, lastFailing, clock.now() - pollBeganMs),
        context,
        isReadOnly,
      )
      pollBeganMs = clock.now()
      pauseMs = Math.min(pauseMs * POLL_GROWTH, POLL_MAX_MS)
    } while (
      pollsLastOnly &&
      clock.now() < Math.min(nowMs + FULL_POLL_MS, deadlineMs()) &&
      !(isReadOnly && context.stop.aborted) &&
      !(await hasLastChanged())
    )
  }
}

function describeUnmetCheck(
  step: Step,
  check: Check,
  observed: Observed,
  afterSeconds: number,
  context: StepContext,
): Failure {
  const connectionError = observed.unreachable.get(check.host)
  if (connectionError) return toFailure(connectionError, step)
  const value = observed.facts.get(factKey(check))
  if (value === undefined) {
    const detail = `for ${afterSeconds} s runbook could not ${describeAttempt(check, context)}${formatUnknownReason(check, observed)}`
    return { why: 'unobservable', host: check.host, detail, help: HELP }
  }
  const reason = findDeadEnd(check, observed.facts, context) ?? explainFactValue(check, value, context)
  const subject = context.runtime.facts.get(check.fact)?.subject?.(check.args, check.host)
  const lastLines = observed.outputs
    ?.get(factKey(check))
    ?.match(/.{1,1000}/g)
    ?.slice(-LAST_LINES)
  const awaited = comesFromPlaybook(step) &&
    isWaitOnlyStep(step) && { awaited: subject ?? check.fact, ...(lastLines && { lastLines }) }
  const failure: Failure = { why: 'goal-not-met', check, seen: value, afterSeconds, ...awaited }
  return reason === undefined ? failure : { ...failure, reason }
}

function findDeadEnd(check: Check, facts: Facts, { runtime }: StepContext): string | undefined {
  return runtime.facts.get(check.fact)?.findDeadEnd?.(check, facts, Object.keys(runtime.hosts))
}

function isSettled(check: Check, facts: Facts, { runtime }: StepContext): boolean {
  const answer = facts.get(factKey(check))
  return answer !== undefined && runtime.facts.get(check.fact)?.isSettled?.(answer, check.is) === true
}

function listQueriesToDiagnoseUnmetChecks(
  checks: readonly Check[],
  { runtime }: StepContext,
): readonly FactRef[] {
  const allHosts = Object.keys(runtime.hosts)
  return checks.flatMap(({ fact }) => runtime.facts.get(fact)?.listCauseQueries?.(allHosts) ?? [])
}

/** Returns the preconditions that show whether one of the step's commands is still running on any host. */
export function listIdleChecks({ requires }: Step, { runtime }: StepContext): readonly Check[] {
  return requires.filter(({ fact }) => runtime.facts.get(fact)?.showsWork)
}

export function explainFactValue(check: Check, actual: Json, { runtime }: StepContext): string | undefined {
  return runtime.facts.get(check.fact)?.reason?.(actual, check.host)
}

export const isAwaitedPrecondition = ({ withinSeconds }: Precondition): boolean => withinSeconds !== undefined

/** Waits, for example, until an installer on the host has finished. Returns a failure if the timeout expires. */
export async function waitForPreconditionsWithTimeout(
  step: Step,
  context: StepContext,
): Promise<Extract<Failure, { why: 'goal-not-met' }> | undefined> {
  const awaitable = step.requires.filter(isAwaitedPrecondition)
  if (awaitable.length === 0) return undefined
  const { facts } = await context.unlessBroken(context.cache.ask(awaitable))
  const unmet = awaitable.filter(check => facts.has(factKey(check)) && !checkHolds(check, facts))
  if (unmet.length === 0) return undefined
  const longestSeconds = Math.max(...unmet.map(precondition => precondition.withinSeconds ?? 0))
  const checks = unmet.map(({ withinSeconds: _, ...check }) => check)
  const done = [...step.goal, ...listIdleChecks(step, context)]
  const failure = await waitUntil(step, checks, longestSeconds, context, {
    alternative: step.goal.length > 0 ? done : [],
  })
  if (failure === undefined || failure.why === 'goal-not-met') return failure
  throw new StepFailed(failure)
}

/** True if the step only waits, and so can be cancelled at any time. */
export function isWaitOnlyStep({ run }: Pick<Step, 'run'>): boolean {
  return run.every(op => 'await' in op)
}

export function createStopFailure(
  { host }: Step,
  detail = 'stopped while the step was only waiting',
): Failure {
  return { why: 'interrupted', host, detail, help: STOP_HELP, refused: true }
}

/** Sleeps, and returns how far the clock jumped meanwhile (as after a suspend), so that deadlines can be extended. */
async function sleepAndMeasureClockJumpMs(
  ms: number,
  sleep: (ms: number) => Promise<void>,
  { runtime: { clock }, stop, unlessBroken }: StepContext,
  wakesOnStop = false,
): Promise<number> {
  const untilMs = clock.now() + ms
  await unlessBroken(wakesOnStop ? waitUnlessStopped(sleep(ms), stop) : sleep(ms))
  if (stop.aborted && wakesOnStop) return 0
  const oversleptMs = clock.now() - untilMs
  return oversleptMs < CLOCK_JUMP_MS ? 0 : oversleptMs
}

export async function waitUnlessStopped(promise: Promise<void>, stop: AbortSignal): Promise<void> {
  let onStop = (): void => undefined
  const stopped = new Promise<void>(resolve => (onStop = resolve))
  stop.addEventListener('abort', onStop, { once: true })
  try {
    await Promise.race([promise, stopped])
  } finally {
    stop.removeEventListener('abort', onStop)
  }
}

/** True for login failures. Retrying would not help and could lock the account. */
function isLoginFailure(error: Unreachable | undefined): boolean {
  return error?.reason === 'auth' || error?.reason === 'sudo' || error?.reason === 'hostkey'
}

/**
 * Describes a check for an error message. Prefers the query's short description, because its arguments can contain whole scripts.
 */
function describeAttempt(check: Check, { runtime }: StepContext): string {
  const subject = runtime.facts.get(check.fact)?.subject?.(check.args, check.host)
  return subject === undefined ? `tell whether ${showCheck(check)}` : `check ${subject}`
}

function formatUnknownReason(check: Check, observed: Observed): string {
  const reason = observed.failureReasons.get(factKey(check))
  return reason === undefined ? '' : `: ${reason}`
}

/** Time that a UCP manager or a rebooted server needs to start serving again. */
export const SELF_RECOVERY_SECONDS = 180

/** Waits for a step's goal to be met without any action, as happens after a reboot. Returns true if the goal is met. */
export async function waitForChecksToSelfRecover(step: Step, context: StepContext): Promise<boolean> {
  if (!mayGoalRecoverByItself(step, context)) return false
  const { goal, requires: preconditions, withinSeconds } = step
  const seconds = Math.min(withinSeconds, SELF_RECOVERY_SECONDS)
  const timeoutFailure = await waitUntil(step, goal, seconds, context, { isBeforeOps: true })
  if (!timeoutFailure) return true
  const checksOutdatedByWaiting = [...goal, ...preconditions]
  await readChecksIntoCache(checksOutdatedByWaiting, context)
  return goal.every(check => checkHolds(check, context.cache.latest()))
}

const findChecksWorthAwaiting = ({ mayFollow }: Step) => (mayFollow?.atOnce ? undefined : mayFollow?.checks)

function mayGoalRecoverByItself(step: Step, { cache }: StepContext): boolean {
  const selfHealingChecks = findChecksWorthAwaiting(step)
  if (selfHealingChecks === undefined) return false
  const facts = cache.latest()
  const selfHealingKeys = new Set(selfHealingChecks.map(check => JSON.stringify(check)))
  return step.goal.every(check => checkHolds(check, facts) || selfHealingKeys.has(JSON.stringify(check)))
}
