import type { Exit } from '../../plan/fact.ts'
import {
  type Batch,
  type BatchEffect,
  type BatchListener,
  type BatchStep,
  type BatchStop,
  CHECK_TIMEOUT_SECONDS,
} from './batch.ts'
import { type BatchCall, buildBatchCalls, type BatchEventWord } from './batchCalls.ts'
import { createOutputBuffer, createLineSplitter } from './collect.ts'
import { Fenced } from '../agent/lease.ts'
import type { HostLink } from './link.ts'
import { type Timestamp, hasRebootedSince, currentTimestamp } from './restarted.ts'
import { TIMED_OUT } from '../session.ts'
import type { BatchReceiver } from './shell.ts'
import { appendNote, RESPONSE_GRACE_MS, responseTimeoutError } from './request.ts'
import { fenceCalls } from './calls.ts'

/**
 * Sends a batch in one message. After a lost connection, resends the unfinished steps unless the host has rebooted.
 * Resending is safe because jobs never start twice and file writes are atomic.
 * @throws Unreachable, Fenced
 */
export async function sendBatch(link: HostLink, batch: Batch, host: string): Promise<BatchStop | undefined> {
  const { steps, soon, fence, listener } = batch
  /** Index of the first step that has not finished. */
  let from = 0
  let begun = -1
  let sent: Timestamp | undefined
  /** Index of the step that last timed out. A second timeout at the same step suggests a hung disk and ends the batch. */
  let silentAt: number | undefined
  return link.use(async (shell, _, progress) => {
    const lost = sent !== undefined
    if (sent !== undefined && (await hasRebootedSince(shell, sent)))
      return { index: from, at: 'look', lost: true }
    sent ??= currentTimestamp()
    const calls = buildBatchCalls(steps.slice(from), soon)
    const parser = createBatchParser(steps, from, {
      already(step, results) {
        from = step + 1
        listener.already(step, results, lost)
      },
      begun(step) {
        if (begun < step) listener.begun(step)
        begun = step
      },
      line(step, stream, text) {
        listener.line(step, stream, text)
      },
      ended(step, effect, exit) {
        listener.ended(step, effect, exit)
      },
      done(step, results) {
        from = step + 1
        listener.done(step, results)
      },
    })
    const teller: BatchReceiver = {
      tell(words) {
        progress()
        parser.tell(words)
      },
      hear(bytes) {
        parser.hear(bytes)
      },
    }
    const answer = await shell.tell([...fenceCalls(fence), ...calls], teller, computeBatchTimeoutMs(calls))
    if (answer === 'late') {
      if (lost && silentAt === from) return { index: from, at: 'look', lost }
      silentAt = from
      throw responseTimeoutError(shell)
    }
    if (parser.isFenced()) throw new Fenced(host)
    const halt = parser.halt()
    return halt === undefined || !lost ? halt : { ...halt, lost }
  })
}

function computeBatchTimeoutMs(calls: readonly BatchCall[]): number {
  const seconds = calls.map(call =>
    call.call === 'glance'
      ? call.seconds || CHECK_TIMEOUT_SECONDS / 10
      : call.call === 'effect'
        ? call.seconds + 15
        : 1,
  )
  return RESPONSE_GRACE_MS + 1000 * seconds.reduce((sum, value) => sum + value, 0)
}

type StepListener = Omit<BatchListener, 'already'> & { already(step: number, results: readonly Exit[]): void }

interface BatchParser extends BatchReceiver {
  halt(): BatchStop | undefined
  isFenced(): boolean
}

const PATH_EXISTS_RESULT: Exit = { code: 0, stdout: 'there\n', stderr: '' }

/** Converts the host's progress events into listener calls, starting at step index `first`. */
function createBatchParser(steps: readonly BatchStep[], first: number, listener: StepListener): BatchParser {
  let step = first
  let effect = 0
  let halt: BatchStop | undefined
  let isFenced = false
  let answers: (() => Exit)[] = []
  let output = createEffectOutput()
  let notes = createOutputBuffer()
  /** Receives the output bytes that follow the most recent event. */
  let onBytes: (bytes: Uint8Array) => void = () => undefined
  const nextStep = (): void => {
    step += 1
    answers = []
  }
  const results = (): readonly Exit[] => answers.map(answer => answer())
  return {
    halt: () => halt,
    isFenced: () => isFenced,
    hear(bytes) {
      onBytes(bytes)
    },
    tell([word, state = '', code = '']) {
      onBytes = () => undefined
      switch (word as BatchEventWord) {
        case 'there':
          answers.push(() => PATH_EXISTS_RESULT)
          return
        case 'seen': {
          const [out, err] = [createOutputBuffer(), (notes = createOutputBuffer())]
          answers.push(() => ({ code: Number(state), stdout: out.text(), stderr: err.text() }))
          onBytes = bytes => {
            out.add(bytes)
          }
          return
        }
        case 'noted':
          onBytes = bytes => {
            notes.add(bytes)
          }
          return
        case 'already':
          listener.already(step, results())
          nextStep()
          return
        case 'begun':
          answers = []
          effect = 0
          listener.begun(step)
          return
        case 'out':
        case 'err': {
          const stream = word === 'out' ? 'out' : 'err'
          onBytes = bytes => {
            output.hear(stream, bytes, text => {
              listener.line(step, stream, text)
            })
          }
          return
        }
        case 'ended': {
          const exit = output.exit(state, code, steps[step]?.effects[effect], text => {
            listener.line(step, 'err', text)
          })
          output = createEffectOutput()
          listener.ended(step, effect, exit)
          effect += 1
          if (exit.code !== 0 || exit.timedOut) halt = { index: step, at: 'effect' }
          return
        }
        case 'done':
          listener.done(step, results())
          nextStep()
          return
        case 'halt':
          halt = { index: step, at: state === 'goal' ? 'goal' : 'look' }
          return
        case 'fenced':
          isFenced = true
          return
        case 'unable':
          halt = { index: step, at: 'unable' }
      }
    },
  }
}

interface EffectOutput {
  hear(stream: 'out' | 'err', bytes: Uint8Array, onLine: (text: string) => void): void
  /** Builds the result of the command. `onLine` receives runbook's own messages, such as a timeout notice. */
  exit(state: string, code: string, effect: BatchEffect | undefined, onLine: (text: string) => void): Exit
}

function createEffectOutput(): EffectOutput {
  const kept = { out: createOutputBuffer(), err: createOutputBuffer() }
  const splitters: {
    out?: ReturnType<typeof createLineSplitter>
    err?: ReturnType<typeof createLineSplitter>
  } = {}
  return {
    hear(stream, bytes, onLine) {
      kept[stream].add(bytes)
      const splitter = (splitters[stream] ??= createLineSplitter(onLine))
      splitter.add(bytes)
    },
    exit(state, code, effect, onLine) {
      splitters.out?.end()
      splitters.err?.end()
      const streams = { stdout: kept.out.text(), stderr: kept.err.text() }
      const stderrWithNote = (note: string): string => {
        onLine(`runbook: ${note}`)
        return appendNote(streams.stderr, note)
      }
      switch (state) {
        case 'rc':
          return { code: Number(code), ...streams }
        case 'late': {
          const seconds = effect !== undefined && 'job' in effect ? effect.timeoutSeconds : 0
          return {
            code: TIMED_OUT,
            ...streams,
            stderr: stderrWithNote(`stopped after ${String(seconds)} s, its time limit`),
            timedOut: true,
          }
        }
        case 'none':
          return {
            code: 126,
            ...streams,
            stderr: stderrWithNote(
              'the command was not started: its job record could not be written on the host (is its disk full?)',
            ),
          }
        default:
          return {
            code: undefined,
            ...streams,
            stderr: stderrWithNote('the command was started, but its result is unknown'),
          }
      }
    },
  }
}
