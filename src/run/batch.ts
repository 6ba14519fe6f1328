import { Fenced } from '../hosts/agent/lease.ts'
import type { BatchCheck, BatchEffect, BatchStep, BatchStop } from '../hosts/batch.ts'
import { type Session, Unreachable } from '../hosts/session.ts'
import { formatModeForHost } from '../plan/fileMode.ts'
import type { Check, Step, StepId } from '../plan/step.ts'
import { BatchTracker } from './batchTracker.ts'
import { resolveCommandPlaceholders, bindValue } from './bind.ts'
import { rejectLateFact, buildFactQuery } from './observe.ts'
import { jobName } from './runOp.ts'
import { finishAndRecordStep } from './runStep.ts'
import { toFailure, type StepContext } from './stepContext.ts'

/** Maximum total size of the file contents and stdin in one batch. */
const MAX_BATCH_BYTES = 256 * 1024

interface BoundStep {
  readonly step: Step
  readonly sent: BatchStep
}

/**
 * Runs several short steps on one host in one round trip. Returns the steps that must run individually instead.
 * If a step does not clearly succeed, the host stops the batch, and runbook finishes that step separately.
 * To save CPU time, a batch runs directly in the remote shell. A background job would cost 1.1 to 1.5 times as much (4 times for
 * a single step).
 * @param soon upcoming steps, whose working folders the host can create in advance
 */
export async function runBatch(
  steps: readonly Step[],
  attempts: (step: StepId) => number,
  context: StepContext,
  soon: readonly Step[],
): Promise<readonly StepId[]> {
  const [first] = steps
  if (first === undefined) return []
  const { record } = context
  const { host } = first
  let session: Session
  try {
    session = await context.unlessBroken(context.sessions.to(host))
  } catch (error) {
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
  const boundSteps = bound.map(({ step }) => step)
  const tracker = new BatchTracker(boundSteps, attempts, context)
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
  const stoppedStep = boundSteps[stopIndex]
  const hasStarted =
    stoppedStep !== undefined &&
    (tracker.hasStarted(stopIndex) || (halt?.at === 'look' && halt.lost === true))
  const isUncertain = error instanceof Unreachable || halt?.lost === true
  const firstUnstartedIndex = hasStarted || error !== undefined ? stopIndex + 1 : stopIndex
  const certainlyUnstarted = isUncertain ? [] : boundSteps.slice(firstUnstartedIndex)
  record({ kind: 'came-back', host, steps: certainlyUnstarted.map(step => step.id) })
  if (stoppedStep === undefined) return []
  if (error === undefined && !hasStarted)
    return halt?.at === 'unable' ? steps.map(step => step.id) : [stoppedStep.id]
  const failure = error === undefined ? tracker.failure : toFailure(error, stoppedStep)
  if (failure !== undefined) {
    record({ kind: 'step-failed', step: stoppedStep.id, failure })
    return []
  }
  if (!tracker.hasStarted(stopIndex))
    record({ kind: 'step-started', step: stoppedStep.id, attempt: attempts(stoppedStep.id) + 1 })
  const progress = { attempt: attempts(stoppedStep.id), ...tracker.opProgress(stopIndex) }
  await finishAndRecordStep(stoppedStep, progress, context)
  return []
}

/** Fills in secrets and file contents for as many steps as fit into one batch. Stops at a step where that fails. */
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
  const { runtime } = context
  const bindChecks = (checks: readonly Check[]): Promise<readonly BatchCheck[]> =>
    Promise.all(
      checks.map(async check => {
        const { line, fact } = await buildFactQuery(check, runtime)
        const shellCheck = fact.shellCheck?.(check.args, check.is)
        if (shellCheck === undefined) throw new Error(`a host cannot judge ${check.fact}`)
        return { line, check: shellCheck }
      }),
    )
  const effects: BatchEffect[] = []
  for (const [index, op] of step.run.entries()) {
    if ('exec' in op) {
      const job = jobName(context.runId, step, attempt, index)
      const exec = await resolveCommandPlaceholders(op.exec, runtime, rejectLateFact)
      effects.push({ exec, job, timeoutSeconds: op.timeoutSeconds })
    } else if ('write' in op) {
      const content = Buffer.from(await bindValue(op.content, runtime, rejectLateFact))
      effects.push({ write: op.write, content, mode: formatModeForHost(op) })
    } else throw new Error('neither a command nor a file')
  }
  return { needs: await bindChecks(step.requires), goal: await bindChecks(step.goal), effects }
}
