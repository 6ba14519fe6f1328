import { type Fence, Fenced } from '../hosts/agent/lease.ts'
import { CHECK_TIMEOUT_SECONDS } from '../hosts/protocol/batch.ts'
import type { BatchCall, BatchEventWord } from '../hosts/protocol/batchCalls.ts'
import type { Session } from '../hosts/session.ts'
import type { Exit } from '../plan/exit.ts'
import { buildPathProbe } from '../plan/pathProbe.ts'
import { classifyCommandResultByGlobs } from '../plan/shellCheck.ts'

export interface BatchShell {
  readonly session: Session
  readonly writeEvent: (...words: readonly [BatchEventWord | 'over', ...string[]]) => void
  readonly writeOutput: (text: string) => void
  /** Runs a command as a named job, or returns the result of the existing job. @throws Fenced */
  readonly run: (call: Extract<BatchCall, { call: 'effect' }>, fence: Fence | undefined) => Promise<Exit>
}

/** Simulates the remote shell script that runs a batch of steps. Each SSH channel needs its own interpreter. */
export function createBatchInterpreter(): (
  call: BatchCall,
  fence: Fence | undefined,
  shell: BatchShell,
) => Promise<void> {
  let state: 'halt' | 'skip' | 'look' | 'act' = 'halt'
  let needsEffects = false
  let hasBegun = false

  return async (call, fence, { session, writeEvent, writeOutput, run }) => {
    const halt: typeof writeEvent = (...words) => {
      state = 'halt'
      writeEvent(...words)
    }
    switch (call.call) {
      case 'batch':
        state = 'skip'
        return
      case 'step':
        if (state === 'act') writeEvent('done')
        if (state !== 'halt') state = 'look'
        needsEffects = false
        hasBegun = false
        return
      case 'there':
      case 'see':
      case 'glance': {
        const { role } = call
        if (state !== (role === 'after' ? 'act' : 'look')) return
        const asks = call.call === 'see' ? call.asks : 'there'
        const line = call.call === 'glance' ? call.line : { argv: buildPathProbe(asks, call.path), env: {} }
        const check = call.call === 'there' ? PATH_EXISTS_CHECK : call
        const [exit] = await session.probe([line], { timeoutMs: CHECK_TIMEOUT_SECONDS * 1000 })
        if (exit === undefined) throw new Error('no answer')
        const verdict = classifyCommandResultByGlobs(check, exit)
        if (verdict === 'holds') {
          if (role === 'needs') return
          writeEvent('seen', String(exit.code))
          writeOutput(withNewline(exit.stdout.replace(/\n+$/, '')))
          const [note = ''] = exit.stderr.split('\n')
          if (note !== '') writeEvent('noted')
          writeOutput(withNewline(note))
        } else if (role === 'goal' && verdict === 'lacks') needsEffects = true
        else halt('halt', role === 'after' ? 'goal' : 'look')
        return
      }
      case 'act':
        if (state !== 'look') return
        state = needsEffects || call.always === true ? 'act' : 'skip'
        if (state === 'skip') writeEvent('already')
        return
      case 'effect':
      case 'put': {
        if (state !== 'act') return
        const exit = await catchLostLock(async () => {
          if (!hasBegun && fence !== undefined && !(await isLeaseCurrent(session, fence))) return 'lock lost'
          if (!hasBegun) writeEvent('begun')
          hasBegun = true
          return call.call === 'effect'
            ? run(call, fence)
            : session.write(call.path, call.bytes, call.mode, fence)
        })
        if (exit === 'lock lost') {
          halt('fenced')
          return
        }
        if (exit.code !== 0 || exit.timedOut) state = 'halt'
        if (exit.stdout !== '') writeEvent('out')
        writeOutput(exit.stdout)
        if (exit.stderr !== '') writeEvent('err')
        writeOutput(exit.stderr)
        if (exit.code === undefined) writeEvent('ended', 'gone')
        else writeEvent('ended', exit.timedOut ? 'late' : 'rc', String(exit.code))
        return
      }
      case 'over':
        if (state === 'act') writeEvent('done')
        halt('over')
    }
  }
}

const PATH_EXISTS_CHECK = { holds: '0|there|*', known: ['[!0]||*No such file or directory*', ''] } as const

async function isLeaseCurrent(session: Session, { epoch, nonce }: Fence): Promise<boolean> {
  const lease = await session.lease?.({ verb: 'look' })
  return lease?.epoch === epoch && lease.nonce === nonce && lease.ended === undefined
}

async function catchLostLock(action: () => Promise<Exit | 'lock lost'>): Promise<Exit | 'lock lost'> {
  try {
    return await action()
  } catch (error) {
    if (error instanceof Fenced) return 'lock lost'
    throw error
  }
}

function withNewline(text: string): string {
  return text === '' ? '' : `${text}\n`
}
