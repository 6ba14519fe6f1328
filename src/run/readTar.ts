import type { ReadEntry } from 'tar'
import { releaseBehind } from './bytes.ts'
import { decompressIfNeeded } from './decompress.ts'
import type { Bytes } from './store.ts'

/** An archive is malformed. The message completes the sentence 'NAME is corrupt: …'. */
export class CorruptArchiveError extends Error {}

export interface TarEntry {
  readonly path: string
  readonly size: number
}

const MAX_ENTRY_TEXT_BYTES = 64 * 1024 ** 2

/**
 * Streams through a tar archive once, in constant memory.
 * @param onFile called for each file; may return a callback to receive the file's whole text
 * @throws CorruptArchiveError if the bytes are not a tar archive, or a file whose text is wanted is too large
 */
export async function readTar(
  bytes: Bytes,
  onFile: (file: TarEntry) => ((text: string) => void) | undefined,
): Promise<void> {
  const tooLarge: string[] = []
  await readTarEntries(bytes, async entry => {
    if (entry.type === 'Directory') return
    const onText = onFile({ path: entry.path.replace(/^\.\//, ''), size: entry.size })
    if (onText && entry.size > MAX_ENTRY_TEXT_BYTES) tooLarge.push(entry.path)
    else onText?.(await readText(entry))
  })
  if (tooLarge[0] !== undefined)
    throw new CorruptArchiveError(`its file ${tooLarge[0]} is too large to be read`)
}

async function readText(entry: ReadEntry): Promise<string> {
  const copies: Buffer[] = []
  for await (const piece of entry.body) copies.push(Buffer.from(piece))
  return Buffer.concat(copies).toString('utf8')
}

/**
 * Like `readTar`, but passes each entry's content as a stream. Each chunk of that stream is freed when the next chunk is read.
 */
export async function readTarEntries(
  bytes: Bytes,
  onEntry: (entry: ReadEntry) => Promise<void>,
): Promise<void> {
  const { entries } = await import('tar')
  const source = keepOpen(bytes)
  let damage: Error | undefined
  try {
    // Decompress the stream ourselves. The `tar` library stops reading at the archive's end marker, so it would never verify the
    // gzip checksum that follows.
    const archive = keepOpen(releaseBehind((await decompressIfNeeded(source)).content))
    for await (const entry of entries(archive, { strict: true })) await onEntry(entry)
    await archive.readToEnd()
  } catch (error) {
    if (!isFromTarOrZlib(error)) throw error
    damage = error
  }
  // Read the rest even after a parse error, so that the caller can still compute the checksum of the whole file.
  if ((await source.readToEnd()) === 0) throw new CorruptArchiveError('it is empty')
  if (damage) throw new CorruptArchiveError(`it is not a readable tar archive (${damage.message})`)
}

function isFromTarOrZlib(error: unknown): error is Error {
  return (
    error instanceof Error &&
    ('tarCode' in error || ('code' in error && /^Z(STD)?_/.test(String(error.code))))
  )
}

/** Wraps a stream so that a reader that stops early does not close it. `readToEnd` returns the stream's whole size. */
function keepOpen(bytes: Bytes): Bytes & { readToEnd(): Promise<number> } {
  const iterator = bytes[Symbol.asyncIterator]()
  let size = 0
  const next = async (): Promise<IteratorResult<Uint8Array>> => {
    const piece = await iterator.next()
    if (!piece.done) size += piece.value.length
    return piece
  }
  return {
    [Symbol.asyncIterator]: () => ({ next }),
    async readToEnd() {
      while (!(await next()).done);
      return size
    },
  }
}
