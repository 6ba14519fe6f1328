import { type Fence, Fenced, FENCED_CODE } from '../agent/lease.ts'
import type { HostLink } from './link.ts'
import type { FileChunk, Session } from '../session.ts'
import { requestResponse } from './request.ts'
import { BLOCK_BYTES, type AgentCall, fenceCalls } from './calls.ts'
import type { Exit } from '../../plan/fact.ts'

/** Returns the session methods that transfer large files in chunks, so a lost connection repeats only one chunk. */
export function createChunkTransfer(link: HostLink, host: string): Required<Pick<Session, 'read' | 'take'>> {
  return {
    read: (path, from, blocks) => readFileChunk(link, path, from, blocks),
    take: (path, from, bytes, mode, fence) => writeFileChunk(link, { path, from, bytes, mode }, fence, host),
  }
}

async function readFileChunk(
  link: HostLink,
  path: string,
  from: number,
  blocks: number,
): Promise<FileChunk | undefined> {
  return link.use(async shell => {
    const timeoutMs = 60_000 + (blocks * BLOCK_BYTES) / 100
    const { out, status } = await requestResponse(
      shell,
      [{ call: 'read', id: 0, path, from, blocks }],
      0,
      timeoutMs,
    )
    const [code = '1', size = '0'] = status
    return code === '0' ? { bytes: out, size: Number(size) } : undefined
  })
}

async function writeFileChunk(
  link: HostLink,
  piece: Omit<Extract<AgentCall, { call: 'take' }>, 'call' | 'id'>,
  fence: Fence | undefined,
  host: string,
): Promise<Exit> {
  return link.use(async shell => {
    const calls: AgentCall[] = [...fenceCalls(fence), { call: 'take', id: 1, ...piece }]
    const { err, status } = await requestResponse(shell, calls, 1, 60_000 + piece.bytes.length / 100)
    const code = Number(status[0] ?? 1)
    if (code === FENCED_CODE) throw new Fenced(host)
    return { code, stdout: '', stderr: err }
  })
}
