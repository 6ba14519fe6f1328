import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { decompressIfNeeded } from '../../run/decompress.ts'
import { readTarEntries } from '../../run/readTar.ts'
import { type Bytes, MAX_TEXT_BYTES } from '../../run/store.ts'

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

/** Reads a `docker save` archive. Returns undefined if the file is damaged or is not such an archive. */
export async function readImageArchive(path: string): Promise<SavedImages | undefined> {
  let unpackedBytes = 0
  let manifest = ''
  try {
    await readTarEntries(createReadStream(path), async entry => {
      if (entry.path === 'manifest.json') manifest = entry.size > MAX_TEXT_BYTES ? '' : await entry.text()
      else unpackedBytes += entry.size + (await measureDecompressedSize(entry.body))
    })
    const items = JSON.parse(manifest) as readonly { readonly RepoTags?: readonly string[] | null }[]
    return { names: items.flatMap(item => item.RepoTags ?? []), unpackedBytes }
  } catch {
    return undefined
  }
}

/** Returns the unpacked size of a compressed layer (Docker Engine 29 and later), and 0 for any other file. */
async function measureDecompressedSize(file: Bytes): Promise<number> {
  const { wasCompressed, content } = await decompressIfNeeded(file)
  let bytes = 0
  if (wasCompressed) for await (const piece of content) bytes += piece.length
  return bytes
}
