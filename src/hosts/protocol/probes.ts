import type { Exit } from '../../plan/exit.ts'
import { parseLease } from '../agent/lease.ts'
import type { CommandLine } from '../commandLine.ts'
import { type ProbeOptions, TIMED_OUT } from '../session.ts'
import type { AgentCall } from './calls.ts'
import { appendNote, createOutputBuffer, MAX_OUTPUT_BYTES } from './collect.ts'
import {
  type CombinedCurlRequest,
  combineHttpQueries,
  splitCurlOutputIntoQueryResults,
} from './httpAnswers.ts'
import type { HostLink } from './link.ts'
import { MAX_PATHS_PER_CALL, splitPathResults, parseAsMergeableStatQuery } from './pathAnswers.ts'
import { MAX_SHELLS } from './pool.ts'
import { ceilToSeconds, sendAndAwaitResponse, RESPONSE_GRACE_MS } from './request.ts'
import { ShellLost } from './shell.ts'

type ProbeCall = Extract<AgentCall, { readonly call: 'probe' | 'joint' | 'fallback' | 'paths' }>

/** Remote calls that run in order on one shell and together answer one or more read-only queries. */
interface CallGroup {
  readonly lines: readonly CommandLine[]
  readonly calls: readonly ProbeCall[]
  /** Splits the calls' output into one result per query. Undefined marks a query that must be rerun on its own. */
  readonly split: (exits: readonly Exit[]) => readonly (Exit | undefined)[]
}

/** Output limit of a curl call that combines many queries. It is higher than the usual limit, which is meant for one query. */
const MAX_JOINT_BYTES = 16 * MAX_OUTPUT_BYTES
const KILLED_CODE = 137
const UNANSWERED: Exit = { code: undefined, stdout: '', stderr: '' }

/**
 * Runs read-only commands in one round trip.
 * Queries about paths are combined into one command, and so are HTTP requests to one server.
 * If a combined command gives no clear result for a query, that query is run separately in a second round trip.
 */
export async function runProbes(
  link: HostLink,
  lines: readonly CommandLine[],
  options: ProbeOptions,
): Promise<readonly Exit[]> {
  const { timeoutMs } = options
  const joints = combineHttpQueries(lines).map(request =>
    buildCombinedCurlCallWithFallbacks(request, timeoutMs),
  )
  const paths = groupPathQueries(lines, timeoutMs)
  const jointOf = new Map(joints.flatMap(group => group.lines.map(line => [line, group] as const)))
  const pathLines = new Set(paths.flatMap(group => group.lines))
  // Keep the queries in their original order, so that a hanging HTTP request cannot delay earlier queries.
  const ordered = lines.flatMap(line =>
    pathLines.has(line) ? [] : (jointOf.get(line) ?? groupAlone(line, timeoutMs)),
  )
  const results = await spreadOverShells(link, [...new Set(ordered), ...paths], options)
  const unanswered = lines
    .filter(line => results.get(line) === undefined)
    .map(line => groupAlone(line, timeoutMs))
  const repeated = await spreadOverShells(link, unanswered, { timeoutMs })
  return lines.map(line => results.get(line) ?? repeated.get(line) ?? UNANSWERED)
}

/**
 * Runs a command that blocks until an event occurs on the host (a long poll).
 * Returns 'failed' if the SSH server allows too few sessions to spare one for waiting.
 */
export async function runLongPollIfEnoughShells(
  link: HostLink,
  line: CommandLine,
  timeoutMs: number,
): Promise<'ended' | 'expired' | 'failed'> {
  return link.use(async (shell, pool) => {
    const serverAllowsTooFewShellsToBlockOne = pool.limit() < MAX_SHELLS
    if (serverAllowsTooFewShellsToBlockOne) return 'failed'
    const call = buildTimeLimitedCall(line, ceilToSeconds(timeoutMs))
    const [exitCode] = (await sendAndAwaitResponse(shell, call, timeoutMs + RESPONSE_GRACE_MS)).status
    if (exitCode === '0') return 'ended'
    return exitCode === String(TIMED_OUT) ? 'expired' : 'failed'
  })
}

function buildTimeLimitedCall(line: CommandLine, seconds: number): ProbeCall {
  return { call: 'joint', id: 0, seconds, line }
}

function buildCall(call: 'probe' | 'fallback', line: CommandLine, timeoutMs: number): ProbeCall {
  return { call, id: 0, seconds: line.quick ? 0 : ceilToSeconds(timeoutMs), line }
}

function groupAlone(line: CommandLine, timeoutMs: number): CallGroup {
  return { lines: [line], calls: [buildCall('probe', line, timeoutMs)], split: exits => exits }
}

function buildCombinedCurlCallWithFallbacks(request: CombinedCurlRequest, timeoutMs: number): CallGroup {
  return {
    lines: request.members,
    calls: [
      buildTimeLimitedCall(request.line, request.seconds),
      ...request.members.map(line => buildCall('fallback', line, timeoutMs)),
    ],
    split: ([combinedExit, ...fallbackExits]) =>
      combinedExit?.code === 0 ? splitCurlOutputIntoQueryResults(request, combinedExit) : fallbackExits,
  }
}

function groupPathQueries(lines: readonly CommandLine[], timeoutMs: number): readonly CallGroup[] {
  const queries = lines
    .flatMap(line => {
      const query = parseAsMergeableStatQuery(line)
      return query === undefined ? [] : [{ ...query, line }]
    })
    // List the paths that need a checksum first, because the host computes checksums only for the first N paths.
    .sort((query, other) => Number(other.asks === 'file') - Number(query.asks === 'file'))
  if (queries.length < 2) return []
  return Array.from({ length: Math.ceil(queries.length / MAX_PATHS_PER_CALL) }, (_, i) => {
    const share = queries.slice(i * MAX_PATHS_PER_CALL, (i + 1) * MAX_PATHS_PER_CALL)
    const files = share.filter(({ asks }) => asks === 'file').length
    const paths = share.map(({ path }) => path)
    return {
      lines: share.map(({ line }) => line),
      calls: [{ call: 'paths', id: 0, seconds: ceilToSeconds(timeoutMs), files, paths }],
      split: ([exit = UNANSWERED]) =>
        exit.code === undefined ? share.map(() => exit) : splitPathResults(share, exit),
    }
  })
}

/**
 * Runs queries in parallel on the host's idle shells.
 * If the caller also wants the state of the host's lock, uses a single shell, so that the lock is read before any query.
 */
async function spreadOverShells(
  link: HostLink,
  groups: readonly CallGroup[],
  options: ProbeOptions,
): Promise<ReadonlyMap<CommandLine, Exit | undefined>> {
  const shells = options.onLease === undefined ? Math.min(link.idle(), Math.ceil(groups.length / 2)) : 1
  const parts = Math.max(1, shells)
  const results = new Map<CommandLine, Exit | undefined>()
  await Promise.all(
    Array.from({ length: parts }, async (_, part) => {
      const share = groups.filter((_, i) => i % parts === part)
      const calls = share.flatMap(group => group.calls).map((call, id) => ({ ...call, id }))
      const exits = await sendProbes(link, calls, options)
      let from = 0
      for (const { lines, calls, split } of share) {
        const groupResults = split(exits.slice(from, (from += calls.length)))
        for (const [i, line] of lines.entries()) results.set(line, groupResults[i])
      }
    }),
  )
  return results
}

/** Sends read-only calls in one message. The id of each call must equal its index. */
async function sendProbes(
  link: HostLink,
  calls: readonly ProbeCall[],
  { timeoutMs, onLease }: ProbeOptions,
): Promise<readonly Exit[]> {
  if (calls.length === 0) return []
  const leaseCalls: readonly AgentCall[] =
    onLease === undefined ? [] : [{ call: 'lease', id: calls.length, act: { verb: 'look' } }]
  // Extend the timeout for each curl call that merges several queries.
  // Without the extension, a slow curl call would leave the other commands too little time.
  const jointMs = calls.reduce((ms, { call, seconds }) => (call === 'joint' ? ms + 1000 * seconds : ms), 0)
  return link.use(async shell => {
    const outputs = calls.map(({ call }) => ({
      out: createOutputBuffer(call === 'joint' ? MAX_JOINT_BYTES : MAX_OUTPUT_BYTES),
      err: createOutputBuffer(),
    }))
    const leaseOutput = createOutputBuffer()
    const ends = new Map<number, readonly string[]>()
    const result = await shell.ask(
      [...leaseCalls, ...calls],
      Array.from({ length: calls.length + leaseCalls.length }, (_, id) => id),
      (id, stream, bytes) => (outputs[id]?.[stream] ?? leaseOutput).add(bytes),
      timeoutMs + jointMs + RESPONSE_GRACE_MS,
      ends,
    )
    // If the shell never started, report a connection failure rather than a command timeout.
    if (result === 'late' && !shell.greeted()) throw new ShellLost(false, 'it did not answer in time')
    if (ends.has(calls.length)) onLease?.(parseLease(leaseOutput.text()))
    return outputs.map(({ out, err }, id) => {
      const code = Number(ends.get(id)?.[0] ?? Number.NaN)
      const stdout = out.text()
      const stderr = err.text()
      if (Number.isInteger(code) && code !== TIMED_OUT && code !== KILLED_CODE)
        return { code, stdout, stderr }
      const reason =
        result === 'late' && !ends.has(id)
          ? 'was not answered in time'
          : `was stopped after ${ceilToSeconds(timeoutMs)} s`
      return { code: undefined, stdout, stderr: appendNote(stderr, `the query ${reason}`) }
    })
  })
}
