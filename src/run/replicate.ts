import { gunzipSync, gzipSync } from 'node:zlib'
import { Unreachable } from '../hosts/session.ts'
import type { HostName } from '../plan/step.ts'
import type { Sessions } from './runtime.ts'

/** Replicates a run's files to hosts, so that the run can be resumed from another machine. */
export interface JournalReplica {
  /**
   * Queues bytes to be appended to the hosts' copies of a file, and returns immediately. Never throws.
   * @param beforeEffect true to upload the bytes together with the command that is about to be sent
   */
  append(file: string, text: string | Uint8Array, beforeEffect?: boolean): void
  /** Waits until all hosts are up to date, for at most `withinMs`. */
  settle(withinMs: number): Promise<void>
}

/** Encodes a chunk as one line of gzipped base64. `base64 -d FILE | zcat` decodes a whole file. */
function encodeChunk(bytes: Uint8Array): Buffer {
  return Buffer.from(`${gzipSync(bytes, { level: 3 }).toString('base64')}\n`)
}

/** Decodes the complete lines of a replicated file. @throws Error if a line is damaged */
export function decodeJournalCopy(encoded: Buffer): Buffer {
  const lines = encoded.toString('latin1').split('\n').slice(0, -1)
  return Buffer.concat(lines.map(line => gunzipSync(Buffer.from(line, 'base64'))))
}

const UPLOAD_CHUNK_BYTES = 262_144
const END_OF_INDENTED_JSON = '\n}\n'

export function wasJsonUploadCutOffBetweenChunks(json: Buffer): boolean {
  const endsAtChunkBoundary = json.length % UPLOAD_CHUNK_BYTES === 0
  const isCompleteJson = json.subarray(-END_OF_INDENTED_JSON.length).toString() === END_OF_INDENTED_JSON
  return endsAtChunkBoundary && !isCompleteJson
}

/** When this many journal bytes are waiting, upload them immediately. This keeps the final upload at the end of the run small. */
const URGENT_BACKLOG_BYTES = 65_536
/** Minimum interval between journal uploads that are sent along with a command. */
const PIGGYBACK_MS = 500
const FLUSH_MS = 5_000
const RETRY_MS = 3_000
const MAX_FAILURES = 20

/**
 * Copies a run's journal to some hosts in the background, without delaying any command. The copies may therefore lag behind.
 * Resuming from such a copy is still safe, because each host remembers the commands it has started and never starts one twice.
 * @param isNew true for a new run, which has no copies on the hosts yet
 */
export function createJournalReplicator(
  run: string,
  hosts: readonly HostName[],
  sessions: Sessions,
  sleep: (ms: number) => Promise<void>,
  isNew = false,
): JournalReplica {
  const files = new Map<string, GrowingFile>()
  const uploaders = hosts.map(host =>
    createUploader(trackRemoteCopies(host, run, files, sessions, sleep, isNew), sleep),
  )
  return {
    append(file, text, beforeEffect = false) {
      const before = files.get(file) ?? { bytes: Buffer.alloc(16_384), length: 0 }
      const appended = Buffer.from(text as string)
      const length = before.length + appended.length
      const hasRoom = length <= before.bytes.length
      const bytes = hasRoom ? before.bytes : Buffer.concat([before.bytes], 2 * length)
      appended.copy(bytes, before.length)
      files.set(file, { bytes, length })
      for (const uploader of uploaders) uploader.wake(beforeEffect)
    },
    async settle(withinMs) {
      await Promise.race([Promise.all(uploaders.map(uploader => uploader.idle())), sleep(withinMs)])
    },
  }
}

/** The contents of an append-only file. Only the first `length` bytes of the buffer are in use. */
interface GrowingFile {
  readonly bytes: Buffer
  readonly length: number
}

interface Uploader {
  wake(beforeEffect: boolean): void
  idle(): Promise<void>
}

/** Upload progress of a file: the number of local bytes uploaded, and their compressed size on the host. */
interface UploadPosition {
  readonly bytes: number
  readonly sizeOnHost: number
}

interface Chunk {
  readonly file: string
  readonly offset: number
  readonly bytes: Buffer
}

/** Tracks how much of each file one host has, and uploads the missing chunks. */
function trackRemoteCopies(
  host: HostName,
  run: string,
  files: ReadonlyMap<string, GrowingFile>,
  sessions: Sessions,
  sleep: (ms: number) => Promise<void>,
  isNew: boolean,
) {
  const positions = new Map<string, UploadPosition>()
  /** Files whose copy on the host has an unexpected size. Their content must be compared before the next upload. */
  const mismatched = new Set<string>()
  let failures = 0
  const pendingChunks = (): readonly Chunk[] =>
    [...files].flatMap(([file, { bytes, length }]) => {
      const offset = positions.get(file)?.bytes ?? 0
      if (offset >= length) return []
      return [{ file, offset, bytes: bytes.subarray(offset, Math.min(length, offset + UPLOAD_CHUNK_BYTES)) }]
    })
  const upload = async ({ file, offset, bytes }: Chunk): Promise<void> => {
    const path = `${run}/${file}`
    const isKnown = positions.has(file) || (isNew && !mismatched.has(file))
    const line = isKnown ? encodeChunk(bytes) : undefined
    const from = positions.get(file)?.sizeOnHost ?? 0
    const expectedSize = from + (line?.length ?? 0)
    if (isKnown) positions.set(file, { bytes: offset + bytes.length, sizeOnHost: expectedSize })
    try {
      const session = await sessions.to(host)
      if (session.runStore === undefined) {
        failures = MAX_FAILURES
        return
      }
      if (line === undefined) {
        positions.set(file, await findUploadPosition(host, path, files.get(file), sessions))
        return
      }
      const size = await session.runStore({ verb: 'put', path, offset: from, bytes: line })
      const actualSize = size === undefined ? Number.NaN : Number(Buffer.from(size).toString().trim())
      if (size === undefined) failures = MAX_FAILURES
      else if (actualSize !== expectedSize) {
        failures += 1
        markMismatched(file)
      }
    } catch (error) {
      markMismatched(file)
      throw error
    }
  }
  const markMismatched = (file: string): void => {
    mismatched.add(file)
    positions.delete(file)
  }
  const uploadNextChunks = async (): Promise<void> => {
    try {
      await Promise.all(pendingChunks().map(upload))
    } catch (error) {
      if (!(error instanceof Unreachable)) failures = MAX_FAILURES
      failures += 1
      await sleep(RETRY_MS)
    }
  }
  /** True if a file must be uploaded now, because the host has no copy of it yet or the copy is far behind. */
  const isUrgent = (): boolean =>
    [...files].some(
      ([file, { length }]) =>
        length - (positions.get(file)?.bytes ?? -URGENT_BACKLOG_BYTES) >= URGENT_BACKLOG_BYTES,
    )
  return {
    isUrgent,
    needsUpload: (): boolean => failures < MAX_FAILURES && pendingChunks().length > 0,
    uploadNextChunks,
  }
}

/** Decides when to upload new journal entries to one host: together with a command, or after a delay. */
function createUploader(
  { isUrgent, needsUpload, uploadNextChunks }: ReturnType<typeof trackRemoteCopies>,
  sleep: (ms: number) => Promise<void>,
): Uploader {
  let working: Promise<void> | undefined
  const work = async (): Promise<void> => {
    while (needsUpload()) {
      await uploadNextChunks()
      if (!isFinishing && !isUrgent()) await waitForMoreData()
    }
  }
  let isFinishing = false
  let flush = (): void => undefined
  let canPiggyback = false
  const waitForMoreData = (): Promise<void> =>
    new Promise(resolve => {
      canPiggyback = false
      flush = resolve
      void sleep(PIGGYBACK_MS).then(() => (canPiggyback = true))
      void sleep(FLUSH_MS).then(resolve)
    })
  const wake = (beforeEffect = false): void => {
    if (isUrgent() || (beforeEffect && canPiggyback)) flush()
    working ??= Promise.resolve()
      .then(work)
      .catch(() => undefined)
      .finally(() => {
        working = undefined
        if (needsUpload()) wake()
      })
  }
  return {
    wake,
    async idle() {
      isFinishing = true
      flush()
      // The run is ending, so start the last upload in parallel with the upload that is still in progress.
      if (working !== undefined) await Promise.all([working, uploadNextChunks()])
      while (working !== undefined) await working
    },
  }
}

/** Returns how much of a file was already uploaded to a host. Empties the host's copy if its content differs. */
async function findUploadPosition(
  host: HostName,
  path: string,
  local: GrowingFile | undefined,
  sessions: Sessions,
): Promise<UploadPosition> {
  const stored = await downloadEncodedJournalCopy(host, path, sessions)
  const nothing = { bytes: 0, sizeOnHost: 0 }
  if (stored === undefined || local === undefined) return nothing
  try {
    const remote = decodeJournalCopy(stored)
    const isWhole = stored.length === 0 || stored.at(-1) === 10
    if (isWhole && remote.length <= local.length && remote.equals(local.bytes.subarray(0, remote.length)))
      return { bytes: remote.length, sizeOnHost: stored.length }
  } catch {
    // Reset a damaged copy too.
  }
  const session = await sessions.to(host)
  await session.runStore?.({ verb: 'new', path })
  return nothing
}

/** Chooses two hosts to store copies of the journal: the first by name, and another, preferably in another site. */
export function chooseJournalCopyHosts(
  hosts: readonly { readonly name: HostName; readonly site?: string }[],
): readonly HostName[] {
  const [first, ...others] = hosts.toSorted((a, b) => (a.name < b.name ? -1 : 1))
  if (first === undefined) return []
  const second = others.find(host => host.site !== first.site) ?? others[0]
  return second === undefined ? [first.name] : [first.name, second.name]
}

/**
 * Downloads and decodes a run's file from a host. Returns undefined if the host has no such file.
 * @throws Unreachable, or Error if the file is damaged
 */
export async function downloadRunFile(
  host: HostName,
  path: string,
  sessions: Sessions,
): Promise<Buffer | undefined> {
  const encoded = await downloadEncodedJournalCopy(host, path, sessions)
  return encoded && decodeJournalCopy(encoded)
}

/** Replaces a small file of a run on a host. @throws Unreachable */
export async function uploadRunFile(
  host: HostName,
  path: string,
  text: string,
  sessions: Sessions,
): Promise<void> {
  const session = await sessions.to(host)
  await session.runStore?.({ verb: 'new', path })
  await session.runStore?.({ verb: 'put', path, offset: 0, bytes: encodeChunk(Buffer.from(text)) })
}

async function downloadEncodedJournalCopy(
  host: HostName,
  path: string,
  sessions: Sessions,
): Promise<Buffer | undefined> {
  const session = await sessions.to(host)
  const chunks: Uint8Array[] = []
  for (let offset = 0; ;) {
    const chunk = await session.runStore?.({ verb: 'get', path, offset })
    if (chunk === undefined) return undefined
    if (chunk.length === 0) return Buffer.concat(chunks)
    chunks.push(chunk)
    offset += chunk.length
  }
}

/** Lists the runs that a host has copies of, oldest first. */
export async function listRunsStoredOnHost(host: HostName, sessions: Sessions): Promise<readonly string[]> {
  const session = await sessions.to(host)
  const names = Buffer.from((await session.runStore?.({ verb: 'list' })) ?? '').toString()
  const isRunId = (name: string): boolean => /^\w[\w.-]*$/.test(name)
  return names.split('\n').filter(isRunId).sort()
}
