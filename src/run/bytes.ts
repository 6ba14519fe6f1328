import type { Bytes } from './store.ts'

/** Creates a reader that takes counted bytes off a stream. It returns fewer only at the stream's end. */
export function createReader(bytes: Bytes) {
  const iterator = bytes[Symbol.asyncIterator]()
  let unread: Uint8Array = new Uint8Array()
  const isAtEnd = async (): Promise<boolean> => {
    while (unread.length === 0) {
      const next = await iterator.next()
      if (next.done) return true
      unread = next.value
    }
    return false
  }
  const takeUnread = (count: number): Uint8Array => {
    const piece = unread.subarray(0, count)
    unread = unread.subarray(piece.length)
    return piece
  }
  /** Returns the bytes in the pieces in which they came, without copying them. */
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
      return only ? Buffer.from(only.buffer, only.byteOffset, only.length) : Buffer.concat(pieces)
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

/** Regroups a stream into chunks of `size` bytes. A chunk is passed on only once the stream has gone on, or has ended well. */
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
