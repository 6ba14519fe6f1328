import type { Exit } from '../../plan/exit.ts'
import { type Fence, Fenced, FENCED_CODE, parseLease } from '../agent/lease.ts'
import type { Session } from '../session.ts'
import { attachToCommand } from './attach.ts'
import { type AgentCall, BLOCK_BYTES, DATA_BYTES, fenceCalls } from './calls.ts'
import { createOutputBuffer } from './collect.ts'
import type { HostLink } from './link.ts'
import { runLongPollIfEnoughShells, runProbes } from './probes.ts'
import { type AnsweredCall, sendAndAwaitResponse, RESPONSE_GRACE_MS } from './request.ts'
import { runJob } from './runJob.ts'
import { recallSequence, sendSequence } from './sendSequence.ts'
import { streamOutput } from './streamOutput.ts'

/** A file transfer times out after one minute, plus one second per 100 kB. */
const transferTimeoutMs = (bytes: number): number => 60_000 + bytes / 100

/** Creates a session that runs commands through a host's pool of remote shells. */
export function createRemoteSession(
  link: HostLink,
  close: () => void | Promise<void>,
  host = 'the host',
): Session {
  const probe: Session['probe'] = (lines, options) => runProbes(link, lines, options)
  return {
    probe,
    hold: (line, timeoutMs) => runLongPollIfEnoughShells(link, line, timeoutMs),
    exec: (line, options) => runJob({ link, host, probe }, line, options),
    write: (path, content, mode, fence) => writeRemoteFile(link, path, content, mode, fence, host),
    sequence: sequence => sendSequence(link, sequence, host),
    recall: name => link.use(shell => recallSequence(shell, name), true),
    // A lock request is safe to resend after a lost connection, because the host never grants the same request twice.
    async lease(action) {
      const call = { call: 'lease', id: 0, act: action } as const
      const { out, err, code, wasResent, isInMemory } = await sendCallOnSharedShell(link, call)
      const status = parseLease(out.toString('utf8'), code === 0 ? undefined : err.trim())
      return { ...status, ...(wasResent && { again: true }), ...(isInMemory && { isInMemory }) }
    },
    async runStore(action) {
      const { out, code } = await sendCallOnSharedShell(link, { call: 'keep', id: 0, act: action })
      return code === 0 ? out : undefined
    },
    audit: async lines =>
      (await sendCallOnSharedShell(link, { call: 'audit', id: 0, lines })).out.toString('utf8'),
    read: (path, from, blocks) =>
      link.use(async shell => {
        const call = { call: 'read', id: 0, path, from, blocks } as const
        const timeoutMs = transferTimeoutMs(blocks * BLOCK_BYTES)
        const { out, status } = await sendAndAwaitResponse(shell, call, timeoutMs)
        const [code = '1', size = '0'] = status
        return code === '0' ? { bytes: out, size: Number(size) } : undefined
      }),
    stream: (...call) => streamOutput(link, ...call),
    attach: (argv, streams) => attachToCommand(link, argv, streams),
    take: (path, from, bytes, mode, fence) =>
      link.use(async shell => {
        const call = { call: 'take', id: 1, path, from, bytes, mode } as const
        const timeoutMs = transferTimeoutMs(bytes.length)
        const { err, status } = await sendAndAwaitResponse(shell, call, timeoutMs, fence)
        const code = Number(status[0] ?? 1)
        if (code === FENCED_CODE) throw new Fenced(host)
        return { code, stdout: '', stderr: err }
      }),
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
  if (!/^((keep|narrow):)?[0-7]{3,4}$/.test(mode))
    throw new RangeError(`a file mode must be a string of three or four octal digits: ${mode}`)
  const calls: AgentCall[] = [...fenceCalls(fence), { call: 'open', id: 0, path, mode }]
  for (let offset = 0; offset < content.length; offset += DATA_BYTES)
    calls.push({ call: 'data', bytes: content.subarray(offset, offset + DATA_BYTES) })
  calls.push({ call: 'close', id: 1, size: content.length })
  return link.use(async shell => {
    const err = createOutputBuffer()
    const ends = new Map<number, readonly string[]>()
    const limitMs = transferTimeoutMs(content.length)
    const outcome = await shell.ask(calls, [0, 1], (_id, _stream, bytes) => err.add(bytes), limitMs, ends)
    if (outcome === 'late') {
      const stderr = `${path} was not written within ${Math.round(limitMs / 1000)} s`
      return { code: undefined, stdout: '', stderr }
    }
    const code = Number(ends.get(1)?.[0] ?? 1)
    if (code === FENCED_CODE) throw new Fenced(host)
    return { code, stdout: '', stderr: err.text() }
  })
}

/** Sends a quick remote call, on a shell that other calls may be using too. */
async function sendCallOnSharedShell(link: HostLink, call: AnsweredCall) {
  const canShareShell = true
  let sendCount = 0
  return link.use(async shell => {
    sendCount += 1
    const { out, err, status } = await sendAndAwaitResponse(shell, call, RESPONSE_GRACE_MS)
    const [code = 1, place] = status
    return { out, err, code: Number(code), wasResent: sendCount > 1, isInMemory: place === 'memory' }
  }, canShareShell)
}
