import type { Unreachable } from '../hosts/session.ts'
import { checkHolds } from '../plan/check.ts'
import { factKey, type Facts } from '../plan/fact.ts'
import { showCheck } from '../plan/show.ts'
import type { Check, Json, Step } from '../plan/step.ts'
import type { Failure } from './event.ts'
import type { Observed } from './observe.ts'
import { type StepContext, StepFailed } from './stepContext.ts'
import { createWakeableSleep } from './wake.ts'

/** How long to retry an unreadable fact, so that a restarted service has time to respond. */
const READ_RETRY_MS = 30_000
const POLL_FIRST_MS = 500
const POLL_MAX_MS = 5_000
/**
 * Backoff factor for polling.
 * Without event notifications, a change is noticed within 0.5 s plus a tenth of the time waited so far.
 */
const POLL_GROWTH = 1.1
/** Interval at which all checks are polled, not just the last failing one, so that the progress display stays accurate. */
const FULL_POLL_MS = 30_000
/** A sleep that overruns by this much counts as a clock jump. Shorter overruns occur on a busy machine. */
const CLOCK_JUMP_MS = 10_000
const HELP = 'look at the host, then resume'

/**
 * Reads the facts for these checks from the hosts, retrying for a while.
 * @param prefetch extra checks for the same round trip, which may stay unknown
 * @throws StepFailed or Unreachable if a fact stays unknown
 */
export async function readChecks(
  checks: readonly Check[],
  context: StepContext,
  prefetch: readonly Check[] = [],
): Promise<Facts> {
  const { clock } = context.world
  let deadlineMs = clock.now() + READ_RETRY_MS
  for (;;) {
    const observed = await context.unlessBroken(context.cache.ask([...checks, ...prefetch]))
    const unknown = checks.find(check => !observed.facts.has(factKey(check)))
    if (!unknown) return observed.facts
    const connectionError = observed.unreachable.get(unknown.host)
    if (clock.now() >= deadlineMs || isLoginFailure(connectionError)) {
      if (connectionError) throw connectionError
      const detail = `could not tell whether ${showCheck(unknown)}${formatUnknownReason(unknown, observed)}`
      throw new StepFailed({ why: 'unobservable', host: unknown.host, detail, help: HELP })
    }
    deadlineMs += await sleepAndDetectClockJump(POLL_MAX_MS, ms => clock.sleep(ms), context)
  }
}

/**
 * Polls until all checks are true. Returns undefined on success, or the failure after the timeout. To spare the host,
 * only the last failing check is polled (it depends on the earlier ones) until its value changes.
 * @param alternative checks that also end the wait once all of them are true
 */
export async function waitUntil(
  step: Step,
  checks: readonly Check[],
  withinSeconds: number,
  context: StepContext,
  alternative: readonly Check[] = [],
): Promise<Failure | undefined> {
  const { clock } = context.world
  let startedMs = clock.now()
  const deadlineMs = (): number => startedMs + withinSeconds * 1000
  let pauseMs = POLL_FIRST_MS
  let lastStatus = ''
  const isReadOnly = isWaitOnlyStep(step)
  const sleep = createWakeableSleep(context)
  for (;;) {
    if (isReadOnly && context.stop.aborted) throw new StepFailed(createStopFailure(step))
    const observed = await context.unlessBroken(context.cache.ask([...checks, ...alternative]))
    const failing = checks.filter(check => !checkHolds(check, observed.facts))
    const [missing] = failing
    const last = failing.at(-1)
    if (
      !missing ||
      !last ||
      (alternative.length > 0 && alternative.every(check => checkHolds(check, observed.facts)))
    )
      return undefined
    const nowMs = clock.now()
    const elapsedSeconds = Math.round((nowMs - startedMs) / 1000)
    const lockedOutCheck = failing.find(({ host }) => isLoginFailure(observed.unreachable.get(host)))
    if (nowMs >= deadlineMs() || lockedOutCheck)
      return describeUnmetCheck(lockedOutCheck ?? missing, observed, elapsedSeconds, context)
    const value = observed.facts.get(factKey(missing))
    const status = JSON.stringify([missing, value ?? null])
    if (status !== lastStatus) {
      context.record({ kind: 'waiting', step: step.id, for: missing, seen: value ?? null, elapsedSeconds })
    }
    lastStatus = status
    const pollsLastOnly = checks.length > 1 && alternative.length === 0
    const before = JSON.stringify(observed.facts.get(factKey(last)))
    const hasLastChanged = async (): Promise<boolean> => {
      const { facts, unreachable } = await context.unlessBroken(context.cache.ask([last]))
      return unreachable.size > 0 || JSON.stringify(facts.get(factKey(last))) !== before
    }
    do {
      startedMs += await sleepAndDetectClockJump(
        Math.min(pauseMs, deadlineMs() - clock.now()),
        ms => sleep(ms, last),
        context,
        isReadOnly,
      )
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
  missing: Check,
  observed: Observed,
  elapsedSeconds: number,
  context: StepContext,
): Failure {
  const connectionError = observed.unreachable.get(missing.host)
  if (connectionError)
    return {
      why: 'unreachable',
      host: connectionError.host,
      detail: connectionError.message,
      help: connectionError.help,
    }
  const value = observed.facts.get(factKey(missing))
  if (value === undefined) {
    const detail = `for ${elapsedSeconds} s nobody could tell whether ${showCheck(missing)}${formatUnknownReason(missing, observed)}`
    return { why: 'unobservable', host: missing.host, detail, help: HELP }
  }
  const reason = explainFactValue(missing, value, context)
  const failure: Failure = { why: 'goal-not-met', check: missing, seen: value, afterSeconds: elapsedSeconds }
  return reason === undefined ? failure : { ...failure, reason }
}

/** Returns a readable explanation of an unexpected query result, if the fact's definition provides one. */
export function explainFactValue(check: Check, seen: Json, { world }: StepContext): string | undefined {
  return world.facts.get(check.fact)?.reason?.(seen, check.host)
}

/**
 * Waits for the preconditions that have a timeout.
 * These represent other operations that block the step, such as a running installer.
 * Stops early if the step is no longer needed. Returns a failure if a precondition is still false. Does not wait
 * for unknown facts.
 */
export async function waitForBlockingOperations(
  step: Step,
  context: StepContext,
): Promise<Extract<Failure, { why: 'goal-not-met' }> | undefined> {
  const awaitablePreconditions = step.requires.filter(
    precondition => precondition.withinSeconds !== undefined,
  )
  if (awaitablePreconditions.length === 0) return undefined
  const { facts } = await context.unlessBroken(context.cache.ask(awaitablePreconditions))
  const unmet = awaitablePreconditions.filter(
    precondition => facts.has(factKey(precondition)) && !checkHolds(precondition, facts),
  )
  if (unmet.length === 0) return undefined
  const longestSeconds = Math.max(...unmet.map(precondition => precondition.withinSeconds ?? 0))
  const checks = unmet.map(({ withinSeconds: _, ...check }) => check)
  const failure = await waitUntil(step, checks, longestSeconds, context, step.goal)
  if (failure === undefined || failure.why === 'goal-not-met') return failure
  throw new StepFailed(failure)
}

/** True if the step only waits, and so can be cancelled at any time. */
export function isWaitOnlyStep({ run }: Pick<Step, 'run'>): boolean {
  return run.every(op => 'await' in op)
}

/** Builds the failure for a step that was cancelled by a stop request. */
export function createStopFailure({ host }: Step, detail = 'stopped while it only waited'): Failure {
  return { why: 'interrupted', host, detail, help: 'resume', refused: true }
}

/**
 * Sleeps, and returns how far the clock jumped forward meanwhile, so that callers can extend their deadline.
 * @param mayStop wake up early on a stop request
 */
async function sleepAndDetectClockJump(
  ms: number,
  sleep: (ms: number) => Promise<void>,
  { world: { clock }, stop, unlessBroken }: StepContext,
  mayStop = false,
): Promise<number> {
  const untilMs = clock.now() + ms
  await unlessBroken(mayStop ? waitUnlessStopped(sleep(ms), stop) : sleep(ms))
  if (stop.aborted && mayStop) return 0
  const oversleptMs = clock.now() - untilMs
  return oversleptMs < CLOCK_JUMP_MS ? 0 : oversleptMs
}

async function waitUnlessStopped(promise: Promise<void>, stop: AbortSignal): Promise<void> {
  let end = (): void => undefined
  const stopping = new Promise<void>(resolve => {
    end = resolve
  })
  stop.addEventListener('abort', end, { once: true })
  try {
    await Promise.race([promise, stopping])
  } finally {
    stop.removeEventListener('abort', end)
  }
}

/** True for login failures. Retrying would not help and could lock the account. */
function isLoginFailure(error: Unreachable | undefined): boolean {
  return error?.reason === 'auth' || error?.reason === 'sudo' || error?.reason === 'hostkey'
}

function formatUnknownReason(check: Check, observed: Observed): string {
  const reason = observed.untold.get(factKey(check))
  return reason === undefined ? '' : `: ${reason}`
}

/** Time that a UCP manager or a rebooted server needs to start serving again. */
const SELF_RECOVERY_SECONDS = 180

/**
 * Waits to see whether a step becomes unnecessary, if all its failing checks may pass by themselves (`mayFollow`).
 * Returns true if they do. Otherwise the step's checks and preconditions are read again.
 */
export async function waitForSelfRecovery(step: Step, context: StepContext): Promise<boolean> {
  const { mayFollow, goal, requires, withinSeconds } = step
  if (mayFollow === undefined) return false
  const facts = context.cache.latest()
  const missing = goal.filter(check => !checkHolds(check, facts))
  const selfHealing = new Set(mayFollow.checks.map(check => JSON.stringify(check)))
  if (!missing.every(check => selfHealing.has(JSON.stringify(check)))) return false
  if (!(await waitUntil(step, goal, Math.min(withinSeconds, SELF_RECOVERY_SECONDS), context))) return true
  await readChecks([...goal, ...requires], context)
  return goal.every(check => checkHolds(check, context.cache.latest()))
}
