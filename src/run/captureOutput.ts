import { PassThrough } from 'node:stream'
import { toError } from '../hosts/errors.ts'
import type { Session } from '../hosts/session.ts'
import { STORE_ERROR_PREFIX, WORKING_LINE } from '../plan/progressLines.ts'
import type { Transfer } from '../plan/step.ts'
import { resolveCommandPlaceholders } from './bind.ts'
import type { Meter } from './meter.ts'
import { findWarningCode, LAST_LINES, maskAndSplitLine } from './outputLines.ts'
import type { WatchedStore } from './stall.ts'
import type { StepContext } from './stepContext.ts'
import { type Bytes, type StoredRecord, StoreError } from './store.ts'

/** Backpressure: the host is paused once this many SSH packets await storing. Object mode avoids copying them into one buffer. */
const BUFFERING = { objectMode: true, highWaterMark: 16 }
const MAX_LOGGED_LINES = 100
/**
 * Lower bound for our estimate of a dump's size. At this size, an S3 upload needs parts of 64 MB, which fit in any machine's RAM.
 */
const MIN_ASSUMED_DUMP_BYTES = 500 * 1024 ** 3
/**
 * Upper bound for our estimate of a dump's size, because a host's disks can hold far more than the dump. At this size, an S3
 * upload uses parts of 600 MB, which are enough for a dump of up to 8 TiB.
 */
const MAX_ASSUMED_DUMP_BYTES = 5 * 1024 ** 4
const DUMP_SIZE_SAFETY_FACTOR = 2

export class CommandFailed extends Error {
  readonly code: number
  readonly lastLines: readonly string[]
  constructor(code: number, lastLines: readonly string[]) {
    super(`exit ${code}`)
    this.code = code
    this.lastLines = lastLines
  }
}

interface Capture extends WatchedStore {
  readonly session: Session
  readonly meter: Meter
  readonly log: (line: string) => void
}

const isProgressLine = (text: string): boolean => text === WORKING_LINE || text.startsWith(STORE_ERROR_PREFIX)

/**
 * Streams a command's output, such as a database dump, into the backup store. If the user stops the run, the upload is aborted
 * immediately, because services may be down for as long as the upload runs.
 */
export async function captureOutput(
  { capture: command, as: name, timeoutSeconds }: Extract<Transfer, { capture: unknown }>,
  { session, store, meter, log, onErrorLine }: Capture,
  { runtime, stop }: StepContext,
): Promise<Pick<StoredRecord, 'bytes' | 'sha256' | 'count' | 'megabytes' | 'warnings'>> {
  const line = await resolveCommandPlaceholders(command, runtime, () => Promise.resolve(undefined))
  const output = new PassThrough(BUFFERING).on('error', () => undefined)
  const cutOff = (why: string) =>
    new StoreError(
      `the transfer of ${name} was interrupted: ${why}`,
      'resume the run, which restarts the transfer',
    )
  const cancel = () => output.destroy(cutOff('the run was stopped'))
  const amounts: { count?: number; megabytes?: number } = {}
  let warnings: string[] = []
  const runCommand = async (): Promise<void> => {
    const exit = await session.stream?.(line, output, timeoutSeconds * 1000, onErrorLine)
    if (exit?.code === undefined)
      throw cutOff(exit?.stderr ?? 'the connection to the host does not support streaming')
    const lines = exit.stderr.split('\n').filter(text => text !== '' && !isProgressLine(text))
    for (const amount of ['count', 'megabytes'] as const)
      if (new RegExp(`^${amount} \\d+$`).test(lines.at(-1) ?? ''))
        amounts[amount] = Number(lines.pop()?.split(' ')[1])
    warnings = [...new Set(lines.flatMap(text => findWarningCode(text) ?? []))]
    const masked = lines.slice(-MAX_LOGGED_LINES).flatMap(text => maskAndSplitLine(text, runtime.redact))
    for (const text of masked) log(text)
    if (exit.code !== 0) throw new CommandFailed(exit.code, masked.slice(-LAST_LINES))
    output.end()
  }
  async function* readOutput(): Bytes {
    let isEmpty = true
    for await (const piece of output as Bytes) {
      isEmpty &&= piece.length === 0
      meter.add(piece.length)
      yield piece
    }
    if (isEmpty)
      throw new StoreError(
        `the command for ${name} has printed nothing`,
        'make the command write to standard output',
      )
    meter.end()
  }
  stop.addEventListener('abort', cancel)
  if (stop.aborted) cancel()
  const ended = runCommand().catch((error: unknown) => output.destroy(toError(error)))
  try {
    const stored = await store.put(name, readOutput(), () => estimateMaxDumpBytesFromDiskUsage(session))
    return { ...stored, ...amounts, ...(warnings.length > 0 && { warnings }) }
  } finally {
    stop.removeEventListener('abort', cancel)
    output.destroy()
    await ended
  }
}

/** Estimates a dump's maximum size, because a bucket upload must choose its part size before the real size is known. */
async function estimateMaxDumpBytesFromDiskUsage(session: Session): Promise<number> {
  const [df] = await session.probe([{ argv: ['df', '-Plk'], env: {} }], { timeoutMs: 10_000 })
  const diskRows = [...(df?.stdout ?? '').matchAll(/ (\d+) +\d+ +\d+% /g)]
  const bytesOnFullestDisk = Math.max(0, ...diskRows.map(([, usedKib]) => 1024 * Number(usedKib)))
  const guess = Math.max(MIN_ASSUMED_DUMP_BYTES, DUMP_SIZE_SAFETY_FACTOR * bytesOnFullestDisk)
  return Math.min(guess, MAX_ASSUMED_DUMP_BYTES)
}
