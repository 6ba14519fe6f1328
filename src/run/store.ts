import { type Damage, parseOrReport, type ReportBadFile, type StoredKind } from '../plan/stored.ts'

/** Size and checksum of a stored file, before any encryption by the store. */
export interface StoredFile {
  readonly bytes: number
  readonly sha256: string
}

export type Bytes = AsyncIterable<Uint8Array>

/** Returns the expected size of a file that is being uploaded. Called only for a large file, after its first bytes were read. */
export type ExpectedSize = () => number | undefined | Promise<number | undefined>

/** Storage for backups. Files are written atomically, and encrypted if configured. All methods throw StoreError. */
export interface Store {
  put(name: string, bytes: Bytes, expected?: ExpectedSize): Promise<StoredFile>
  /**
   * Removes what interrupted uploads of this file have left in the store, as far as possible. `put` does the same. Never throws.
   */
  discardUnfinished?(name: string): Promise<void>
  get(name: string): Bytes
  /** Decrypts a passphrase-protected OpenPGP message. */
  opened(bytes: Bytes, passphrase: string): Bytes
  /**
   * Reads a small file as text. Returns undefined if the file does not exist.
   * @throws UnreadableFileError if the file is larger than `MAX_TEXT_BYTES`, or if the store refuses to return it
   * @param mayBlock true to allow synchronous reads if the store is a local folder. They are several times faster, but a hanging
   * mount then blocks the event loop, including all timeouts.
   */
  text(name: string, mayBlock?: boolean): Promise<string | undefined>
  /** Lists the top-level folders, sorted. */
  folders(): Promise<readonly string[]>
  /** Looks in a folder for a file that is unreadable because it was moved to cold storage, such as S3 Glacier. */
  findArchivedFile?: ((folder: string) => Promise<UnreadableFileError | undefined>) | undefined
  remove(folder: string): Promise<void>
  readonly reportBadFile?: ReportBadFile | undefined
}

/** Monitors uploads that have a stall timeout. Reading from an upload's stream already counts as progress. */
export interface StoreWatcher {
  /** Aborted when runbook gives up on the upload. */
  readonly signal: AbortSignal
  /** Reports that the store has made progress with bytes that it read from the stream earlier. */
  readonly onProgress: () => void
  /** Called by the store when one of its requests fails and may be retried, so that the error can be logged. */
  readonly onError: (message: string) => void
}

export type TextReader = Pick<Store, 'text' | 'reportBadFile'>

/**
 * Reads a JSON file from the backup store. Returns undefined if the file is missing or invalid. An invalid file is also reported.
 */
export async function readStoredFile<Content>(store: TextReader, kind: StoredKind, name: string) {
  const text = await store.text(name)
  return text === undefined ? undefined : parseOrReport<Content>(kind, text, name, store.reportBadFile)
}

/** An operation on the backup store failed. `mayBeDone` is true if the change may have happened anyway. */
export class StoreError extends Error {
  override readonly name = 'DepotError'
  readonly help: string
  readonly mayBeDone: boolean
  constructor(message: string, help: string, mayBeDone = false) {
    super(message)
    this.help = help
    this.mayBeDone = mayBeDone
  }
}

/** A file in the store is missing or damaged. Other StoreErrors do not mean that the file is bad. */
export class DamagedFileError extends StoreError {}

/** The store works, but refuses to return this file. Its other files may be readable. */
export class UnreadableFileError extends StoreError {
  /** When the file or its folder was last modified, if the store provides that time. */
  readonly writtenAt: string | undefined
  /** True if the file was moved to cold storage, such as S3 Glacier. */
  readonly isArchived: boolean
  constructor(
    message: string,
    help: string,
    { writtenAt, isArchived = false }: { writtenAt?: string | undefined; isArchived?: boolean } = {},
  ) {
    super(message, help)
    this.writtenAt = writtenAt
    this.isArchived = isArchived
  }
}

/** Maximum size of a file that is read as text. runbook's own documents are far smaller. */
export const MAX_TEXT_BYTES = 16 * 1024 ** 2
/** Maximum size of a list of image tags, which has one line per tag. */
export const MAX_LIST_BYTES = 400 * 1024 ** 2

export function createTooLargeError(file: string, writtenAt?: string): UnreadableFileError {
  return new UnreadableFileError(
    `${file} is larger than ${MAX_TEXT_BYTES / 1024 ** 2} MiB, so it cannot be a file that runbook wrote`,
    'put the file back from another copy, or remove its folder',
    { writtenAt },
  )
}

export function ignoreStoreError(error: unknown): undefined {
  if (error instanceof StoreError) return undefined
  throw error
}

/** Name of the file, in each backup's folder, that lists which of the backup's files failed their last verification. */
const DAMAGE_FILE = 'damage.json'
/** Name of the file, in each backup's folder, that lists the restores and drills which are currently reading the backup. */
export const IN_USE_FILE = 'in-use.json'

/** Reads the list of a backup's damaged files. @throws StoreError if it cannot be read, and must then not be overwritten */
export async function readDamage(store: TextReader, backupName: string): Promise<Damage> {
  const note = await readStoredFile<{ files: Damage }>(store, 'damage', `${backupName}/${DAMAGE_FILE}`)
  return note?.files ?? {}
}

export async function writeDamage(store: Store, backupName: string, files: Damage): Promise<void> {
  const text = JSON.stringify({ format: 'runbook.damage/1', files }, null, 2)
  await store.put(`${backupName}/${DAMAGE_FILE}`, streamText(`${text}\n`))
}

/** Returns the name of a file's metadata record. The record is written last, so a file without one is incomplete. */
export function recordFileName(name: string): string {
  return `${name}.record.json`
}

export interface StoredRecord extends StoredFile {
  readonly format: 'runbook.kept/1'
  readonly host: string
  /** Time of the upload, in RFC 3339. */
  readonly keptAt: string
  /** The amount of data, such as files or rows, as counted by the command that produced the file. */
  readonly count?: number
  /**
   * The disk space that the data used on its host. This can exceed the file's size, because a database is larger than its dump.
   */
  readonly megabytes?: number
  /**
   * The codes of the warnings from the command that produced the file. We do not store the warnings' texts, because they may
   * contain file names and this metadata is never encrypted.
   */
  readonly warnings?: readonly string[]
}

export async function writeRecord(
  store: Store,
  name: string,
  record: Omit<StoredRecord, 'format'>,
): Promise<void> {
  const text = JSON.stringify({ format: 'runbook.kept/1', ...record }, null, 2)
  await store.put(recordFileName(name), streamText(`${text}\n`))
}

/** Reads a file's metadata record. Returns undefined if the record is missing or incomplete. */
export function readRecord(store: TextReader, name: string): Promise<StoredRecord | undefined> {
  return readStoredFile<StoredRecord>(store, 'fileRecord', recordFileName(name))
}

// oxlint-disable-next-line typescript/require-await -- a stream of one piece
export async function* streamText(text: string): Bytes {
  yield Buffer.from(text)
}
