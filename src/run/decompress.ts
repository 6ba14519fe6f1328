import { pipeline } from 'node:stream'
import { createGunzip, createZstdDecompress } from 'node:zlib'
import type { Bytes } from './store.ts'

const COMPRESSIONS = [
  { magic: Buffer.from([0x1f, 0x8b, 0x08]), createDecompressor: createGunzip },
  { magic: Buffer.from([0x28, 0xb5, 0x2f, 0xfd]), createDecompressor: createZstdDecompress },
]
const MAGIC_BYTES = 4

/** Decompresses a stream if it begins like gzip or zstd, and otherwise passes it on unchanged. */
export async function decompressIfNeeded(
  bytes: Bytes,
): Promise<{ readonly wasCompressed: boolean; readonly content: Bytes }> {
  const iterator = bytes[Symbol.asyncIterator]()
  let head = Buffer.alloc(0)
  while (head.length < MAGIC_BYTES) {
    const piece = await iterator.next()
    if (piece.done) break
    head = Buffer.concat([head, piece.value])
  }
  async function* replay(): Bytes {
    yield head
    yield* { [Symbol.asyncIterator]: () => iterator }
  }
  const compression = COMPRESSIONS.find(({ magic }) => head.subarray(0, magic.length).equals(magic))
  if (compression === undefined) return { wasCompressed: false, content: replay() }
  // Ignore errors in the callback, because the returned stream throws the same error to its reader.
  return {
    wasCompressed: true,
    content: pipeline(replay(), compression.createDecompressor(), () => undefined),
  }
}
