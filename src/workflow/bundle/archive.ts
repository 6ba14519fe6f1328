import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { PassThrough, type Readable } from 'node:stream'
import { createGunzip } from 'node:zlib'
import type { ReadEntry } from 'tar'

export async function hashFile(path: string): Promise<string> {
  const hash = createHash('sha256')
  for await (const chunk of createReadStream(path, { highWaterMark: 1024 * 1024 }) as AsyncIterable<Buffer>)
    hash.update(chunk)
  return hash.digest('hex')
}

export interface SavedImages {
  readonly names: readonly string[]
  /** Disk space that the images need after `docker load`. containerd stores both the compressed and the unpacked layers. */
  readonly unpackedBytes: number
}

const GZIP_MAGIC = Buffer.from([0x1f, 0x8b, 0x08])
const ZSTD_MAGIC = Buffer.from([0x28, 0xb5, 0x2f, 0xfd])
/** Assumed compression ratio of a zstd image layer. Node 20 cannot decompress zstd to measure the real size. */
const ZSTD_RATIO = 4

/** Reads a `docker save` archive. Returns undefined if the file is damaged or is not such an archive. */
export async function readImageArchive(path: string): Promise<SavedImages | undefined> {
  const { Parser } = await import('tar')
  const sizes: Promise<number>[] = []
  let manifest: Promise<Buffer> | undefined
  const parser = new Parser({
    strict: true,
    onReadEntry(entry) {
      if (entry.path === 'manifest.json') manifest = entry.concat()
      else sizes.push(estimatePackedPlusUnpackedSize(entry).catch(() => Number.NaN))
    },
  })
  try {
    await new Promise((resolve, reject) => {
      parser.on('error', reject).on('end', resolve)
      createReadStream(path).on('error', reject).pipe(parser)
    })
    const unpackedBytes = (await Promise.all(sizes)).reduce((sum, size) => sum + size, 0)
    if (manifest === undefined || Number.isNaN(unpackedBytes)) return undefined
    const items = JSON.parse((await manifest).toString()) as readonly {
      readonly RepoTags?: readonly string[] | null
    }[]
    return { names: items.flatMap(item => item.RepoTags ?? []), unpackedBytes }
  } catch {
    return undefined
  }
}

/**
 * Returns the disk space that one file of an image archive needs. For a compressed layer (Docker Engine 29 and later), this
 * is the compressed size plus the unpacked size.
 */
async function estimatePackedPlusUnpackedSize(entry: ReadEntry): Promise<number> {
  const stream = entry.pipe(new PassThrough())
  const head = await peekStream(stream, ZSTD_MAGIC.length)
  if (!head.subarray(0, GZIP_MAGIC.length).equals(GZIP_MAGIC)) {
    stream.resume()
    return head.equals(ZSTD_MAGIC) ? entry.size * (1 + ZSTD_RATIO) : entry.size
  }
  let bytes = entry.size
  try {
    for await (const chunk of stream.pipe(createGunzip()) as AsyncIterable<Buffer>) bytes += chunk.length
  } finally {
    // Drain the stream, or the tar parser would wait forever for the rest of a damaged layer.
    stream.unpipe().resume()
  }
  return bytes
}

function peekStream(stream: Readable, count: number): Promise<Buffer> {
  return new Promise(resolve => {
    const finish = (head: Buffer): void => {
      stream.off('readable', read)
      resolve(head)
    }
    const read = (): void => {
      const head = stream.read(count) as Buffer | null
      if (head === null) return
      finish(head)
      stream.unshift(head)
    }
    stream.on('readable', read).once('end', () => finish(Buffer.alloc(0)))
  })
}
