import { Fenced, type Fence } from '../hosts/agent/lease.ts'
import type { RunnerCall, SequenceEventWord } from '../hosts/protocol/sequenceCalls.ts'
import type { SequenceCheck, SequenceEffect, SequenceListener } from '../hosts/sequence.ts'
import type { Exit } from '../plan/exit.ts'
import { buildPathProbe } from '../plan/pathProbe.ts'
import { type SimulatedSession, simulateSequence } from './sequence.ts'

export interface RunnerChannel {
  readonly writeEvent: (...words: readonly [SequenceEventWord | 'over', ...string[]]) => void
  readonly writeOutput: (text: string) => void
  /** An abort signal that fires when the channel closes. */
  readonly closed: AbortSignal
}

/** Runs a batch of steps ("sequence") received over SSH, and reports progress in the same format as runner.sh on a real host. */
export async function serveSequence(
  { name, steps: calls }: { readonly name: string; readonly steps: readonly RunnerCall[] },
  fence: Fence | undefined,
  session: SimulatedSession,
  { writeEvent, writeOutput, closed }: RunnerChannel,
): Promise<void> {
  const writeText = (word: SequenceEventWord, text: string): void => {
    if (text === '') return
    writeEvent(word)
    writeOutput(text)
  }
  const reportGoal = (word: SequenceEventWord, results: readonly Exit[]): void => {
    for (const { code, stdout, stderr } of results) {
      writeEvent('seen', String(code))
      writeOutput(stdout)
      writeText('noted', stderr)
    }
    writeEvent(word)
  }
  const listener: SequenceListener = {
    already: (_, results) => reportGoal('already', results),
    begun: () => writeEvent('begun'),
    line: () => undefined,
    ended(_step, _effect, { code, stdout, stderr }) {
      writeText('out', stdout)
      writeText('err', stderr)
      writeEvent('ended', String(code))
    },
    done: (_, results) => reportGoal('done', results),
  }
  try {
    const sequence = { name, steps: assembleSteps(calls), listener, stop: closed, ...(fence && { fence }) }
    const halt = await simulateSequence(session, sequence)
    writeEvent('halt', halt?.at ?? 'start')
  } catch (error) {
    if (!(error instanceof Fenced)) throw error
    writeEvent('halt', 'fenced')
  }
  writeEvent('over')
}

const PATH_EXISTS_CHECK = { holds: '0|there|*', known: ['[!0]||*No such file or directory*', ''] } as const

function assembleSteps(calls: readonly RunnerCall[]) {
  const steps: { needs: SequenceCheck[]; goal: SequenceCheck[]; effects: SequenceEffect[] }[] = []
  for (const [i, call] of calls.entries()) {
    const step = steps.at(-1)
    if (call.call === 'step') steps.push({ needs: [], goal: [], effects: [] })
    else if (call.call === 'effect')
      step?.effects.push({
        exec: call.line,
        job: call.name,
        timeoutSeconds: call.seconds,
        isOutputJudged: calls[i - 1]?.call === 'silent',
      })
    else if (call.call === 'put')
      step?.effects.push({ write: call.path, content: call.bytes, mode: call.mode })
    else if ('role' in call && call.role !== 'after') step?.[call.role].push(toCheck(call))
  }
  return steps
}

function toCheck(call: Extract<RunnerCall, { readonly role: unknown }>): SequenceCheck {
  if (call.call === 'glance') return { line: call.line, check: call }
  const line = { argv: buildPathProbe(call.call === 'see' ? call.asks : 'there', call.path), env: {} }
  return { line, check: call.call === 'see' ? call : PATH_EXISTS_CHECK }
}
