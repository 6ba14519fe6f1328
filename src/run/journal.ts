import {
  closeSync,
  fstatSync,
  fsync,
  fsyncSync,
  ftruncateSync,
  mkdirSync,
  openSync,
  readFileSync,
  readSync,
  writeSync,
} from 'node:fs'
import { dirname } from 'node:path'
import { sha256Hex } from '../plan/canonical.ts'
import type { HostName, StepId } from '../plan/step.ts'
import type { Event } from './event.ts'

export class JournalWriteError extends Error {
  override readonly name = 'Unwritable'
}

/**
 * Write-ahead log of a run: a change is sent to a host only after its record is on disk. Secrets are already masked.
 * Each record holds the hash of the previous record, so that later edits are detected.
 */
export interface Journal {
  /**
   * Appends an event to the journal and returns the bytes written. Throws if this or an earlier write failed.
   * Events that announce a change to a host are synced to disk immediately, unless `defersSync` is set.
   */
  append(event: Event): Uint8Array
  /** Resolves when all appended events are on disk. Concurrent callers share one fsync. */
  settled(): Promise<void>
  close(): void
}

/** True for journal events that need no immediate fsync, because the run can still be resumed if a crash loses them. */
function canSkipSync(event: Event): boolean {
  if (event.kind === 'step-done') return event.how === 'already'
  return ['output', 'waiting', 'step-started'].includes(event.kind)
}

export interface JournalContents {
  readonly events: readonly Event[]
  /** Warning that the journal's incomplete last line was ignored (runbook died while writing it). */
  readonly note?: string
  /** Length of the journal in bytes, without an incomplete last line. */
  readonly bytes: number
  readonly last: string
}

/** Longest time that a journal record stays in the buffer before it is written to the file. */
const FLUSH_DELAY_MS = 200
const FLUSH_BYTES = 65_536

const GENESIS = '0'.repeat(64)
const NEWLINE = 10
const CHECKSUM_SUFFIX = /^,"sum":"([0-9a-f]{64})"}$/
const SUM_BYTES = `,"sum":"${GENESIS}"}`.length

/**
 * Opens a journal for appending. Leaves the file untouched until the first write, in case another process is using it.
 * @param defersSync if true, `append` does not block, and the caller must await `settled` before changing a host
 */
export function openJournal(path: string, past?: JournalContents, defersSync = false): Journal {
  const file = openBufferedFile(path, past?.bytes)
  let lastSum = past?.last ?? GENESIS
  /**
   * The steps of the multi-step job that each host is running.
   * Their events need no fsync, because the list of steps was synced before the job was sent.
   */
  const sequencedSteps = new Map<HostName, ReadonlySet<StepId>>()
  const isSequenced = (event: Event): boolean =>
    'step' in event && [...sequencedSteps.values()].some(steps => steps.has(event.step))
  return {
    append(event) {
      const body = JSON.stringify({ ...event, prev: lastSum })
      lastSum = sha256Hex(body)
      const line = Buffer.from(`${body.slice(0, -1)},"sum":"${lastSum}"}\n`)
      if (event.kind === 'sent-ahead')
        sequencedSteps.set(event.host, new Set(event.steps.map(({ step }) => step)))
      if (event.kind === 'came-back') sequencedSteps.delete(event.host)
      const needsSync = !canSkipSync(event) && (event.kind === 'step-failed' || !isSequenced(event))
      const syncMode = defersSync ? 'background' : 'now'
      file.append(line, needsSync ? syncMode : 'later')
      return line
    },
    settled: file.settled,
    close: file.close,
  }
}

/** Opens a file for buffered appending. An existing file is continued after its first `validBytes` bytes. */
function openBufferedFile(path: string, validBytes: number | undefined) {
  const writer = openWriter(path, validBytes)
  let timer: NodeJS.Timeout | undefined
  let syncing: Promise<void> | undefined
  let nextSync: Promise<void> | undefined
  const flush = (): void => {
    clearTimeout(timer)
    timer = undefined
    writer.flush()
  }
  const flushQuietly = (): void => {
    try {
      flush()
    } catch {
      // Ignore the write error here. The writer remembers it, and the next append throws it.
    }
  }
  const sync = async (): Promise<void> => {
    nextSync = undefined
    flush()
    await writer.syncInBackground()
  }
  const onSyncEnded = (): void => {
    syncing = undefined
  }
  const settled = (): Promise<void> =>
    (nextSync ??= (syncing ?? Promise.resolve()).then(() => {
      const currentSync = sync()
      // Ignore a failed sync here. Callers of settled() receive the error, and the next append throws it.
      syncing = currentSync.then(onSyncEnded, onSyncEnded)
      return currentSync
    }))
  return {
    settled,
    append(line: Buffer, syncs: 'now' | 'background' | 'later'): void {
      const bufferedBytes = writer.buffer(line)
      if (syncs === 'background' && !writer.isBroken()) settled().catch(() => undefined)
      else if (syncs !== 'later' || bufferedBytes > FLUSH_BYTES || writer.isBroken()) flush()
      else timer ??= setTimeout(flushQuietly, FLUSH_DELAY_MS).unref()
      if (syncs === 'now') writer.syncNow()
    },
    close: (): void => {
      clearTimeout(timer)
      writer.close()
    },
  }
}

/** Opens the journal file for writing. After one write error, every later flush throws the same error. */
function openWriter(path: string, validBytes: number | undefined) {
  const isNew = validBytes === undefined
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 })
  const file = openSync(path, isNew ? 'wx' : 'r+', 0o600)
  if (isNew) syncFolder(dirname(path))
  let offset = validBytes ?? 0
  let isTruncated = isNew
  let hasUnsyncedData = false
  let buffered: Buffer[] = []
  let bufferedBytes = 0
  let writeError: JournalWriteError | undefined
  const fail = (error: unknown): JournalWriteError =>
    (writeError = new JournalWriteError(`${path} cannot be written: ${(error as Error).message}`, {
      cause: error,
    }))
  const flush = (): void => {
    if (writeError !== undefined) throw writeError
    if (buffered.length === 0) return
    const bytes = Buffer.concat(buffered)
    buffered = []
    bufferedBytes = 0
    try {
      if (!isTruncated) truncateIncompleteLine(file, offset)
      isTruncated = true
      const written = writeSync(file, bytes, 0, bytes.length, offset)
      if (written !== bytes.length)
        throw new Error(`only ${written} of ${bytes.length} bytes were written: is the disk full?`)
    } catch (error) {
      throw fail(error)
    }
    offset += bytes.length
    hasUnsyncedData = true
  }
  const syncNow = (): void => {
    try {
      fsyncSync(file)
    } catch (error) {
      throw fail(error)
    }
  }
  return {
    flush,
    syncNow,
    isBroken: (): boolean => writeError !== undefined,
    buffer(line: Buffer): number {
      buffered.push(line)
      return (bufferedBytes += line.length)
    },
    async syncInBackground(): Promise<void> {
      if (!hasUnsyncedData) return
      hasUnsyncedData = false
      await new Promise<void>((resolve, reject) => {
        fsync(file, error => (error === null ? resolve() : reject(fail(error))))
      })
    },
    close(): void {
      try {
        flush()
        syncNow()
        hasUnsyncedData = false
      } finally {
        closeSync(file)
      }
    },
  }
}

/** Truncates an incomplete last line. @throws Error if complete records were appended since the journal was read */
function truncateIncompleteLine(file: number, validBytes: number): void {
  const tail = Buffer.alloc(Math.max(0, fstatSync(file).size - validBytes))
  if (tail.length === 0) return
  readSync(file, tail, 0, tail.length, validBytes)
  if (tail.includes(NEWLINE)) throw new Error('another process has written to the journal since it was read')
  ftruncateSync(file, validBytes)
}

/**
 * Reads a journal and verifies its hash chain. An incomplete last line is ignored.
 * @throws Error with the line number if a record is malformed or was modified
 */
export function readJournal(path: string): JournalContents {
  const file = readFileSync(path)
  const events: Event[] = []
  let last = GENESIS
  let bytes = 0
  for (let end = file.indexOf(NEWLINE); end !== -1; end = file.indexOf(NEWLINE, bytes)) {
    const record = parseAndVerifyJournalRecord(file.subarray(bytes, end), `${path}:${events.length + 1}`)
    if (record.prev !== last) {
      throw new Error(
        `${path}:${events.length + 1}: this record does not follow the one before it; the journal was changed after it was written`,
      )
    }
    last = record.sum
    bytes = end + 1
    events.push(record.event)
  }
  const torn = file.length - bytes
  const note = torn === 0 ? {} : { note: `the last record is truncated (${torn} bytes) and is ignored` }
  return { events, ...note, bytes, last }
}

function parseAndVerifyJournalRecord(line: Buffer, location: string) {
  const checksumOffset = Math.max(line.length - SUM_BYTES, 0)
  const body = Buffer.concat([line.subarray(0, checksumOffset), Buffer.from('}')])
  const [, sum] = CHECKSUM_SUFFIX.exec(line.subarray(checksumOffset).toString('latin1')) ?? []
  if (sum === undefined) throw new Error(`${location}: not a journal record`)
  if (sha256Hex(body) !== sum) throw new Error(`${location}: this record was changed after it was written`)
  const { prev, ...event } = JSON.parse(body.toString('utf8')) as Event & { readonly prev: string }
  return { event, prev, sum }
}

/** Syncs a directory, so that the entry of a new file survives a power loss. */
function syncFolder(path: string): void {
  const folder = openSync(path, 'r')
  try {
    fsyncSync(folder)
  } catch (error) {
    // Some network file systems (SMB, VirtualBox shared folders) cannot sync directories.
    if ((error as NodeJS.ErrnoException).code !== 'EINVAL') throw error
  } finally {
    closeSync(folder)
  }
}
