/** Sends the request of an `http` step from the controller, and decides whether a failed request may be sent again. */
import { randomUUID } from 'node:crypto'
import { Unreachable } from '../hosts/session.ts'
import { CAUSE_PREFIX } from '../plan/failureCause.ts'
import {
  beginsWithSecret,
  type HttpRequest,
  isExpectedStatus,
  MAX_SHOWN_CHARS,
  mayHaveTakenEffect,
  REQUEST_EXITS,
  type RequestOp,
  splitUrl,
} from '../plan/httpRequest.ts'
import { showOp } from '../plan/show.ts'
import type { Command, HostName, Op, Step } from '../plan/step.ts'
import { bindValue, bindWord, resolveCommandPlaceholders } from './bind.ts'
import type { Failure } from './event.ts'
import { LAST_LINES, maskAndSplitLine } from './outputLines.ts'
import type { OpenRequest, RequestResult } from './request.ts'
import { createHostQueryReader, type StepContext, StepFailed } from './stepContext.ts'

type ExitFailure = Extract<Failure, { why: 'exit' }>

const JOB_TIMEOUT_MS = 30_000

/**
 * Records that an HTTP request has failed, and returns the error to throw. A request that is unsafe to repeat, such as a POST,
 * may have taken effect despite the failure. Its outcome is then reported as unknown, so that the step's `retries` do not resend
 * it and a resumed run asks the operator what to do.
 */
export function recordFailedExit(
  step: Step,
  op: Op,
  failure: ExitFailure,
  { record }: StepContext,
): StepFailed {
  const { host, op: index, shown, code, lastLines } = failure
  const cause = lastLines.findLast(line => line.startsWith(CAUSE_PREFIX))
  const answer = lastLines.filter(line => line !== cause).join(' ')
  const reason = cause?.slice(CAUSE_PREFIX.length) ?? `the request ended with exit code ${code}`
  const detail = answer === '' ? reason : `${reason}: ${answer}`
  if (mayHaveTakenEffect(op, code))
    return new StepFailed({ why: 'in-doubt', host, op: index, shown, detail, hasEnded: true })
  record({ kind: 'op-ended', step: step.id, op: index, code })
  return new StepFailed(failure)
}

/** @throws StepFailed */
export async function runRequestOp(
  step: Step,
  op: RequestOp,
  {
    op: index,
    wasInterrupted,
    job,
  }: { readonly op: number; readonly wasInterrupted: boolean; readonly job: string },
  context: StepContext,
): Promise<void> {
  const { runtime, record } = context
  const host = op.on ?? step.host
  const location = { host, op: index, shown: showOp(op) }
  const detail = 'an interrupted run may already have sent the request, so check on the target server'
  const mayHaveBeenSent = new StepFailed({ why: 'in-doubt', ...location, detail, hasEnded: true })
  if (op.isSentOnce && wasInterrupted) throw mayHaveBeenSent
  if (runtime.sendRequest === undefined)
    throw new Error('an HTTP request cannot be sent in a read-only session')
  const request = await resolveRequest(op, context)
  record({ kind: 'op-started', step: step.id, ...location })
  if (op.isSentOnce && (await hasEarlierRunClaimed(host, job, context))) throw mayHaveBeenSent
  const result = await context.unlessBroken(runtime.sendRequest(request))
  // The request may have made the server change this host, so the host's cached query results may be outdated.
  context.cache.invalidate(host)

  const mask = (text: string): string => runtime.redact.text(hideSecretUrl(text, op.request, request.url))
  let { code, lines } = judgeResult(op.request, result, mask)
  if (code === 0 && op.register && 'body' in result) {
    const stored = await runJob(host, { ...op.register, stdin: result.body }, `${job}-1`, context)
    if (stored.code !== 0) {
      code = REQUEST_EXITS.unknown
      lines = [...stored.err, `${CAUSE_PREFIX}the request succeeded, but its answer could not be registered`]
    }
  }
  const shownLines = lines.flatMap(line => maskAndSplitLine(line, runtime.redact))
  for (const line of shownLines) record({ kind: 'output', step: step.id, host, stream: 'err', line })
  const lastLines = shownLines.slice(-LAST_LINES)
  if (code !== 0) throw recordFailedExit(step, op, { why: 'exit', ...location, code, lastLines }, context)
  record({ kind: 'op-ended', step: step.id, op: index, code })
}

async function resolveRequest(
  { request, timeoutSeconds }: RequestOp,
  context: StepContext,
): Promise<OpenRequest> {
  const { runtime } = context
  const readFact = createHostQueryReader(context)
  const { method, statuses, body } = request
  const headers: { [name: string]: string } = {}
  for (const [name, value] of Object.entries(request.headers))
    headers[name] = await bindValue(value, runtime, readFact)
  const urlParts = await Promise.all(splitUrl(request.url).map(part => bindWord(part, runtime, readFact)))
  const text = body !== undefined && { body: await bindValue(body, runtime, readFact) }
  return { method, url: urlParts.join(''), headers, ...text, statuses, timeoutSeconds }
}

/**
 * True if an earlier run may already have sent this HTTP request. We cannot rely on the journal, because a copy of the journal
 * may lack the last few seconds. So before sending, we have the host run a job that prints a random id. A host never runs the
 * same job twice, so getting a different id back means that an earlier run got this far.
 */
async function hasEarlierRunClaimed(host: HostName, job: string, context: StepContext): Promise<boolean> {
  const stamp = randomUUID()
  try {
    const { code, out } = await runJob(host, { argv: ['echo', stamp] }, job, context)
    return code === 0 && !out.includes(stamp)
  } catch (error) {
    // Send the request even if the host is unreachable, because its purpose may be to report that the host is lost.
    if (error instanceof Unreachable) return false
    throw error
  }
}

async function runJob(host: HostName, command: Command, job: string, context: StepContext) {
  const line = await resolveCommandPlaceholders(command, context.runtime, createHostQueryReader(context))
  const session = await context.unlessBroken(context.sessions.to(host))
  const lines = { out: [] as string[], err: [] as string[] }
  const onLine = (stream: 'out' | 'err', text: string): void => void lines[stream].push(text)
  const { code } = await context.unlessBroken(session.exec(line, { job, timeoutMs: JOB_TIMEOUT_MS, onLine }))
  context.cache.invalidate(host)
  return { code, ...lines }
}

/**
 * An `http` step can send its request from the controller, or through a script on the host. Converts the controller's result to
 * the exit code and output that the script would produce, so that both cases are handled alike.
 */
function judgeResult(request: HttpRequest, result: RequestResult, mask: (text: string) => string) {
  const fail = (code: number, cause: string, answer: readonly string[] = []) => ({
    code,
    lines: [...answer, CAUSE_PREFIX + cause],
  })
  if ('problem' in result)
    return result.wasSent
      ? fail(REQUEST_EXITS.unknown, `no complete answer came: ${mask(result.problem)}`)
      : fail(REQUEST_EXITS.notSent, `the request was not sent: ${mask(result.problem)}`)
  const { status, body, isSimulated } = result
  if (isExpectedStatus(request, status))
    return { code: 0, lines: [isSimulated ? 'simulated, so no request was sent' : `status ${status}`] }
  const answer = request.hidesAnswer
    ? []
    : mask(body).slice(0, MAX_SHOWN_CHARS).split(/\r?\n/).filter(Boolean)
  const problem = `the server answered with status ${status}, and ${request.statuses.join(' ') || '2xx'} is expected`
  const isRedirect = Math.floor(status / 100) === 3
  return fail(REQUEST_EXITS.unknown, isRedirect ? `${problem}; no redirect is followed` : problem, answer)
}

/**
 * Hides the parts of a secret URL in `text`.
 * Normal masking finds only the whole URL, but error messages and responses often contain just the host name or the path.
 */
function hideSecretUrl(text: string, request: HttpRequest, url: string): string {
  const parsed = beginsWithSecret(request.url) ? URL.parse(url) : null
  if (parsed === null) return text
  const parts = [url, parsed.pathname.slice(1), parsed.search.slice(1), parsed.hostname]
  return parts.filter(Boolean).reduce((rest, part) => rest.replaceAll(part, '(hidden)'), text)
}
