/**
 * A host can run several steps as one job. If the connection is lost meanwhile, this file reads the job's log from the host to
 * find out which steps have run.
 */
import type { SequenceLog } from '../hosts/sequence.ts'
import { Unreachable } from '../hosts/session.ts'
import { showOp } from '../plan/show.ts'
import type { HostName, Plan, Step } from '../plan/step.ts'
import type { Event } from './event.ts'
import { applyEvents, type Run, type StepRun } from './fold.ts'
import { maskAndSplitLine } from './outputLines.ts'
import type { Recorder } from './recorder.ts'
import { jobName } from './runOp.ts'
import type { Sessions } from './runtime.ts'
import type { StepContext } from './stepContext.ts'

interface SentStep {
  readonly step: Step
  readonly attempt: number
}

interface RecalledSequence {
  readonly host: HostName
  readonly steps: readonly SentStep[]
  readonly log: SequenceLog
}

const isUnheard = (progress: StepRun | undefined): boolean =>
  progress?.sent === true || progress?.previousInSequence !== undefined

/**
 * Finds the multi-step jobs whose end is missing from the journal. Tells each host to start no further steps of its job, and
 * reads the job's log. Skips unreachable hosts.
 */
async function recallOpenSequences(
  plan: Plan,
  events: readonly Event[],
  run: Run,
  sessions: Sessions,
): Promise<readonly RecalledSequence[]> {
  const sendings = events.filter(event => event.kind === 'sent-ahead')
  const lastSending = new Map(
    sendings.flatMap(event => event.steps.map(({ step }) => [step, event] as const)),
  )
  const open = new Set(
    [...lastSending].filter(([id]) => isUnheard(run.steps.get(id))).map(([, event]) => event),
  )
  const stepsById = new Map(plan.steps.map(step => [step.id, step]))
  const recall = async ({ host, sequence, steps }: (typeof sendings)[number]) => {
    try {
      if (sequence === undefined) return undefined
      // Connecting fails if the host is unreachable, or was removed from the playbook after the run.
      const session = await sessions.to(host).catch(() => undefined)
      const log = await session?.recall?.(sequence)
      const sent = steps.flatMap(({ step: id, attempt }) => {
        const step = stepsById.get(id)
        return step ? { step, attempt } : []
      })
      return log && { host, steps: sent, log }
    } catch (error) {
      if (error instanceof Unreachable) return undefined
      throw error
    }
  }
  return (await Promise.all([...open].map(recall))).filter(recalled => recalled !== undefined)
}

/**
 * Lists the steps that were sent to a host, but that changed nothing according to the host's log: they were unnecessary, or the
 * host never got to them.
 */
function listUntouchedSteps({ steps, log }: RecalledSequence, run: Run): readonly Step[] {
  const reachedCount = log.finished.length + Math.min(1, log.begunEffects)
  return steps
    .filter((_, i) => log.finished[i] === 'already' || (log.extent === 'whole' && i >= reachedCount))
    .map(({ step }) => step)
    .filter(({ id }) => isUnheard(run.steps.get(id)))
}

/**
 * Marks steps as "not started" if they were sent to a host but changed nothing there.
 * An interrupted run may not have heard back from its hosts, so this reads the hosts' logs.
 */
export async function withoutUnreachedSteps(
  plan: Plan,
  events: readonly Event[],
  run: Run,
  sessions: Sessions,
): Promise<Run> {
  const recalled = await recallOpenSequences(plan, events, run, sessions)
  const { outcome, ...openRun } = run
  const returns = recalled.map(sequence => {
    const steps = listUntouchedSteps(sequence, run).map(({ id }) => id)
    return { kind: 'came-back', at: '', host: sequence.host, steps } as const
  })
  return { ...applyEvents(openRun, returns), ...(outcome && { outcome }) }
}

/**
 * When a run is resumed, reads the hosts' logs to find the steps that finished while we were disconnected, and writes those steps
 * to the journal. If a host's log is complete, the outcome is unknown for at most one step: the step that the host was running.
 */
export async function recordUnheardSteps(
  plan: Plan,
  past: readonly Event[],
  recorder: Recorder,
  context: StepContext,
): Promise<void> {
  for (const { host, steps, log } of await recallOpenSequences(plan, past, recorder.run, context.sessions)) {
    const extent = log.extent === 'none' && context.continued.has(host) ? 'whole' : log.extent
    const untouched = listUntouchedSteps({ host, steps, log: { ...log, extent } }, recorder.run)
    if (untouched.length > 0)
      context.record({ kind: 'came-back', host, steps: untouched.map(({ id }) => id) })
    await recordLoggedSteps(steps, { ...log, begunEffects: 0 }, recorder, context)
  }
}

/**
 * Writes journal events for the steps that a host's log shows as finished, and for the operations that the next step has started.
 * The last of those operations may still be running, so it gets no end event.
 */
export async function recordLoggedSteps(
  steps: readonly SentStep[],
  { finished, begunEffects }: SequenceLog,
  recorder: Recorder,
  context: StepContext,
): Promise<void> {
  const { record } = context
  for (const [index, { step, attempt }] of steps.slice(0, finished.length + 1).entries()) {
    const how = finished[index]
    const progress = recorder.run.steps.get(step.id)
    if (!progress || !isAttemptOpen(progress, attempt)) continue
    const opCount = how === 'changed' ? step.run.length : how === undefined ? begunEffects : 0
    if (opCount > 0 && progress.state !== 'running') record({ kind: 'step-started', step: step.id, attempt })
    for (const [op, planned] of step.run.slice(0, opCount).entries()) {
      if (progress.ended.includes(op)) continue
      record({ kind: 'op-started', step: step.id, op, host: step.host, shown: showOp(planned) })
      if (how === undefined && op === opCount - 1) break
      if ('exec' in planned) await recordOutput(step, jobName(context.runId, step, attempt, op), context)
      record({ kind: 'op-ended', step: step.id, op, code: 0 })
    }
    if (how !== undefined) record({ kind: 'step-done', step: step.id, how })
  }
}

function isAttemptOpen(progress: StepRun, attempt: number): boolean {
  if (progress.state === 'waiting') return progress.attempt + 1 === attempt
  return progress.attempt === attempt && progress.state !== 'done' && !progress.failure && !progress.reopened
}

async function recordOutput({ id, host }: Step, job: string, context: StepContext): Promise<void> {
  const lines: (readonly ['out' | 'err', string])[] = []
  try {
    const session = await context.sessions.to(host)
    const onLine = (...line: (typeof lines)[number]): void => void lines.push(line)
    await session.exec({ argv: ['true'], env: {} }, { job, timeoutMs: 1000, attachOnly: true, onLine })
  } catch (error) {
    if (!(error instanceof Unreachable)) throw error
  }
  for (const [stream, text] of lines)
    for (const line of maskAndSplitLine(text, context.runtime.redact))
      context.record({ kind: 'output', step: id, host, stream, line })
}
