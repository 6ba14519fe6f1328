import { createReadStream } from 'node:fs'
import { type Bytes, StoreError } from '../../run/store.ts'
import type { FileRange } from '../../run/runtime.ts'

/**
 * Chunk size for reading a file to upload. When a file goes to several hosts, each upload reads the file itself, because sharing
 * the chunks between uploads causes more garbage collection.
 */
const PIECE_BYTES = 128 * 1024

export async function* streamFileRange(range: Pick<FileRange, 'file' | 'from' | 'length'>): Bytes {
  const { file, from, length } = range
  if (length === 0) return
  let sent = 0
  const parts = createReadStream(file, { start: from, end: from + length - 1, highWaterMark: PIECE_BYTES })
  try {
    for await (const bytes of parts as AsyncIterable<Buffer>) {
      sent += bytes.length
      yield bytes
    }
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error)
    throw new StoreError(`${file} cannot be read: ${reason}`, 'restore the file, then resume the run')
  }
  if (sent < length)
    throw new StoreError(
      `${file} has changed since the plan was made`,
      'restore the original file, or make a new plan',
    )
}
