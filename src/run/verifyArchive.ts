import { createHash } from 'node:crypto'
import type { Proof } from '../plan/step.ts'
import type { Bytes, Store, StoredRecord } from './store.ts'
import { StoreError } from './store.ts'
import type { Meter } from './meter.ts'
import { Corrupt, readTar } from './readTar.ts'
import { imagesIn } from './imagesIn.ts'

/** What was seen of one kept file. */
export interface VerifiedArchive {
  readonly bytes: number
  readonly sha256: string
  /** How many files are in the archive. */
  readonly entries: number
  /** All that is not as it should be; empty: it is. */
  readonly wrong: readonly string[]
  /** Set if the store did not deliver the file, so nothing is known of its content. */
  readonly isUnread?: true
}

/** A document is read whole. */
const MOST_JSON_BYTES = 4 * 1024 * 1024

/**
 * Reads a kept file back, whole and once, in constant memory: its size and digest against its record, and what is in it against what
 * must be. Never throws for what is in the file. @throws DepotError when the store gives nothing
 */
export async function verifyArchive(
  store: Pick<Store, 'get' | 'opened'>,
  asked: {
    readonly name: string
    readonly proof: Proof
    readonly known: StoredRecord | undefined
    readonly secret?: string
  },
  progress?: Meter,
): Promise<VerifiedArchive> {
  const { name, proof, known, secret } = asked
  const hash = createHash('sha256')
  let size = 0
  const at = { end: false }
  const whole = (async function* (): Bytes {
    for await (const piece of store.get(name)) {
      hash.update(piece)
      size += piece.length
      progress?.add(piece.length)
      yield piece
    }
    at.end = true
  })()
  const wrong: string[] = []
  let names: readonly string[] = []
  let files: number | undefined
  const inner = secret === undefined ? whole : store.opened(whole, secret)
  try {
    if (proof.form === 'images') {
      const images = await imagesIn(inner)
      files = images.files
      wrong.push(...images.wrong.map(one => `${name}: ${one}`))
    } else names = await (proof.form === 'tar' ? namesInTar(inner) : namesInJson(inner))
  } catch (error) {
    if (!(error instanceof Corrupt)) {
      if (!(error instanceof StoreError)) throw error
      return {
        bytes: size,
        sha256: '',
        entries: 0,
        wrong: [`${name} could not be read back: ${error.message}`],
        isUnread: true,
      }
    }
    wrong.push(`${name} is corrupt: ${error.message}`)
  }
  progress?.end()
  const sha256 = hash.digest('hex')
  const entries = files ?? names.length
  if (known === undefined) wrong.unshift(`${name} has no record: it was never kept whole`)
  else if (at.end && size < known.bytes)
    wrong.unshift(`${name} is truncated: ${String(size)} of ${String(known.bytes)} bytes are there`)
  else if (sha256 !== known.sha256)
    wrong.unshift(
      `${name} is corrupt: its sha256 is ${sha256.slice(0, 12)}, and was ${known.sha256.slice(0, 12)}`,
    )
  if (wrong.length === 0) {
    if (entries < proof.atLeast)
      wrong.push(`${name} holds ${String(entries)} files, and at least ${String(proof.atLeast)} belong in it`)
    for (const entry of proof.entries) {
      const pattern = new RegExp(entry)
      if (!names.some(one => pattern.test(one))) wrong.push(`${name} holds no file like ${entry}`)
    }
  }
  return { bytes: size, sha256, entries, wrong }
}

/** Most names that are looked at: an archive of more is none of ours, and names take memory. */
const MOST_NAMES = 1_000_000

async function namesInTar(bytes: Bytes): Promise<readonly string[]> {
  const names: string[] = []
  await readTar(bytes, ({ path }) => {
    if (names.length < MOST_NAMES) names.push(path)
    return undefined
  })
  return names
}

async function namesInJson(bytes: Bytes): Promise<readonly string[]> {
  const parts: Uint8Array[] = []
  let size = 0
  for await (const piece of bytes) {
    size += piece.length
    if (size <= MOST_JSON_BYTES) parts.push(piece)
  }
  if (size > MOST_JSON_BYTES) throw new Corrupt('it is too big for a document')
  try {
    const value: unknown = JSON.parse(Buffer.concat(parts).toString('utf8'))
    return typeof value === 'object' && value !== null ? Object.keys(value) : []
  } catch {
    throw new Corrupt('it is no JSON')
  }
}
