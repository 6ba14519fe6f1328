import {
  type BatchCheck,
  type BatchEffect,
  type BatchListener,
  type BatchStep,
  type BatchStop,
} from '../hosts/protocol/batch.ts'
import { Fenced } from '../hosts/agent/lease.ts'
import { type Session, Unreachable } from '../hosts/session.ts'
import { holds } from '../plan/check.ts'
import { type Exit, factKey } from '../plan/fact.ts'
import { showOp } from '../plan/show.ts'
import type { Check, Step, StepId } from '../plan/step.ts'
import { bind, bindValue } from './bind.ts'
import type { Failure } from './event.ts'
import { noLate, questionOf } from './observe.ts'
import { jobName } from './runOp.ts'
import { finishStep } from './runStep.ts'
import { shownLines } from './shown.ts'
import { failureOf, type StepContext } from './stepContext.ts'

/** Maximum total size of the file contents and stdin in one batch. */
const MOST_BYTES = 256 * 1024
/** Number of trailing output lines that a failure keeps. */
const LAST_LINES = 15

/** A step together with its wire form, in which all references are resolved. */
interface Bound {
  readonly step: Step
  readonly sent: BatchStep
}

/**
 * Runs consecutive steps of one host with a single message (batchable.ts selects them). For each step the host checks
 * the goal, runs the ops and checks again. The host stops at the first step that does not complete, and the
 * controller finishes that step in the normal way.
 *
 * A batch is as safe as single steps:
 * - One `sent-ahead` record that lists all steps is on disk before the message is sent. Results are synced with the
 *   next intent. If results are lost, the steps are in doubt. `came-back` lists the steps that never started.
 * - The host continues only if a fact's `shellCheck` is conclusive. The controller parses every other answer, so an
 *   unknown state never leads to an effect.
 * - Each command has a timeout and a job name, so no command starts twice.
 * - The host checks its lease before every action.
 * - No step has a late value, lane, question, quorum impact, or a command longer than 30 s.
 *
 * Host failures are recorded, not thrown.
 * @param soon later steps whose jobs the host can prepare now
 * @returns the steps that must run individually
 */
export async function runBatch(
  steps: readonly Step[],
  attempts: (step: StepId) => number,
  context: StepContext,
  soon: readonly Step[] = [],
): Promise<readonly StepId[]> {
  const [first] = steps
  if (first === undefined) return []
  const { record } = context
  const { host } = first
  let session: Session
  try {
    session = await context.unlessBroken(context.sessions.to(host))
  } catch (error) {
    // runStep reports the connection failure.
    if (error instanceof Unreachable) return [first.id]
    throw error
  }
  if (session.batch === undefined) return steps.map(step => step.id)
  const bound = await bindAll(steps, attempts, context)
  if (bound.length === 0) return [first.id]
  record({
    kind: 'sent-ahead',
    host,
    steps: bound.map(({ step }) => ({ step: step.id, attempt: attempts(step.id) + 1 })),
  })
  const tracker = hear(bound, attempts, context)
  let halt: BatchStop | undefined
  let error: unknown
  try {
    const sent = bound.map(({ sent: batchStep }) => batchStep)
    const upcomingJobs = soon.flatMap(step =>
      step.run.flatMap((op, i) =>
        'exec' in op ? [jobName(context.runId, step, attempts(step.id) + 1, i)] : [],
      ),
    )
    halt = await context.unlessBroken(
      session.batch({ steps: sent, soon: upcomingJobs, listener: tracker.listener }),
    )
  } catch (thrown) {
    if (!(thrown instanceof Unreachable) && !(thrown instanceof Fenced)) throw thrown
    error = thrown
  } finally {
    tracker.stop()
    context.cache.invalidate(host)
  }
  const at = halt?.index ?? tracker.completedCount()
  const stuck = at < bound.length ? bound[at]?.step : undefined
  const hasStarted =
    stuck !== undefined && (tracker.hasBegun(at) || (halt?.at === 'look' && halt.lost === true))
  const isUncertain = error instanceof Unreachable || halt?.lost === true
  const notStarted = isUncertain ? [] : bound.slice(hasStarted || error !== undefined ? at + 1 : at)
  record({ kind: 'came-back', host, steps: notStarted.map(({ step }) => step.id) })
  if (stuck === undefined) return []
  if (error !== undefined) {
    record({ kind: 'step-failed', step: stuck.id, failure: failureOf(error, stuck) })
    return []
  }
  if (!hasStarted) return halt?.at === 'unable' ? steps.map(step => step.id) : [stuck.id]
  const failure = tracker.failure()
  if (failure !== undefined) {
    record({ kind: 'step-failed', step: stuck.id, failure })
    return []
  }
  if (!tracker.hasBegun(at)) record({ kind: 'step-started', step: stuck.id, attempt: attempts(stuck.id) + 1 })
  await finishStep(stuck, { attempt: attempts(stuck.id) + 1, ...tracker.ops(at) }, context)
  return []
}

/**
 * Binds the leading steps that fit into one message. Stops at a step that fails to bind; runStep reports that error.
 */
async function bindAll(
  steps: readonly Step[],
  attempts: (step: StepId) => number,
  context: StepContext,
): Promise<readonly Bound[]> {
  const bound: Bound[] = []
  let bytes = 0
  for (const step of steps) {
    try {
      const sent = await batchStepOf(step, attempts(step.id) + 1, context)
      for (const effect of sent.effects)
        bytes += 'write' in effect ? effect.content.length : (effect.exec.stdin?.length ?? 0)
      if (bytes > MOST_BYTES) return bound
      bound.push({ step, sent })
    } catch {
      return bound
    }
  }
  return bound
}

async function batchStepOf(step: Step, attempt: number, context: StepContext): Promise<BatchStep> {
  const { world } = context
  const bindChecks = (checks: readonly Check[]): Promise<readonly BatchCheck[]> =>
    Promise.all(
      checks.map(async check => {
        const { line, fact } = await questionOf(check, world)
        const shellCheck = fact.shellCheck?.(check.args, check.is)
        if (shellCheck === undefined) throw new Error(`a host cannot judge ${check.fact}`)
        return { line, check: shellCheck }
      }),
    )
  const effects: BatchEffect[] = []
  for (const [index, op] of step.run.entries()) {
    if ('exec' in op) {
      const job = jobName(context.runId, step, attempt, index)
      effects.push({ exec: await bind(op.exec, world, noLate), job, timeoutSeconds: op.timeoutSeconds })
    } else if ('write' in op)
      effects.push({
        write: op.write,
        content: Buffer.from(await bindValue(op.content, world, noLate)),
        mode: op.mode,
      })
    else throw new Error('neither a command nor a file')
  }
  return { needs: await bindChecks(step.requires), goal: await bindChecks(step.goal), effects }
}

/** Progress of a batch, as reported by the host so far. */
interface Hearing {
  readonly listener: BatchListener
  /** Stops listening. @throws any error that a listener callback raised */
  stop(): void
  /** Number of leading steps that have completed. */
  completedCount(): number
  hasBegun(at: number): boolean
  /** Failure of an op that timed out or exited with an error. */
  failure(): Failure | undefined
  /** Returns the step's successful ops, and the op that may still be running. */
  ops(at: number): { readonly ended: readonly number[]; readonly open?: number }
}

/** Creates a listener that records the host's batch reports as events. */
function hear(bound: readonly Bound[], attempts: (step: StepId) => number, context: StepContext): Hearing {
  const { record, world, cache } = context
  const begun = new Set<number>()
  const endedOpCounts = bound.map(() => 0)
  const lastLines = bound.map((): string[] => [])
  let completed = 0
  let failure: Failure | undefined
  let listenerError: { readonly error: unknown } | undefined
  let listening = true
  const guarded =
    <T extends readonly unknown[]>(handle: (step: Step, at: number, ...args: T) => void) =>
    (at: number, ...args: T): void => {
      const step = bound[at]?.step
      if (!listening || step === undefined) return
      try {
        handle(step, at, ...args)
      } catch (error) {
        // The session's reader must not crash. stop() rethrows the error after the wait for the host has ended.
        listening = false
        listenerError = { error }
      }
    }
  const begin = (step: Step, at: number): void => {
    if (begun.has(at)) return
    begun.add(at)
    record({ kind: 'step-started', step: step.id, attempt: attempts(step.id) + 1 })
  }
  const beginOp = (step: Step, op: number): void => {
    const planned = step.run[op]
    if (planned === undefined) return
    cache.invalidate(step.host)
    record({ kind: 'op-started', step: step.id, op, host: step.host, shown: showOp(planned) })
  }
  /** Verifies the host's verdict on a goal with the fact's own parser. */
  const verifyGoal = (step: Step, exits: readonly Exit[]): void => {
    const facts = cache.store(step.goal.map((ref, i) => ({ ref, exit: exits[i] })))
    const missing = step.goal.find(check => !holds(check, facts))
    if (missing === undefined) return
    throw new Error(`${step.id}: its host took ${factKey(missing)} for true, and its parser does not`)
  }
  const keepLine = (at: number, text: string): void => {
    const lines = lastLines[at]
    lines?.push(text)
    if (lines !== undefined && lines.length > LAST_LINES) lines.shift()
  }
  const listener: BatchListener = {
    already: guarded((step, at, exits: readonly Exit[], lost: boolean) => {
      verifyGoal(step, exits)
      completed = at + 1
      // The connection was lost, so this run may have started the step. Report the step as "changed".
      if (lost) begin(step, at)
      record({ kind: 'step-done', step: step.id, how: begun.has(at) ? 'changed' : 'already' })
    }),
    begun: guarded((step, at) => {
      begin(step, at)
      beginOp(step, 0)
    }),
    line: guarded((step, at, stream: 'out' | 'err', text: string) => {
      for (const line of shownLines(text, world.redact)) {
        keepLine(at, line)
        record({ kind: 'output', step: step.id, host: step.host, stream, line })
      }
    }),
    ended: guarded((step, at, op: number, exit: Exit) => {
      const planned = step.run[op]
      // A resent message repeats the results of earlier ops.
      if (planned === undefined || op < (endedOpCounts[at] ?? 0) || exit.code === undefined) return
      cache.invalidate(step.host)
      const location = { host: step.host, op, shown: showOp(planned) }
      if (exit.timedOut) {
        const afterSeconds = 'exec' in planned ? planned.timeoutSeconds : 0
        failure = { why: 'timeout', ...location, afterSeconds, lastLines: lastLines[at] ?? [] }
        return
      }
      record({ kind: 'op-ended', step: step.id, op, code: exit.code })
      if (exit.code === 0) {
        endedOpCounts[at] = op + 1
        beginOp(step, op + 1)
        return
      }
      if ('write' in planned)
        for (const line of exit.stderr.split('\n')) if (line !== '') keepLine(at, world.redact.text(line))
      failure = { why: 'exit', ...location, code: exit.code, lastLines: lastLines[at] ?? [] }
    }),
    done: guarded((step, at, seen: readonly Exit[]) => {
      verifyGoal(step, seen)
      completed = at + 1
      record({ kind: 'step-done', step: step.id, how: 'changed' })
    }),
  }
  return {
    listener,
    stop() {
      listening = false
      if (listenerError !== undefined) throw listenerError.error
    },
    completedCount: () => completed,
    hasBegun: at => begun.has(at),
    failure: () => failure,
    ops(at) {
      const count = endedOpCounts[at] ?? 0
      const ended = Array.from({ length: count }, (_, i) => i)
      return count < (bound[at]?.step.run.length ?? 0) ? { ended, open: count } : { ended }
    },
  }
}
