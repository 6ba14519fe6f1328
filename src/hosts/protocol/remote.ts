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
import type { Session } from '../session.ts'
import { createChunkTransfer } from './bigFiles.ts'
import { type AgentCall, DATA_BYTES, fenceCalls } from './calls.ts'
import { createOutputBuffer } from './collect.ts'
import type { HostLink } from './link.ts'
import { holdAnswerOpen, runProbes } from './probes.ts'
import { requestResponse, RESPONSE_GRACE_MS } from './request.ts'
import { runJob } from './runJob.ts'
import { sendBatch } from './sendBatch.ts'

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
    hold: (line, timeoutMs) => holdAnswerOpen(link, line, timeoutMs),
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

/**
 * Sends an operation on the host's lock.
 * Resending after a lost connection is safe, because a host grants each lock number only once.
 */
async function sendLeaseAction(link: HostLink, action: LeaseAction): Promise<LeaseStatus> {
  const { out, err, code, again } = await sendBriefCall(link, { call: 'lease', id: 0, act: action })
  const status = parseLease(out.toString('utf8'), code === 0 ? undefined : err.trim())
  return again ? { ...status, again } : status
}

async function sendRunStoreAction(link: HostLink, action: RunStoreAction): Promise<Uint8Array | undefined> {
  const { out, code } = await sendBriefCall(link, { call: 'keep', id: 0, act: action })
  return code === 0 ? out : undefined
}
