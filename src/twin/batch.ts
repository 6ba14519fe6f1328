import { type Fence, Fenced, FENCED_CODE } from '../hosts/agent/lease.ts'
import { CHECK_TIMEOUT_SECONDS } from '../hosts/protocol/batch.ts'
import type { BatchCall, BatchEventWord } from '../hosts/protocol/batchCalls.ts'
import type { Session } from '../hosts/session.ts'
import { buildPathProbe } from '../plan/pathProbe.ts'
import { judgeAnswer } from '../plan/shellCheck.ts'
import type { Exit } from '../plan/fact.ts'

/** The operations of the simulated shell that a batch uses. */
export interface BatchShell {
  readonly session: Session
  readonly tell: (...words: readonly [BatchEventWord | 'over', ...string[]]) => void
  readonly say: (text: string) => void
  /** Runs a command as a named job, or returns the result of the existing job. @throws Fenced */
  readonly run: (call: Extract<BatchCall, { call: 'effect' }>, fence: Fence | undefined) => Promise<Exit>
}

/** Simulates the shell functions of hosts/agent/batch.sh. Each channel needs its own interpreter. */
export function createBatchInterpreter(): (
  call: BatchCall,
  fence: Fence | undefined,
  stage: BatchShell,
) => Promise<void> {
  let state: 'halt' | 'skip' | 'look' | 'act' = 'halt'
  let needsEffects = false
  let hasBegun = false

  return async (call, fence, { session, tell, say, run }) => {
    switch (call.call) {
      case 'batch':
        state = 'skip'
        return
      case 'step':
        if (state === 'act') tell('done')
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
        const verdict = judgeAnswer(check, exit)
        if (verdict === 'holds') {
          if (role === 'needs') return
          tell('seen', String(exit.code))
          say(withNewline(exit.stdout.replace(/\n+$/, '')))
          const [note = ''] = exit.stderr.split('\n')
          if (note !== '') tell('noted')
          say(withNewline(note))
        } else if (role === 'goal' && verdict === 'lacks') needsEffects = true
        else {
          state = 'halt'
          tell('halt', role === 'after' ? 'goal' : 'look')
        }
        return
      }
      case 'act':
        if (state !== 'look') return
        state = needsEffects || call.always === true ? 'act' : 'skip'
        if (state === 'skip') tell('already')
        return
      case 'effect':
      case 'put': {
        if (state !== 'act') return
        if (!hasBegun && fence !== undefined && !(await isLeaseCurrent(session, fence))) {
          state = 'halt'
          tell('fenced')
          return
        }
        if (!hasBegun) tell('begun')
        hasBegun = true
        const exit = await catchFenced(() =>
          call.call === 'effect' ? run(call, fence) : session.write(call.path, call.bytes, call.mode, fence),
        )
        if (exit === FENCED_CODE) {
          state = 'halt'
          tell('fenced')
          return
        }
        if (exit.code !== 0 || exit.timedOut) state = 'halt'
        if (exit.stdout !== '') tell('out')
        say(exit.stdout)
        if (exit.stderr !== '') tell('err')
        say(exit.stderr)
        if (exit.code === undefined) tell('ended', 'gone')
        else tell('ended', exit.timedOut ? 'late' : 'rc', String(exit.code))
        return
      }
      case 'over':
        if (state === 'act') tell('done')
        state = 'halt'
        tell('over')
    }
  }
}

const PATH_EXISTS_CHECK = { holds: '0|there|*', known: ['[!0]||*No such file or directory*', ''] } as const

async function isLeaseCurrent(session: Session, { epoch, nonce }: Fence): Promise<boolean> {
  const lease = await session.lease?.({ verb: 'look' })
  return lease?.epoch === epoch && lease.nonce === nonce && lease.ended === undefined
}

async function catchFenced(action: () => Promise<Exit>): Promise<Exit | typeof FENCED_CODE> {
  try {
    return await action()
  } catch (error) {
    if (error instanceof Fenced) return FENCED_CODE
    throw error
  }
}

function withNewline(text: string): string {
  return text === '' ? '' : `${text}\n`
}
