import { Fenced } from '../hosts/agent/lease.ts'
import type { ExecOptions, Session } from '../hosts/session.ts'
import { checkHolds } from '../plan/check.ts'
import { isPlaybookAction } from '../plan/effects.ts'
import type { Exit } from '../plan/exit.ts'
import { formatModeForHost } from '../plan/fileMode.ts'
import { isSentOnce } from '../plan/httpRequest.ts'
import { STALL_SECONDS } from '../plan/limits.ts'
import { showOp } from '../plan/show.ts'
import type { Command, HostName, Op, Step, Value } from '../plan/step.ts'
import { escapeForDisplay } from '../plan/visible.ts'
import { resolveCommandPlaceholders, bindValue } from './bind.ts'
import type { Failure } from './event.ts'
import { STOP_HELP } from './fold.ts'
import { runCopyOp } from './copyOp.ts'
import { recordFailedExit, runRequestOp } from './requestOp.ts'
import { runTransferOp } from './transfer.ts'
import { LAST_LINES, maskAndSplitLine } from './outputLines.ts'
import { createStopFailure, readChecksIntoCache, waitUnlessStopped, waitUntil } from './waitFor.ts'
import { createHostQueryReader, type StepContext, StepFailed, StepSkipped } from './stepContext.ts'

export type InDoubtFailure = Extract<Failure, { why: 'in-doubt' }>

export interface OpPosition {
  readonly attempt: number
  readonly op: number
  /**
   * True if an interrupted run already started this command. We then wait for the command's result instead of starting it again.
   */
  readonly wasInterrupted: boolean
  /** True if a multi-step job has already started this command on the host. We then just wait for the result. */
  readonly isHandedOver?: boolean
  /**
   * True if a command from an interrupted run may be sent again. If the host did start the command, it will not start it twice.
   */
  readonly mayResend?: boolean
  /**
   * Number of reruns that the command has asked for through its exit code. This number is part of the job's name.
   * A resumed run counts from 0 again, and so gets the stored results of the earlier jobs.
   */
  readonly repeat?: number
}

const MAX_REPEATS = 4
const REPEAT_DELAY_MS = 1000

/**
 * Runs one operation of a step. The operation is recorded in the journal before anything is sent to a host.
 * @returns a failure if the outcome is unknown
 * @throws StepFailed, or another error that `toFailure` converts
 */
export async function runStepOperation(
  step: Step,
  op: Op,
  position: OpPosition,
  context: StepContext,
): Promise<InDoubtFailure | undefined> {
  if ('isTimed' in op) await sleepUnlessStopped(step, op.withinSeconds, context)
  else if ('await' in op) {
    const failure = await waitUntil(step, op.await, op.withinSeconds, context, { anyOne: op.anyOne })
    if (failure) throw new StepFailed(failure)
  } else if ('ask' in op) await askOperator(step, op, position, context)
  else if ('store' in op || 'send' in op || 'relay' in op) await runTransferOp(step, op, position.op, context)
  else if ('copy' in op) await runCopyOp(step, op, position.op, createHostQueryReader(context), context)
  else if ('request' in op) {
    const job = jobName(context.runId, step, position.attempt, position.op)
    await runRequestOp(step, op, { ...position, job }, context)
  } else return runEffect(step, op, position, context)
  return undefined
}

async function sleepUnlessStopped(step: Step, seconds: number, context: StepContext): Promise<void> {
  const { runtime, stop, unlessBroken, cache } = context
  if (!stop.aborted) await unlessBroken(waitUnlessStopped(runtime.clock.sleep(seconds * 1000, stop), stop))
  if (stop.aborted) throw new StepFailed(createStopFailure(step))
  cache.invalidate(step.host)
}

async function askOperator(
  step: Step,
  op: Extract<Op, { ask: string }>,
  position: OpPosition,
  context: StepContext,
): Promise<void> {
  const { runtime, record, unlessBroken, stop } = context
  const stopped = { why: 'interrupted', host: step.host } as const
  const earlier = isPlaybookAction(step) ? context.findAnswer(step.id) : undefined
  if (earlier?.answer === 'skip') throw new StepSkipped()
  if (earlier?.op === position.op && earlier.answer !== false) return
  const question = await wordQuestion(step, op, context)
  if (stop.aborted) throw new StepFailed(createStopFailure(step, 'stopped before the question was asked'))
  const reply = await unlessBroken(
    runtime.takeGivenAnswer?.(step.id, question, op.answer) ?? runtime.ask(question, op.answer),
  ).catch((error: unknown) => {
    if (!(error instanceof Error)) throw error
    const help = stop.aborted
      ? STOP_HELP
      : 'resume the run in a terminal, or with --answer yes or --answer no'
    throw new StepFailed({ ...stopped, detail: error.message, help, unanswered: question })
  })
  record({ kind: 'answered', step: step.id, op: position.op, by: reply.by, answer: reply.answer })
  // While the prompt was open, the operator may have changed the host by hand, so discard the cached query results.
  if (isPlaybookAction(step)) context.cache.invalidate(step.host)
  if (reply.answer === 'skip') throw new StepSkipped()
  if (reply.answer !== false) return
  const help = 'to answer the question again, resume the run'
  throw new StepFailed({ ...stopped, detail: `${reply.by} said no to: ${question}`, help, declined: true })
}

async function wordQuestion(
  step: Step,
  op: Extract<Op, { ask: string }>,
  context: StepContext,
): Promise<string> {
  const { runtime } = context
  const fill = async (value: Value): Promise<string> => {
    const text = runtime.redact.text(await bindValue(value, runtime, createHostQueryReader(context)))
    return escapeForDisplay(text)
  }
  const { ask, shows, showsByHost, leavesOutIf = [] } = op
  const facts = await readChecksIntoCache(leavesOutIf, context)
  const leftOut = leavesOutIf.filter(check => checkHolds(check, facts)).map(({ host }) => host)
  const wordFor = async (host: HostName): Promise<string> => {
    const value = showsByHost?.[host]
    if (value !== undefined) return fill(value).catch(() => '(could not be read)')
    return shows === undefined ? ask : fill(shows)
  }
  const hosts = [step.host, ...Object.keys(showsByHost ?? {})].filter(host => !leftOut.includes(host))
  const texts = await Promise.all(hosts.map(wordFor))
  if (leftOut.length === 0 && new Set(texts).size === 1) return texts[0] ?? ask
  return hosts.map((host, i) => `${host}: ${texts[i]}`).join('\n')
}

async function runEffect(
  step: Step,
  op: Extract<Op, { exec: Command } | { write: string }>,
  position: OpPosition,
  context: StepContext,
): Promise<InDoubtFailure | undefined> {
  const { record, runtime, cache } = context
  const host = op.on ?? step.host
  const shown = showOp(op)
  const session = await context.unlessBroken(context.sessions.to(host))
  const send =
    'exec' in op
      ? await prepareRemoteCommandJob(step, op, position, context)
      : await prepareFileWrite(op, context)
  const { repeat = 0 } = position
  if (!position.isHandedOver)
    record({ kind: 'op-started', step: step.id, op: position.op, host, shown, ...(repeat > 0 && { repeat }) })
  const output: string[] = []
  let fatal: string | undefined
  let listening = true
  const onLine = (stream: 'out' | 'err', text: string): void => {
    if (!listening) return
    const lines = maskAndSplitLine(text, runtime.redact)
    output.push(...lines)
    output.splice(0, output.length - LAST_LINES)
    if (send.fails?.test(text)) fatal ??= lines[0]
    try {
      for (const line of lines) record({ kind: 'output', step: step.id, host, stream, line })
    } catch {
      // Ignore a failed journal write here. The run is already aborting, and throwing would crash the SSH reader.
      listening = false
    }
  }
  cache.invalidate(host)
  let exit: Exit
  try {
    exit = await context.unlessBroken(send.sendTo(session, onLine))
    if ('write' in op && exit.code !== 0) output.push(...exit.stderr.split('\n').filter(line => line !== ''))
  } catch (error) {
    // We tried to reattach to an interrupted command, but the host has lost this run's lock. It may also have lost the command's
    // result, so treat the outcome as unknown.
    if (!(error instanceof Fenced && position.wasInterrupted)) throw error
    exit = {
      code: undefined,
      stdout: '',
      stderr: `${host} has neither a record of the command nor the lock of this run`,
    }
  } finally {
    listening = false
    cache.invalidate(host)
  }
  const location = { host, op: position.op, shown }
  if (exit.code === undefined || (position.wasInterrupted && exit.timedOut)) {
    const lastError = exit.stderr.trimEnd().split('\n').at(-1) ?? ''
    // The command may still be running (`atWork`). Fail the step, because a retry would run at the same time as that command.
    if (exit.atWork) throw new StepFailed({ why: 'in-doubt', ...location, detail: lastError })
    const doubt: InDoubtFailure = {
      why: 'in-doubt',
      ...location,
      detail: lastError === '' ? "the command's outcome is unknown" : lastError,
      ...(exit.aborted && { aborted: true }),
      ...(exit.gone && { gone: exit.gone }),
    }
    // Do not retry a command that the operator has just aborted. An abort from before this resume does not prevent a retry.
    if (exit.aborted && !(position.wasInterrupted && exit.atOnce)) throw new StepFailed(doubt)
    return doubt
  }
  if (exit.timedOut && 'exec' in op) {
    throw new StepFailed({ why: 'timeout', ...location, afterSeconds: op.timeoutSeconds, lastLines: output })
  }
  // The command exited with 0 but printed a fatal error, so the step fails.
  // Keep the exit code out of the journal, because a resumed run would take the 0 for a success.
  if (exit.code === 0 && fatal !== undefined) {
    throw new StepFailed({ why: 'fatal-line', ...location, line: fatal, lastLines: output })
  }
  if (exit.code !== 0 && isSentOnce(op))
    throw recordFailedExit(
      step,
      op,
      { why: 'exit', ...location, code: exit.code, lastLines: output },
      context,
    )
  record({ kind: 'op-ended', step: step.id, op: position.op, code: exit.code })
  if ('exec' in op && exit.code === op.outdatedCode && repeat < MAX_REPEATS) {
    await context.unlessBroken(runtime.clock.sleep(REPEAT_DELAY_MS))
    return runEffect(step, op, { ...position, repeat: repeat + 1 }, context)
  }
  if (exit.code !== 0) throw new StepFailed({ why: 'exit', ...location, code: exit.code, lastLines: output })
  return undefined
}

interface PreparedOperation {
  /** An output line that matches this pattern fails the command, regardless of the exit code. */
  readonly fails?: RegExp
  readonly sendTo: (session: Session, onLine: ExecOptions['onLine']) => Promise<Exit>
}

async function prepareRemoteCommandJob(
  step: Step,
  op: Extract<Op, { exec: Command }>,
  position: OpPosition,
  context: StepContext,
): Promise<PreparedOperation> {
  const runtime = { ...context.runtime, answer: context.findAnswer(step.id)?.answer }
  const line = await resolveCommandPlaceholders(op.exec, runtime, createHostQueryReader(context))
  const job = jobName(context.runId, step, position.attempt, position.op, position.repeat)
  const timeoutMs = op.timeoutSeconds * 1000
  const renewsTimeout = hasRenewingTimeout(step, op)
  const isSafeToResend = position.mayResend === true && context.continued.has(op.on ?? step.host)
  const onlyAwaitsEarlierJob = position.isHandedOver === true || (position.wasInterrupted && !isSafeToResend)
  return {
    ...(op.failsOn !== undefined && { fails: new RegExp(op.failsOn) }),
    sendTo: (session, onLine) =>
      session.exec(line, {
        job,
        timeoutMs,
        ...(renewsTimeout && { renewsTimeout }),
        onLine,
        ...(onlyAwaitsEarlierJob && { attachOnly: true }),
      }),
  }
}

export function hasRenewingTimeout(step: Step, op: Extract<Op, { exec: Command }>): boolean {
  return op.timeoutSeconds === STALL_SECONDS && !isPlaybookAction(step)
}

/** Returns the name of the background job that runs a command. A resume reuses the name, and a retry gets a new one. */
export function jobName(runId: string, step: Step, attempt: number, op: number, repeat = 0): string {
  return `${runId}.${step.id}.${attempt}.${op}${repeat > 0 ? `-${repeat}` : ''}`
}

/** File writes are atomic, so a write with an unknown result is simply repeated. */
async function prepareFileWrite(
  op: Extract<Op, { write: string }>,
  context: StepContext,
): Promise<PreparedOperation> {
  const content = Buffer.from(await bindValue(op.content, context.runtime, createHostQueryReader(context)))
  return { sendTo: session => session.write(op.write, content, formatModeForHost(op)) }
}
