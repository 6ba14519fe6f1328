import type { ArchiveCriteria } from '../plan/step.ts'
import { readLimitedText, release } from './bytes.ts'
import {
  type Bytes,
  DamagedFileError,
  MAX_LIST_BYTES,
  type Store,
  type StoredRecord,
  StoreError,
  UnreadableFileError,
} from './store.ts'
import type { Meter } from './meter.ts'
import { CorruptArchiveError, readTar } from './readTar.ts'
import { createSha256 } from './sha256.ts'
import { verifyRegistryArchive } from './verifyRegistryArchive.ts'

export interface VerifiedArchive {
  readonly bytes: number
  readonly sha256: string
  readonly entries: number
  /** Problems found in the backup file. Empty if the file is intact. */
  readonly wrong: readonly string[]
  /** Defects that existed in the data before it was backed up, and that do not prevent a restore. */
  readonly warnings: readonly string[]
  /** Set if the file could not be read from the backup store. */
  readonly isUnread?: true
  /** True if reading failed for a reason that does not mean the file is damaged, such as a wrong key or a broken connection. */
  readonly mayBeWhole?: boolean
}

/** Maximum size of a JSON document, which is parsed in memory. */
const MAX_JSON_BYTES = 4 * 1024 * 1024

/** Reads a backup file once, checking its size, checksum and expected contents. Problems are returned, not thrown. */
export async function verifyArchive(
  store: Pick<Store, 'get' | 'opened'>,
  request: {
    readonly name: string
    readonly proof: ArchiveCriteria
    readonly known: StoredRecord | undefined
    readonly secret?: string
  },
  progress?: Meter,
): Promise<VerifiedArchive> {
  const { name, proof, known, secret } = request
  const hash = createSha256()
  let size = 0
  const stream = { end: false }
  const hashedBytes = (async function* (): Bytes {
    for await (const piece of store.get(name)) {
      await hash.update(piece)
      size += piece.length
      progress?.add(piece.length)
      yield piece
    }
    stream.end = true
  })()
  const wrong: string[] = []
  const warnings: string[] = []
  let names: readonly string[] = []
  let files: number | undefined
  const decrypted = secret === undefined ? hashedBytes : store.opened(hashedBytes, secret)
  try {
    if (proof.form === 'images') {
      const images = await verifyRegistryArchive(decrypted)
      files = images.files
      wrong.push(...images.wrong.map(problem => `${name}: ${problem}`))
      warnings.push(...images.warnings.map(warning => `warning: ${name}: ${warning}`))
    } else if (proof.form === 'bytes') for await (const piece of decrypted) release(piece)
    else names = await { tar: listTarFiles, json: listJsonKeys, text: listLines }[proof.form](decrypted)
  } catch (error) {
    if (error instanceof StoreError) {
      const advice = error instanceof UnreadableFileError && error.isArchived ? `; ${error.help}` : ''
      const problem = `${name} could not be read back: ${error.message}${advice}`
      const mayBeWhole = !(error instanceof DamagedFileError)
      return { bytes: size, sha256: '', entries: 0, wrong: [problem], warnings, isUnread: true, mayBeWhole }
    }
    if (!(error instanceof CorruptArchiveError)) throw error
    wrong.push(`${name} is corrupt: ${error.message}`)
  }
  progress?.end()
  const sha256 = await hash.digest()
  const entries = files ?? names.length
  if (known === undefined) wrong.unshift(`${name} has no stored checksum: it was never written completely`)
  else if (stream.end && size < known.bytes)
    wrong.unshift(`${name} is truncated: ${size} of ${known.bytes} bytes are there`)
  else if (sha256 !== known.sha256)
    wrong.unshift(
      `${name} is corrupt: its sha256 is ${sha256.slice(0, 12)}, but should be ${known.sha256.slice(0, 12)}`,
    )
  if (wrong.length === 0) {
    if (entries < proof.atLeast)
      wrong.push(`${name} has ${entries} files, but should have at least ${proof.atLeast}`)
    for (const entry of proof.entries) {
      const pattern = new RegExp(entry)
      if (!names.some(path => pattern.test(path))) wrong.push(`${name} has no file that matches ${entry}`)
    }
  }
  return { bytes: size, sha256, entries, wrong, warnings }
}

export function describeVerifiedArchive(name: string, { entries, bytes, sha256 }: VerifiedArchive): string {
  return `${name}: ${entries > 0 ? `${entries} entries` : `${bytes} bytes`}, sha256 ${sha256}`
}

/** Maximum number of file names kept in memory. Real archives have far fewer. */
const MAX_NAMES = 1_000_000

async function listTarFiles(bytes: Bytes): Promise<readonly string[]> {
  const names: string[] = []
  await readTar(bytes, ({ path }) => {
    if (names.length < MAX_NAMES) names.push(path)
    return undefined
  })
  return names
}

async function listLines(bytes: Bytes): Promise<readonly string[]> {
  const text = await readLimitedText(bytes, MAX_LIST_BYTES)
  if (text === undefined) throw new CorruptArchiveError('it is too large for a list')
  return text.trimEnd().split('\n')
}

async function listJsonKeys(bytes: Bytes): Promise<readonly string[]> {
  const parts: Uint8Array[] = []
  let size = 0
  for await (const piece of bytes) {
    size += piece.length
    if (size <= MAX_JSON_BYTES) parts.push(piece)
  }
  if (size > MAX_JSON_BYTES) throw new CorruptArchiveError('it is too large for a JSON document')
  try {
    const value: unknown = JSON.parse(Buffer.concat(parts).toString('utf8'))
    return typeof value === 'object' && value !== null ? Object.keys(value) : []
  } catch {
    throw new CorruptArchiveError('it is not valid JSON')
  }
}
