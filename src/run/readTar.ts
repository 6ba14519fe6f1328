import type { Bytes } from './store.ts'
import { toError } from '../hosts/errors.ts'

/** An archive is malformed. The message completes the sentence 'NAME is corrupt: …'. */
export class CorruptArchiveError extends Error {}

export interface TarEntry {
  readonly path: string
  readonly size: number
}

/**
 * Streams through a tar archive once, in constant memory.
 * @param onFile called for each file; may return a callback to receive the file's whole text
 * @throws CorruptArchiveError if the bytes are not a tar archive
 */
export async function readTar(
  bytes: Bytes,
  onFile: (file: TarEntry) => ((text: string) => void) | undefined,
): Promise<void> {
  const { Parser } = await import('tar')
  const errors: Error[] = []
  const parser = new Parser({
    strict: true,
    onReadEntry(entry) {
      const path = entry.path.replace(/^\.\//, '')
      const onText = entry.type === 'Directory' ? undefined : onFile({ path, size: entry.size })
      if (onText) {
        const pieces: Buffer[] = []
        entry.on('data', piece => pieces.push(piece))
        entry.on('end', () => onText(Buffer.concat(pieces).toString('utf8')))
      }
      entry.resume()
    },
  })
  parser.on('error', (error: unknown) => errors.push(toError(error)))
  const isBroken = (): boolean => errors.length > 0
  let size = 0
  // Keep consuming the stream after a parse error, so that the caller can still compute the checksum of the whole file.
  for await (const piece of bytes) {
    size += piece.length
    const isFull =
      errors.length === 0 && !parser.write(Buffer.from(piece.buffer, piece.byteOffset, piece.byteLength))
    if (isFull && !isBroken())
      await new Promise(resolve => {
        parser.once('drain', resolve)
        parser.once('error', resolve)
      })
  }
  if (errors.length === 0)
    await new Promise(resolve => {
      parser.once('end', resolve)
      parser.once('error', resolve)
      parser.end()
    })
  const [first] = errors
  if (first) throw new CorruptArchiveError(`it is no readable tar (${first.message})`)
  if (size === 0) throw new CorruptArchiveError('it is empty')
}
