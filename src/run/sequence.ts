import { Fenced } from '../hosts/agent/lease.ts'
import type { SequenceCheck, SequenceEffect, SequenceStep, SequenceStop } from '../hosts/sequence.ts'
import { Unreachable } from '../hosts/session.ts'
import { formatModeForHost } from '../plan/fileMode.ts'
import type { Check, Step, StepId } from '../plan/step.ts'
import { SequenceTracker } from './sequenceTracker.ts'
import { recordLoggedSteps } from './recall.ts'
import type { Recorder } from './recorder.ts'
import { resolveCommandPlaceholders, bindValue } from './bind.ts'
import { rejectLateFact, buildFactQuery } from './observe.ts'
import { jobName } from './runOp.ts'
import { finishAndRecordStep } from './runStep.ts'
import { toFailure, type StepContext } from './stepContext.ts'

/** Maximum total size of the file contents and commands in one sequence. */
const MAX_SEQUENCE_BYTES = 256 * 1024

interface BoundStep {
  readonly step: Step
  readonly sent: SequenceStep
}

export interface SequenceRequest {
  readonly name: string
  readonly steps: readonly [Step, ...Step[]]
  /** When this signal is aborted, the host finishes the current step and starts no further steps. */
  readonly stop: AbortSignal
}

/**
 * Runs several steps on one host as one job, to save round trips. If a step is slow or does not clearly succeed, the host ends
 * the job there, and runbook finishes that step in the normal way.
 * @returns the id of a step that could not run as part of a job, and that the caller must run separately
 */
export async function runSequence(
  { name, steps, stop }: SequenceRequest,
  recorder: Recorder,
  context: StepContext,
): Promise<StepId | undefined> {
  const [first] = steps
  const { host } = first
  const { record } = context
  const attempts = (id: StepId): number => recorder.run.steps.get(id)?.attempt ?? 0
  const session = await context.unlessBroken(context.sessions.to(host)).catch((error: unknown) => {
    if (!(error instanceof Unreachable)) throw error
  })
  if (session?.sequence === undefined) return first.id
  const bound = await bindLeadingSteps(steps, attempts, context)
  if (bound.length === 0) return first.id
  const sentSteps = bound.map(({ step }) => ({ step, attempt: attempts(step.id) + 1 }))
  const attemptsById = sentSteps.map(({ step, attempt }) => ({ step: step.id, attempt }))
  record({ kind: 'sent-ahead', host, sequence: name, steps: attemptsById })
  const tracker = new SequenceTracker(steps, attempts, context)
  let halt: SequenceStop | undefined
  let error: Unreachable | Fenced | undefined
  try {
    const sequence = { name, steps: bound.map(({ sent }) => sent), stop, listener: tracker.listener }
    halt = await context.unlessBroken(session.sequence(sequence))
  } catch (thrown) {
    if (!(thrown instanceof Unreachable) && !(thrown instanceof Fenced)) throw thrown
    error = thrown
  } finally {
    tracker.stop()
    context.cache.invalidate(host)
  }
  const log = halt?.at === 'lost' ? halt.log : undefined
  if (log) await recordLoggedSteps(sentSteps, log, recorder, context)
  const [stopped, ...later] = sentSteps
    .slice(Math.max(tracker.completedCount, log?.finished.length ?? 0))
    .map(({ step }) => step)
  const isUncertain = error instanceof Unreachable || (log !== undefined && log.extent !== 'whole')
  const hasStarted = stopped !== undefined && recorder.run.steps.get(stopped.id)?.state === 'running'
  const unstarted = hasStarted || stopped === undefined ? later : [stopped, ...later]
  record({ kind: 'came-back', host, steps: isUncertain ? [] : unstarted.map(({ id }) => id) })
  if (stopped === undefined) return undefined
  if (isUncertain) context.continued.delete(host)
  if (error !== undefined)
    record({ kind: 'step-failed', step: stopped.id, failure: toFailure(error, stopped) })
  else if (hasStarted) {
    const { attempt = 0, ended = [], open } = recorder.run.steps.get(stopped.id) ?? {}
    // Wait for the unfinished operation if it may still be running.
    // In all other cases, it is safe to resend the operation, because the host never starts the same job twice.
    const isAwaited = open !== undefined && (isUncertain || halt?.at === 'running')
    const progress = { attempt, ended, ...(isAwaited && { open, isHandedOver: !isUncertain }) }
    await finishAndRecordStep(stopped, { ...progress, failure: tracker.failure }, context)
  } else if (halt?.at !== 'start' || stopped === first) return stopped.id
  return undefined
}

/**
 * Fills in the secrets and file contents of the first steps, until the job's size limit is reached. If that fails for a step,
 * returns just the steps before it.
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
      const sent = await bindSequenceStep(step, attempts(step.id) + 1, context)
      for (const effect of sent.effects)
        bytes += 'write' in effect ? effect.content.length : JSON.stringify(effect.exec).length
      if (bytes > MAX_SEQUENCE_BYTES) return bound
      bound.push({ step, sent })
    } catch {
      return bound
    }
  }
  return bound
}

async function bindSequenceStep(step: Step, attempt: number, context: StepContext): Promise<SequenceStep> {
  const { runtime } = context
  const bindChecks = (checks: readonly Check[]): Promise<readonly SequenceCheck[]> =>
    Promise.all(
      checks.map(async check => {
        const { line, fact } = await buildFactQuery(check, runtime)
        const shellCheck = fact.shellCheck?.(check.args, check.is)
        if (shellCheck === undefined)
          throw new Error(`internal error: the check ${check.fact} has no shell version to run on the host`)
        return { line, check: shellCheck }
      }),
    )
  const effects: SequenceEffect[] = []
  for (const [index, op] of step.run.entries()) {
    if ('exec' in op) {
      const job = jobName(context.runId, step, attempt, index)
      const exec = await resolveCommandPlaceholders(op.exec, runtime, rejectLateFact)
      effects.push({ exec, job, timeoutSeconds: op.timeoutSeconds, isOutputJudged: op.failsOn !== undefined })
    } else if ('write' in op) {
      const content = Buffer.from(await bindValue(op.content, runtime, rejectLateFact))
      effects.push({ write: op.write, content, mode: formatModeForHost(op) })
    } else throw new Error('internal error: a batch of steps can only run commands and write files')
  }
  return { needs: await bindChecks(step.requires), goal: await bindChecks(step.goal), effects }
}
