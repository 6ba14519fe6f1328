import type { Bytes } from './store.ts'

/**
 * The stream chunks that may be freed without waiting for the garbage collector. V8 lets 64 MB of unused buffers pile up, and
 * then runs a slow full collection: https://github.com/nodejs/node/issues/61967
 * To avoid that, a chunk's producer calls `handOver`, and its last reader calls `release`. If either call is missing, the chunk
 * is garbage-collected as usual.
 */
const handedOver = new WeakSet<Uint8Array>()

/**
 * Declares that the producer of a stream chunk no longer uses it, so that `release` may free it. Has no effect on a slice of a
 * larger buffer, such as Node's shared buffer pool.
 */
export function handOver<Piece extends Uint8Array>(piece: Piece): Piece {
  if (piece.length === piece.buffer.byteLength) handedOver.add(piece)
  return piece
}

/** Frees a stream chunk immediately if it was passed to `handOver`. The chunk and all slices of it are empty afterwards. */
export function release(piece: Uint8Array): void {
  if (handedOver.delete(piece)) (piece.buffer as ArrayBuffer).transfer(0)
}

/** Passes a stream through, and frees each chunk when the consumer asks for the next chunk. The consumer must not keep chunks. */
export async function* releaseBehind(bytes: Bytes): Bytes {
  for await (const piece of bytes) {
    yield piece
    release(piece)
  }
}

const NO_BYTES: Uint8Array = new Uint8Array()

/** Creates a reader that reads a given number of bytes from a stream. It returns fewer only at the end of the stream. */
export function createReader(bytes: Bytes) {
  const iterator = bytes[Symbol.asyncIterator]()
  let unread = NO_BYTES
  /** The current chunk of the stream, if it is safe to free. Undefined once we have returned a slice of the chunk to a caller. */
  let unshared: Uint8Array | undefined
  const isAtEnd = async (): Promise<boolean> => {
    while (unread.length === 0) {
      if (unshared) release(unshared)
      const next = await iterator.next()
      if (next.done) return true
      unread = unshared = next.value
    }
    return false
  }
  const takeUnread = (count: number): Uint8Array => {
    const piece = count < unread.length ? unread.subarray(0, count) : unread
    unread = count < unread.length ? unread.subarray(count) : NO_BYTES
    unshared = undefined
    return piece
  }
  /** Reads up to `count` bytes, and returns them as a list of the stream's own chunks, to avoid copying. */
  const listPieces = async (count: number): Promise<Uint8Array[]> => {
    const pieces: Uint8Array[] = []
    for (let left = count; left > 0 && !(await isAtEnd()); left -= pieces.at(-1)?.length ?? 0)
      pieces.push(takeUnread(left))
    return pieces
  }
  return {
    isAtEnd,
    listPieces,
    async collect(count: number): Promise<Buffer> {
      const pieces = await listPieces(count)
      const [only] = pieces.length === 1 ? pieces : []
      if (only) return Buffer.from(only.buffer, only.byteOffset, only.length)
      const joined = Buffer.concat(pieces)
      pieces.forEach(release)
      return joined
    },
    /**
     * Reads bytes into `buffer`, so that the caller can reuse one buffer for a whole stream. Returns the filled part of the
     * buffer.
     */
    async fill(buffer: Uint8Array): Promise<Uint8Array> {
      let filled = 0
      while (filled < buffer.length && !(await isAtEnd())) {
        const fitting = unread.subarray(0, buffer.length - filled)
        buffer.set(fitting, filled)
        filled += fitting.length
        unread = unread.subarray(fitting.length)
      }
      return buffer.subarray(0, filled)
    },
    async *stream(count: number): Bytes {
      for (let left = count; left > 0 && !(await isAtEnd());) {
        const piece = takeUnread(left)
        left -= piece.length
        yield piece
      }
    },
    close: async (): Promise<unknown> => iterator.return?.(),
  }
}

export type ByteReader = ReturnType<typeof createReader>

/**
 * Regroups a stream into chunks of `size` bytes. A chunk is yielded only after more data has arrived or the stream has ended
 * cleanly. So if the stream fails at its end, as on a wrong checksum, the consumer never gets the last chunk.
 */
export async function* rechunk(bytes: Bytes, size: number): Bytes {
  const reader = createReader(bytes)
  try {
    for (let isLast = await reader.isAtEnd(); !isLast;) {
      const chunk = await reader.collect(size)
      isLast = await reader.isAtEnd()
      yield chunk
    }
  } finally {
    await reader.close()
  }
}

export const countBytes = (pieces: readonly Uint8Array[]): number =>
  pieces.reduce((sum, { length }) => sum + length, 0)

/** Reads a stream as text. Returns undefined, and stops reading, once it has more than `maxBytes`. */
export async function readLimitedText(bytes: Bytes, maxBytes: number): Promise<string | undefined> {
  const reader = createReader(bytes)
  try {
    const pieces = await reader.listPieces(maxBytes)
    return (await reader.isAtEnd()) ? Buffer.concat(pieces).toString('utf8') : undefined
  } finally {
    await reader.close()
  }
}
