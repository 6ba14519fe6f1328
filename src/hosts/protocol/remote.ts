import type { Exit } from '../../plan/fact.ts'
import {
  type Fence,
  Fenced,
  FENCED_CODE,
  type RunStoreAction,
  type LeaseAction,
  type LeaseStatus,
  parseLease,
} from '../agent/lease.ts'
import type { CommandLine, ProbeOptions, Session } from '../session.ts'
import { createChunkTransfer } from './bigFiles.ts'
import { type AgentCall, DATA_BYTES, fenceCalls } from './calls.ts'
import { createOutputBuffer } from './collect.ts'
import type { HostLink } from './link.ts'
import { MAX_PATHS_PER_CALL, splitPathResults, type PathQuery, toCombinablePathQuery } from './pathAnswers.ts'
import { appendNote, ceilToSeconds, requestResponse, RESPONSE_GRACE_MS } from './request.ts'
import { runJob } from './runJob.ts'
import { sendBatch } from './sendBatch.ts'
import { ShellLost } from './shell.ts'

/**
 * Creates a session on top of a connection's shells. Jobs are polled in intervals, so a long job never blocks a shell.
 * A probe that times out has `code: undefined`.
 */
export function createRemoteSession(
  link: HostLink,
  close: () => void | Promise<void>,
  host = 'the host',
): Session {
  return {
    probe: (lines, options) => runProbes(link, lines, options),
    exec: (line, options) =>
      runJob({ link, host, probe: (lines, limits) => runProbes(link, lines, limits) }, line, options),
    write: (path, content, mode, fence) => writeRemoteFile(link, path, content, mode, fence, host),
    batch: batch => sendBatch(link, batch, host),
    lease: action => sendLeaseAction(link, action),
    keep: action => sendRunStoreAction(link, action),
    audit: async lines => {
      const { out } = await sendBriefCall(link, { call: 'audit', id: 0, lines })
      return out.toString('utf8')
    },
    ...createChunkTransfer(link, host),
    hostKey: async () => (await link.connection()).hostKey,
    close: async () => close(),
  }
}

/** Runs the probes, combining path queries into one command to save processes on the host. */
async function runProbes(
  link: HostLink,
  lines: readonly CommandLine[],
  { timeoutMs, onLease }: ProbeOptions,
): Promise<readonly Exit[]> {
  const queries = lines.map(toCombinablePathQuery)
  // The `paths` call expects the paths that need a checksum first.
  const paths = queries
    .filter(query => query !== undefined)
    .sort((query, other) => Number(other.asks === 'file') - Number(query.asks === 'file'))
  if (paths.length < 2)
    return spreadProbesOverShells(link, lines.map(probeCallBuilder(timeoutMs)), timeoutMs, onLease)
  const others = lines.filter((_, i) => queries[i] === undefined).map(probeCallBuilder(timeoutMs))
  const groups = Array.from({ length: Math.ceil(paths.length / MAX_PATHS_PER_CALL) }, (_, i) =>
    paths.slice(i * MAX_PATHS_PER_CALL, (i + 1) * MAX_PATHS_PER_CALL),
  )
  const calls = groups.map((group, i): ProbeCall => ({
    call: 'paths',
    id: others.length + i,
    seconds: ceilToSeconds(timeoutMs),
    files: group.filter(({ asks }) => asks === 'file').length,
    paths: group.map(({ path }) => path),
  }))
  const exits = await spreadProbesOverShells(link, [...others, ...calls], timeoutMs, onLease)
  const answers = new Map<PathQuery, Exit | undefined>()
  for (const [i, group] of groups.entries()) {
    const exit = exits[others.length + i]
    const results = exit?.code === undefined ? group.map(() => exit) : splitPathResults(group, exit)
    for (const [at, query] of group.entries()) answers.set(query, results[at])
  }
  const open = lines.filter((_, i) => queries[i] !== undefined && answers.get(queries[i]) === undefined)
  const later =
    open.length === 0
      ? []
      : await spreadProbesOverShells(link, open.map(probeCallBuilder(timeoutMs)), timeoutMs)
  let [nextOther, nextLater] = [0, 0]
  return queries.map(query => {
    const exit = query === undefined ? exits[nextOther++] : (answers.get(query) ?? later[nextLater++])
    return exit ?? { code: undefined, stdout: '', stderr: '' }
  })
}

type ProbeCall = Extract<AgentCall, { readonly call: 'probe' | 'paths' }>

function probeCallBuilder(timeoutMs: number): (line: CommandLine, id: number) => ProbeCall {
  return (line, id) => ({ call: 'probe', id, seconds: line.quick ? 0 : ceilToSeconds(timeoutMs), line })
}

/** Distributes probes over the idle shells. With `onLease`, uses one shell, because the lease must be read first. */
async function spreadProbesOverShells(
  link: HostLink,
  calls: readonly ProbeCall[],
  timeoutMs: number,
  onLease?: ProbeOptions['onLease'],
): Promise<readonly Exit[]> {
  const parts = onLease === undefined ? Math.min(link.idle(), Math.ceil(calls.length / 2)) : 1
  if (parts < 2) return sendProbes(link, calls, timeoutMs, onLease)
  const answers = await Promise.all(
    Array.from({ length: parts }, async (_, part) => {
      const share = calls.filter((_, i) => i % parts === part)
      return sendProbes(
        link,
        share.map((call, id) => ({ ...call, id })),
        timeoutMs,
      )
    }),
  )
  return calls.flatMap((_, i) => answers[i % parts]?.[Math.floor(i / parts)] ?? [])
}

/** Sends the probes in one message. The id of each call must equal its index. */
async function sendProbes(
  link: HostLink,
  calls: readonly ProbeCall[],
  timeoutMs: number,
  onLease?: ProbeOptions['onLease'],
): Promise<readonly Exit[]> {
  if (calls.length === 0) return []
  const look: readonly AgentCall[] =
    onLease === undefined ? [] : [{ call: 'lease', id: calls.length, act: { verb: 'look' } }]
  return link.use(async shell => {
    const outputs = calls.map(() => ({ out: createOutputBuffer(), err: createOutputBuffer() }))
    const held = createOutputBuffer()
    const ends = new Map<number, readonly string[]>()
    const result = await shell.ask(
      [...look, ...calls],
      Array.from({ length: calls.length + look.length }, (_, id) => id),
      (id, stream, bytes) => (outputs[id]?.[stream] ?? held).add(bytes),
      timeoutMs + RESPONSE_GRACE_MS,
      ends,
    )
    // A shell that never started is a connection failure, not a probe timeout.
    if (result === 'late' && !shell.greeted()) throw new ShellLost(false, 'it did not answer in time')
    if (ends.has(calls.length)) onLease?.(parseLease(held.text()))
    return outputs.map(({ out, err }, id) => {
      const code = Number(ends.get(id)?.[0] ?? Number.NaN)
      const stdout = out.text()
      const stderr = err.text()
      if (Number.isInteger(code) && code !== 124 && code !== 137) return { code, stdout, stderr }
      const reason =
        result === 'late' && !ends.has(id)
          ? 'was not answered in time'
          : `was stopped after ${String(ceilToSeconds(timeoutMs))} s`
      return { code: undefined, stdout, stderr: appendNote(stderr, `the question ${reason}`) }
    })
  })
}

async function writeRemoteFile(
  link: HostLink,
  path: string,
  content: Uint8Array,
  mode: string,
  fence: Fence | undefined,
  host: string,
): Promise<Exit> {
  if (!path.startsWith('/') || path.endsWith('/'))
    throw new RangeError(`a file to write needs an absolute path: ${path}`)
  if (!/^[0-7]{3,4}$/.test(mode))
    throw new RangeError(`a file's mode is three or four octal digits, as a string: ${mode}`)
  const calls: AgentCall[] = [...fenceCalls(fence), { call: 'open', id: 0, path, mode }]
  for (let at = 0; at < content.length; at += DATA_BYTES)
    calls.push({ call: 'data', bytes: content.subarray(at, at + DATA_BYTES) })
  calls.push({ call: 'close', id: 1, size: content.length })
  return link.use(async shell => {
    const err = createOutputBuffer()
    const ends = new Map<number, readonly string[]>()
    // The timeout assumes a transfer rate of at least 100 kB/s.
    const limitMs = 60_000 + content.length / 100
    const answer = await shell.ask(
      calls,
      [0, 1],
      (_, __, bytes) => {
        err.add(bytes)
      },
      limitMs,
      ends,
    )
    if (answer === 'late')
      return {
        code: undefined,
        stdout: '',
        stderr: `${path} was not written within ${String(Math.round(limitMs / 1000))} s`,
      }
    const code = Number(ends.get(1)?.[0] ?? 1)
    if (code === FENCED_CODE) throw new Fenced(host)
    return { code, stdout: '', stderr: err.text() }
  })
}

/** Sends one call that is answered immediately, so the shell can be shared. */
async function sendBriefCall(
  link: HostLink,
  call: AgentCall,
): Promise<{ readonly out: Buffer; readonly err: string; readonly code: number; readonly again: boolean }> {
  let times = 0
  return link.use(async shell => {
    times += 1
    const { out, err, status } = await requestResponse(shell, [call], 0, RESPONSE_GRACE_MS)
    return { out, err, code: Number(status[0] ?? 1), again: times > 1 }
  }, true)
}

/** Resending after a lost connection is safe, because the host never grants the same epoch twice. */
async function sendLeaseAction(link: HostLink, action: LeaseAction): Promise<LeaseStatus> {
  const { out, err, code, again } = await sendBriefCall(link, { call: 'lease', id: 0, act: action })
  const status = parseLease(out.toString('utf8'), code === 0 ? undefined : err.trim())
  return again ? { ...status, again } : status
}

async function sendRunStoreAction(link: HostLink, action: RunStoreAction): Promise<Uint8Array | undefined> {
  const { out, code } = await sendBriefCall(link, { call: 'keep', id: 0, act: action })
  return code === 0 ? out : undefined
}
