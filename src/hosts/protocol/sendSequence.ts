import type { Exit } from '../../plan/exit.ts'
import { type Fence, Fenced } from '../agent/lease.ts'
import { parseSequenceLog, type Sequence, type SequenceLog, type SequenceStop } from '../sequence.ts'
import { fenceCalls } from './calls.ts'
import { createJobOutput, createOutputBuffer } from './collect.ts'
import type { HostLink } from './link.ts'
import { type Timestamp, hasRebootedSince, currentTimestamp } from './rebootCheck.ts'
import { RESPONSE_GRACE_MS, responseTimeoutError, sendAndAwaitResponse } from './request.ts'
import { JOB_START_TIMEOUT_MS } from './runJob.ts'
import { buildRunnerCalls, type SequenceEventWord } from './sequenceCalls.ts'
import type { SequenceReceiver, Shell } from './shell.ts'

/** A runner begins no step after ten seconds, and hands a slow command over. So only the last step's checks can take long. */
const SEQUENCE_TIMEOUT_MS = JOB_START_TIMEOUT_MS + RESPONSE_GRACE_MS

/**
 * Sends a sequence in one message, and never again. After a lost connection, it asks the host how far the sequence has got.
 * @throws Unreachable, Fenced
 */
export async function sendSequence(
  link: HostLink,
  sequence: Sequence,
  host: string,
): Promise<SequenceStop | undefined> {
  const { name, steps, fence, stop } = sequence
  const parser = createSequenceParser(sequence)
  let sentAt: Timestamp | undefined
  // If the host cannot be told, the connection of the sequence is lost as well.
  const interrupt = (): void => void link.use(shell => recallSequence(shell, name)).catch(() => undefined)
  stop?.addEventListener('abort', interrupt)
  try {
    return await link.use(async (shell): Promise<SequenceStop | undefined> => {
      if (sentAt !== undefined) {
        const log = await recallSequence(shell, name, fence)
        const hasNeverArrived = log.extent === 'none' && (await hasRebootedSince(shell, sentAt)) === false
        return { index: parser.index(), at: 'lost', log: hasNeverArrived ? { ...log, extent: 'whole' } : log }
      }
      if (stop?.aborted) return { index: 0, at: 'start' }
      sentAt = currentTimestamp()
      const call = { call: 'sequence', name, steps: steps.flatMap(buildRunnerCalls) } as const
      const { flush, ...receiver } = batchReports(parser)
      const answer = await shell
        .tell([...fenceCalls(fence), call], receiver, SEQUENCE_TIMEOUT_MS)
        .finally(flush)
      if (answer === 'late') throw responseTimeoutError(shell)
      const at = parser.phase()
      if (at === 'fenced') throw new Fenced(host)
      return parser.index() === steps.length ? undefined : { index: parser.index(), at }
    })
  } finally {
    stop?.removeEventListener('abort', interrupt)
  }
}

export async function recallSequence(shell: Shell, name: string, fence?: Fence): Promise<SequenceLog> {
  const call = { call: 'recall', id: 0, name } as const
  const { out, status } = await sendAndAwaitResponse(shell, call, RESPONSE_GRACE_MS, fence)
  const extent = status[0] === 'whole' || status[0] === 'none' ? status[0] : 'partial'
  return parseSequenceLog(out.toString().split('\n').slice(0, -1), extent)
}

const BATCH_MS = 50

/** Passes reports on in batches. Recording and showing each step as it arrives costs 200 steps some 150 ms of processor time more. */
function batchReports(receiver: SequenceReceiver): SequenceReceiver & { readonly flush: () => void } {
  const reports: (() => void)[] = []
  let timer: NodeJS.Timeout | undefined
  const flush = (): void => {
    clearTimeout(timer)
    for (const report of reports.splice(0)) report()
  }
  const add = (report: () => void): void => {
    if (reports.push(report) === 1) timer = setTimeout(flush, BATCH_MS)
  }
  return {
    tell: words => add(() => receiver.tell(words)),
    hear: bytes => add(() => receiver.hear(bytes)),
    flush,
  }
}

const HALT_PHASES = ['start', 'look', 'effect', 'goal', 'fenced'] as const

interface SequenceParser extends SequenceReceiver {
  /** The first step that has not ended. */
  index(): number
  phase(): (typeof HALT_PHASES)[number] | 'running'
}

const PATH_EXISTS_RESULT: Exit = { code: 0, stdout: 'there\n', stderr: '' }

function createSequenceParser({ listener }: Sequence): SequenceParser {
  let step = 0
  let effect = 0
  /** A runner says why it halts, unless it has handed a slow command over, or was killed. */
  let phase: ReturnType<SequenceParser['phase']> = 'look'
  let answers: (() => Exit)[] = []
  const createOutput = () => createJobOutput((stream, text) => listener.line(step, stream, text))
  let output = createOutput()
  let notes = createOutputBuffer()
  /** Handler for the command output that the host sends after its latest progress event. */
  let onBytes: (bytes: Uint8Array) => void = () => undefined
  const nextStep = (): void => {
    step += 1
    phase = 'look'
    answers = []
  }
  const results = (): readonly Exit[] => answers.map(answer => answer())
  return {
    index: () => step,
    phase: () => phase,
    hear: bytes => onBytes(bytes),
    tell([word, state = '']) {
      onBytes = () => undefined
      switch (word as SequenceEventWord) {
        case 'there':
          answers.push(() => PATH_EXISTS_RESULT)
          return
        case 'seen': {
          const [out, err] = [createOutputBuffer(), (notes = createOutputBuffer())]
          answers.push(() => ({ code: Number(state), stdout: out.text(), stderr: err.text() }))
          onBytes = bytes => out.add(bytes)
          return
        }
        case 'noted':
          onBytes = bytes => notes.add(bytes)
          return
        case 'already':
          listener.already(step, results())
          nextStep()
          return
        case 'begun':
          answers = []
          effect = 0
          phase = 'running'
          listener.begun(step)
          return
        case 'out':
        case 'err':
          onBytes = bytes => output.add(word === 'out' ? 'out' : 'err', bytes)
          return
        case 'ended':
          listener.ended(step, effect++, output.finish(Number(state)))
          output = createOutput()
          return
        case 'done':
          listener.done(step, results())
          nextStep()
          return
        case 'halt':
          phase = HALT_PHASES.find(known => known === state) ?? phase
      }
    },
  }
}
