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

/**
 * Timeout for a job that runs several steps. It is the same for any number of steps, because the host starts no new step after
 * ten seconds. Slow commands are polled separately, and do not count.
 */
const SEQUENCE_TIMEOUT_MS = JOB_START_TIMEOUT_MS + RESPONSE_GRACE_MS

/**
 * Sends several steps to a host in one message, to run as one job (a "sequence"). The steps are never sent twice: after a lost
 * connection, we read the job's log from the host to learn which steps have run.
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
  // Ignore a failure to send the stop request. It means that the connection is lost, which the call below notices too.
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

/**
 * Buffers a host's progress events and delivers them in batches. Logging and displaying each event as it arrives would take about
 * 150 ms more CPU time per 200 steps.
 */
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
  /** Returns the index of the first step that has not finished. */
  index(): number
  phase(): (typeof HALT_PHASES)[number] | 'running'
}

const PATH_EXISTS_RESULT: Exit = { code: 0, stdout: 'there\n', stderr: '' }

function createSequenceParser({ listener }: Sequence): SequenceParser {
  let step = 0
  let effect = 0
  /**
   * The phase of the current step, tracked from the progress events. We need it if the job is killed or reaches a slow command,
   * because the host then reports no phase.
   */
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
