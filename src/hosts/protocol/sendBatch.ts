import type { Exit } from '../../plan/exit.ts'
import { Fenced } from '../agent/lease.ts'
import type { Batch, BatchEffect, BatchListener, BatchStep, BatchStop } from '../batch.ts'
import { NOT_STARTED_CODE, TIMED_OUT } from '../session.ts'
import { type BatchCall, buildBatchCalls, type BatchEventWord } from './batchCalls.ts'
import { fenceCalls, JOB } from './calls.ts'
import { createOutputBuffer } from './collect.ts'
import type { HostLink } from './link.ts'
import { type Timestamp, hasRebootedSince, currentTimestamp } from './rebootCheck.ts'
import { RESPONSE_GRACE_MS, responseTimeoutError } from './request.ts'
import { createJobOutput } from './runJob.ts'
import type { BatchReceiver } from './shell.ts'

/**
 * Sends a batch in one message. After a lost connection, resends the unfinished steps unless the host has rebooted.
 * Resending is safe because jobs never start twice and file writes are atomic.
 * @throws Unreachable, Fenced
 */
export async function sendBatch(link: HostLink, batch: Batch, host: string): Promise<BatchStop | undefined> {
  const { steps, soon, fence, listener } = batch
  let firstUnfinished = 0
  let lastStarted = -1
  let firstSentAt: Timestamp | undefined
  /** Index of the last step that timed out. A second timeout of that step ends the batch, as the disk may be hung. */
  let timedOutStep: number | undefined
  return link.use(async (shell, _, progress) => {
    const lost = firstSentAt !== undefined
    if (firstSentAt !== undefined && (await hasRebootedSince(shell, firstSentAt)) !== false)
      return { index: firstUnfinished, at: 'look', lost: true }
    firstSentAt ??= currentTimestamp()
    const calls = buildBatchCalls(steps.slice(firstUnfinished), soon)
    const parser = createBatchParser(steps, firstUnfinished, {
      already(step, results) {
        firstUnfinished = step + 1
        listener.already(step, results, lost)
      },
      begun(step) {
        if (lastStarted < step) listener.begun(step)
        lastStarted = step
      },
      line: (step, stream, text) => listener.line(step, stream, text),
      ended: (step, effect, exit) => listener.ended(step, effect, exit),
      done(step, results) {
        firstUnfinished = step + 1
        listener.done(step, results)
      },
    })
    const receiver: BatchReceiver = {
      tell(words) {
        progress()
        parser.tell(words)
      },
      hear: bytes => parser.hear(bytes),
    }
    const answer = await shell.tell([...fenceCalls(fence), ...calls], receiver, computeBatchTimeoutMs(calls))
    if (answer === 'late') {
      if (lost && timedOutStep === firstUnfinished) return { index: firstUnfinished, at: 'look', lost }
      timedOutStep = firstUnfinished
      throw responseTimeoutError(shell)
    }
    if (parser.isFenced()) throw new Fenced(host)
    const halt = parser.halt()
    return halt === undefined || !lost ? halt : { ...halt, lost }
  })
}

const QUICK_CHECK_SECONDS = 3
const COMMAND_OVERHEAD_SECONDS = 15

function computeBatchTimeoutMs(calls: readonly BatchCall[]): number {
  const allowedSeconds = calls.map(call => {
    const isCheckCommand = call.call === 'glance'
    if (isCheckCommand) return call.seconds || QUICK_CHECK_SECONDS
    const isStepCommand = call.call === 'effect'
    return isStepCommand ? call.seconds + COMMAND_OVERHEAD_SECONDS : 1
  })
  return RESPONSE_GRACE_MS + 1000 * allowedSeconds.reduce((sum, seconds) => sum + seconds, 0)
}

type StepListener = Omit<BatchListener, 'already'> & { already(step: number, results: readonly Exit[]): void }

interface BatchParser extends BatchReceiver {
  halt(): BatchStop | undefined
  isFenced(): boolean
}

const NOT_STARTED_MESSAGE =
  'the command was not started: its job record could not be written on the host (is its disk full?)'
const PATH_EXISTS_RESULT: Exit = { code: 0, stdout: 'there\n', stderr: '' }

function createBatchParser(steps: readonly BatchStep[], first: number, listener: StepListener): BatchParser {
  let step = first
  let effect = 0
  let halt: BatchStop | undefined
  let isFenced = false
  let answers: (() => Exit)[] = []
  const createOutput = () => createJobOutput((stream, text) => listener.line(step, stream, text))
  let output = createOutput()
  let notes = createOutputBuffer()
  /** Handler for the command output that the host sends after its latest progress event. */
  let onBytes: (bytes: Uint8Array) => void = () => undefined
  const nextStep = (): void => {
    step += 1
    answers = []
  }
  const results = (): readonly Exit[] => answers.map(answer => answer())
  return {
    halt: () => halt,
    isFenced: () => isFenced,
    hear: bytes => onBytes(bytes),
    tell([word, state = '', code = '']) {
      onBytes = () => undefined
      switch (word as BatchEventWord) {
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
          listener.begun(step)
          return
        case 'out':
        case 'err':
          onBytes = bytes => output.add(word === 'out' ? 'out' : 'err', bytes)
          return
        case 'ended': {
          const exit = convertJobStateToExitResult(output, state, code, steps[step]?.effects[effect])
          output = createOutput()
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

function convertJobStateToExitResult(
  { finish }: ReturnType<typeof createJobOutput>,
  state: string,
  exitCode: string,
  effect: BatchEffect | undefined,
): Exit {
  if (state === JOB.exited) return finish(Number(exitCode))
  if (state === JOB.unstarted) return finish(NOT_STARTED_CODE, NOT_STARTED_MESSAGE)
  if (state !== JOB.timedOut) return finish(undefined, 'the command was started, but its result is unknown')
  const timeoutSeconds = effect !== undefined && 'job' in effect ? effect.timeoutSeconds : 0
  return { ...finish(TIMED_OUT, `stopped after ${timeoutSeconds} s, its time limit`), timedOut: true }
}
