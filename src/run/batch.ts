import type { BatchCheck, BatchEffect, BatchStep, BatchStop } from '../hosts/protocol/batch.ts'
import { Fenced } from '../hosts/agent/lease.ts'
import { type Session, Unreachable } from '../hosts/session.ts'
import type { Check, Step, StepId } from '../plan/step.ts'
import { BatchTracker } from './batchTracker.ts'
import { bindCommand, bindValue } from './bind.ts'
import { rejectLateFact, buildFactQuery } from './observe.ts'
import { jobName } from './runOp.ts'
import { finishStep } from './runStep.ts'
import { toFailure, type StepContext } from './stepContext.ts'

/**
 * The alternative to a batch, one ordinary job with a script of all steps, takes 1.1 to 1.5 times the processor time, and
 * four times as long for a single short step. Starting a job costs the host about ten processes.
 */

/** Maximum total size of the file contents and stdin in one batch. */
const MAX_BATCH_BYTES = 256 * 1024

/** A step together with the form in which it is sent to the host, with all references resolved. */
interface BoundStep {
  readonly step: Step
  readonly sent: BatchStep
}

/**
 * Runs consecutive steps of one host with a single message (batchable.ts selects them). For each step the host
 * checks the goal, runs the ops and checks again. The host stops at the first step that does not complete, and
 * the controller finishes that step in the normal way.
 *
 * A batch is as safe as single steps:
 * - One `sent-ahead` record that lists all steps is on disk before the message is sent. Results are synced with
 *   the next intent. If results are lost, the steps are in doubt. `came-back` lists the steps that never started.
 * - The host continues only if it can evaluate a check conclusively. Other results go back to runbook, so an
 *   unknown state never leads to a change.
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
  const bound = await bindLeadingSteps(steps, attempts, context)
  if (bound.length === 0) return [first.id]
  record({
    kind: 'sent-ahead',
    host,
    steps: bound.map(({ step }) => ({ step: step.id, attempt: attempts(step.id) + 1 })),
  })
  const tracker = new BatchTracker(
    bound.map(({ step }) => step),
    attempts,
    context,
  )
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
  const stopIndex = halt?.index ?? tracker.completedCount
  const stuck = stopIndex < bound.length ? bound[stopIndex]?.step : undefined
  const hasStarted =
    stuck !== undefined && (tracker.hasStarted(stopIndex) || (halt?.at === 'look' && halt.lost === true))
  const isUncertain = error instanceof Unreachable || halt?.lost === true
  const notStarted = isUncertain
    ? []
    : bound.slice(hasStarted || error !== undefined ? stopIndex + 1 : stopIndex)
  record({ kind: 'came-back', host, steps: notStarted.map(({ step }) => step.id) })
  if (stuck === undefined) return []
  if (error !== undefined) {
    record({ kind: 'step-failed', step: stuck.id, failure: toFailure(error, stuck) })
    return []
  }
  if (!hasStarted) return halt?.at === 'unable' ? steps.map(step => step.id) : [stuck.id]
  const { failure } = tracker
  if (failure !== undefined) {
    record({ kind: 'step-failed', step: stuck.id, failure })
    return []
  }
  if (!tracker.hasStarted(stopIndex))
    record({ kind: 'step-started', step: stuck.id, attempt: attempts(stuck.id) + 1 })
  await finishStep(stuck, { attempt: attempts(stuck.id) + 1, ...tracker.opProgress(stopIndex) }, context)
  return []
}

/**
 * Resolves the references of as many leading steps as fit into one message.
 * Stops at a step that cannot be resolved; runStep reports the error.
 */
async function bindLeadingSteps(
  steps: readonly Step[],
  attempts: (step: StepId) => number,
  context: StepContext,
): Promise<readonly BoundStep[]> {
  const bound: BoundStep[] = []
  let bytes = 0
  for (const step of steps) {
    try {
      const sent = await bindBatchStep(step, attempts(step.id) + 1, context)
      for (const effect of sent.effects)
        bytes += 'write' in effect ? effect.content.length : (effect.exec.stdin?.length ?? 0)
      if (bytes > MAX_BATCH_BYTES) return bound
      bound.push({ step, sent })
    } catch {
      return bound
    }
  }
  return bound
}

async function bindBatchStep(step: Step, attempt: number, context: StepContext): Promise<BatchStep> {
  const { world } = context
  const bindChecks = (checks: readonly Check[]): Promise<readonly BatchCheck[]> =>
    Promise.all(
      checks.map(async check => {
        const { line, fact } = await buildFactQuery(check, world)
        const shellCheck = fact.shellCheck?.(check.args, check.is)
        if (shellCheck === undefined) throw new Error(`a host cannot judge ${check.fact}`)
        return { line, check: shellCheck }
      }),
    )
  const effects: BatchEffect[] = []
  for (const [index, op] of step.run.entries()) {
    if ('exec' in op) {
      const job = jobName(context.runId, step, attempt, index)
      effects.push({
        exec: await bindCommand(op.exec, world, rejectLateFact),
        job,
        timeoutSeconds: op.timeoutSeconds,
      })
    } else if ('write' in op)
      effects.push({
        write: op.write,
        content: Buffer.from(await bindValue(op.content, world, rejectLateFact)),
        mode: op.mode,
      })
    else throw new Error('neither a command nor a file')
  }
  return { needs: await bindChecks(step.requires), goal: await bindChecks(step.goal), effects }
}
