import { Unreachable } from '../hosts/session.ts'
import { checkHolds } from '../plan/check.ts'
import { factKey } from '../plan/fact.ts'
import { showCheck } from '../plan/show.ts'
import type { Check, Op, Step } from '../plan/step.ts'
import { SHORT_COMMAND_SECONDS } from './batchable.ts'
import type { Failure } from './event.ts'
import type { StepRun } from './fold.ts'
import { type InDoubtFailure, runOp } from './runOp.ts'
import { toFailure, type StepContext, StepFailed } from './stepContext.ts'
import {
  readChecks,
  explainFactValue,
  waitForSelfRecovery,
  waitForBlockingOperations,
  waitUntil,
} from './waitFor.ts'

/** Maximum time to wait for a step's desired state after an operator aborted its command. */
const WAIT_AFTER_ABORT_SECONDS = 30

/** Delay before retrying a step that has `retries`. */
const RETRY_MS = 5_000

/** Maximum number of times that one invocation starts a step whose result stays unknown. */
const MAX_STARTS = 2

/**
 * Runs one step and records the result. Host failures are recorded, not thrown. The order matters for safety:
 * 1. Check the desired state (`goal`). If it already holds, the step is done.
 * 2. Check the preconditions (`requires`). Stale or unknown facts never lead to a change.
 * 3. Run the operations, recording each in the journal first.
 * 4. Check the desired state again.
 *
 * If an earlier attempt has an unknown outcome, the host is asked for the result of the interrupted operation.
 * If the host does not know, the step waits its full timeout for the desired state.
 * After that the step restarts, or fails so that an operator can inspect it.
 */
export async function runStep(step: Step, before: StepRun, context: StepContext): Promise<void> {
  const { record, cache } = context
  try {
    // Report "changed" instead of "already" if an earlier attempt may have made the change.
    const how = before.touched ? 'changed' : 'already'
    const inDoubt = before.state === 'in-doubt'
    const { ended, open }: Pick<StepRun, 'ended' | 'open'> = inDoubt ? before : { ended: [] }
    const mayStillRun = isLongCommand(step.run[open ?? -1])
    if (!mayStillRun && step.goal.length > 0 && cache.isFresh(step.goal) && goalHolds(step, cache)) {
      record({ kind: 'step-done', step: step.id, how })
      return
    }
    const hasEffects = filterEffectOps(step, ended).length > 0
    const midway = open !== undefined || hasEffects
    // When resuming in the middle of a step, also read the preconditions: the interrupted operation may never
    // have started.
    const prefetch = !midway ? context.soonAsked(step) : context.continued.size > 0 ? step.requires : []
    const { onlyFor } = step
    const areFactsKnown = await readChecks(
      midway ? step.goal : [...step.goal, ...step.requires, ...(onlyFor ?? [])],
      context,
      prefetch,
    ).then(
      () => true,
      (error: unknown) => {
        // The host's state may be unreadable because the step's command is still running.
        // Attaching to that command is harmless.
        const isCommandOpen = open !== undefined && 'exec' in (step.run[open] ?? {})
        if (isCommandOpen && error instanceof StepFailed) return false
        throw error
      },
    )
    const isGoalMet = step.goal.length > 0 && goalHolds(step, cache)
    const isUnneeded = !midway && onlyFor?.every(check => checkHolds(check, cache.latest())) === true
    if ((isGoalMet && !mayStillRun) || isUnneeded) {
      record({ kind: 'step-done', step: step.id, how })
      return
    }
    const attempt = inDoubt ? before.attempt : before.attempt + 1
    record({ kind: 'step-started', step: step.id, attempt })
    if (!midway && (await waitForSelfRecovery(step, context))) {
      record({ kind: 'step-done', step: step.id, how })
      return
    }
    if (!midway && !step.requires.every(check => checkHolds(check, cache.latest()))) {
      if (await waitAndRecheckGoal(step, context)) {
        record({ kind: 'step-done', step: step.id, how })
        return
      }
      assertPreconditions(step, context)
    }
    // Check preconditions only before the step's first change, because that change may itself invalidate them.
    const isReady = hasEffects || step.requires.every(check => checkHolds(check, cache.latest()))
    const progress = {
      attempt,
      ended,
      ...(open !== undefined && { open }),
      mayBegin: areFactsKnown && isReady && !isGoalMet,
    }
    await runAttempts(step, progress, midway, context).catch(async (error: unknown) => {
      // Ignore the interrupted command's failure if the desired state holds anyway, for example after a manual fix.
      if (!isGoalMet || !hasOpEnded(error, open) || !(await verifyChecks(step.goal, context))) throw error
    })
    record({ kind: 'step-done', step: step.id, how: 'changed' })
  } catch (error) {
    record({ kind: 'step-failed', step: step.id, failure: toFailure(error, step) })
  }
}

/**
 * Waits for other operations that block the step, then returns whether the step's desired state holds.
 * Also rereads the preconditions.
 */
async function waitAndRecheckGoal(step: Step, context: StepContext): Promise<boolean> {
  const blockingFailure = await waitForBlockingOperations(step, context)
  if (blockingFailure === undefined) {
    await readChecks([...step.goal, ...step.requires], context)
    return step.goal.length > 0 && goalHolds(step, context.cache)
  }
  throw new StepFailed({
    why: 'diverged',
    check: blockingFailure.check,
    seen: blockingFailure.seen,
    detail: `something else has been at work for ${blockingFailure.afterSeconds} s and more, so this step was not begun${blockingFailure.reason === undefined ? '' : `: ${blockingFailure.reason}`}`,
  })
}

/**
 * True if the error shows that the interrupted operation has ended, or that its host is unreachable.
 * False for an unknown outcome.
 */
function hasOpEnded(error: unknown, open: number | undefined): boolean {
  if (!(error instanceof StepFailed)) return error instanceof Unreachable
  return 'op' in error.failure && error.failure.op === open && error.failure.why !== 'in-doubt'
}

/** Returns the operations that change a host, leaving out questions to the operator. */
function filterEffectOps(step: Step, ended: readonly number[]): readonly number[] {
  return ended.filter(op => !('ask' in (step.run[op] ?? {})))
}

/**
 * True if the command may still be running when the run is resumed.
 * The step must then wait for the command even if the desired state already holds, so that the next step does not
 * overlap with it.
 */
function isLongCommand(op: Op | undefined): boolean {
  return op !== undefined && 'exec' in op && op.timeoutSeconds > SHORT_COMMAND_SECONDS
}

type StepProgress = Pick<StepRun, 'attempt' | 'ended' | 'open'> & {
  /** Allows starting the interrupted operation if the host confirms that it never started. */
  readonly mayBegin?: boolean
}

/** Finishes a step that a batch has already started. Host failures are recorded, not thrown. */
export async function finishStep(step: Step, progress: StepProgress, context: StepContext): Promise<void> {
  try {
    await runAttempts(step, progress, true, context)
    context.record({ kind: 'step-done', step: step.id, how: 'changed' })
  } catch (error) {
    context.record({ kind: 'step-failed', step: step.id, failure: toFailure(error, step) })
  }
}

/**
 * Runs the step, with retries, until its goal is met.
 * @throws StepFailed, or another error that `toFailure` converts
 */
async function runAttempts(
  step: Step,
  progress: StepProgress,
  midway: boolean,
  context: StepContext,
): Promise<void> {
  const { record } = context
  let { attempt, ended, open } = progress
  let retries = step.retries ?? 0
  for (let starts = midway ? 0 : 1; ; starts += 1) {
    try {
      const { unknown, missing } = await runAttempt(step, { ...progress, attempt, ended, open }, context)
      // A step without success checks has no way to verify an operation whose outcome is unknown.
      if (!unknown || (step.goal.length > 0 && !missing)) return
      if (step.inDoubt === 'ask' || starts >= MAX_STARTS) throw new StepFailed(unknown)
      // The result could not be checked, so the operation may have succeeded. Do not repeat it.
      if (missing !== undefined && missing.why !== 'goal-not-met') throw new StepFailed(missing)
    } catch (error) {
      if (retries === 0 || !isRetryableFailure(error) || context.stop.aborted) throw error
      retries -= 1
      starts = 0
      await context.unlessBroken(context.world.clock.sleep(RETRY_MS))
    }
    await readChecks(step.requires, context)
    attempt += 1
    ended = []
    open = undefined
    record({ kind: 'step-started', step: step.id, attempt })
    assertPreconditions(step, context)
  }
}

/** Runs the ops once and waits for the goal. @throws StepFailed if the attempt is known to have failed */
async function runAttempt(
  step: Step,
  progress: Parameters<typeof runOps>[1],
  context: StepContext,
): Promise<{ readonly unknown?: InDoubtFailure | undefined; readonly missing?: Failure | undefined }> {
  const unknown = await runOps(step, progress, context)
  const stillBusy = unknown && (await waitForBlockingOperations(step, context))
  if (unknown && stillBusy) throw new StepFailed(describeStillRunning(unknown, stillBusy))
  // Skip the wait if the step's last operation was itself a wait that confirmed the desired state.
  const isGoalMet = step.goal.length > 0 && context.cache.isFresh(step.goal) && goalHolds(step, context.cache)
  const missing = isGoalMet
    ? undefined
    : await waitUntil(step, step.goal, getGoalTimeoutSeconds(step, unknown), context)
  if (!unknown && missing) throw new StepFailed(missing)
  return { unknown, missing }
}

/** True if the attempt definitely ended without success, so that `retries` applies. */
function isRetryableFailure(error: unknown): boolean {
  return error instanceof StepFailed && ['exit', 'fatal-line', 'goal-not-met'].includes(error.failure.why)
}

/** Describes a command with an unknown outcome whose work is still in progress. Such a command must not be restarted. */
function describeStillRunning(
  inDoubtFailure: InDoubtFailure,
  { check, seen, reason }: Extract<Failure, { why: 'goal-not-met' }>,
): Failure {
  const activity = reason ?? `${showCheck(check)} is not so: ${JSON.stringify(seen)}`
  return {
    ...inDoubtFailure,
    detail: `${inDoubtFailure.detail}; still at work on ${check.host}: ${activity}`,
  }
}

/**
 * Returns how long to wait for the step's desired state.
 * After an abort the wait is short, but only if the step's preconditions can detect work that is still in progress.
 */
function getGoalTimeoutSeconds(step: Step, inDoubtFailure: InDoubtFailure | undefined): number {
  const canDetectActivity = step.requires.some(({ withinSeconds }) => withinSeconds !== undefined)
  return inDoubtFailure?.aborted && canDetectActivity
    ? Math.min(step.withinSeconds, WAIT_AFTER_ABORT_SECONDS)
    : step.withinSeconds
}

/** True if the goal is met according to the cached facts, which may be stale. */
export function goalHolds(step: Step, cache: Pick<StepContext['cache'], 'latest'>): boolean {
  return step.goal.every(check => checkHolds(check, cache.latest()))
}

/** Throws StepFailed if a precondition is false. The caller must have refreshed the facts. */
function assertPreconditions(step: Step, context: StepContext): void {
  const facts = context.cache.latest()
  for (const check of step.requires) {
    if (checkHolds(check, facts)) continue
    const seen = facts.get(factKey(check)) ?? null
    const reason = explainFactValue(check, seen, context)
    throw new StepFailed({
      why: 'diverged',
      check,
      seen,
      detail: `something this step needs is not as the plan expects, so it was not begun${reason === undefined ? '' : `: ${reason}`}`,
    })
  }
}

/** Runs the ops that have not succeeded yet. Returns an in-doubt failure if an op's result is unknown. */
async function runOps(
  step: Step,
  progress: Omit<StepProgress, 'open'> & { readonly open: number | undefined },
  context: StepContext,
): Promise<InDoubtFailure | undefined> {
  const { attempt, ended, open } = progress
  const lastEnded = Math.max(-1, ...filterEffectOps(step, ended))
  /** The checks of the wait operations that directly precede the interrupted operation. */
  const awaited: Check[] = []
  for (const [index, op] of step.run.entries()) {
    if (ended.includes(index)) continue
    if ('await' in op && index < Math.max(lastEnded, open ?? -1)) {
      // Skip a wait that already passed in an earlier attempt, because later operations may have changed its condition.
      if (index > lastEnded) awaited.push(...op.await)
      continue
    }
    const begun = index === open
    const mayBegin = begun && progress.mayBegin === true && (await verifyChecks(awaited, context))
    const inDoubtFailure = await runOp(step, op, { attempt, op: index, begun, mayBegin }, context)
    if (inDoubtFailure) return inDoubtFailure
  }
  return undefined
}

async function verifyChecks(
  checks: readonly Check[],
  { cache, unlessBroken }: StepContext,
): Promise<boolean> {
  if (checks.length === 0) return true
  const { facts } = await unlessBroken(cache.ask(checks))
  return checks.every(check => checkHolds(check, facts))
}
