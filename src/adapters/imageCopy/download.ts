import { createHash } from 'node:crypto'
import { formatPullScope } from './login.ts'
import { findAlgorithm } from './manifest.ts'
import type { CheckedRequest } from './requests.ts'
import type { RegistryResponse } from './response.ts'

/** Number of times that one download is continued after its connection broke. */
const MAX_CONTINUATIONS = 8

/** Thrown if an image is incomplete or corrupt in the source registry. */
export class IncompleteImageError extends Error {
  override readonly name = 'NotWhole'
}

export interface Download {
  /** The blob's content. If the content does not match the digest, the stream throws instead of ending normally. */
  readonly body: AsyncIterable<Buffer>
  readonly bytes?: number
  readonly receivedBytes: () => number
  /** Returns the error that ended the download, if any. Errors in the code that consumes `body` are not included. */
  readonly failure: () => Error | undefined
  readonly close: () => void
}

/** Streams a blob. If the connection breaks, asks for the rest with a `Range` header. Returns null if the blob is missing. */
export async function downloadBlob(
  request: CheckedRequest,
  host: string,
  repository: string,
  digest: string,
): Promise<Download | null> {
  const first = await requestBlob(request, repository, digest, 0)
  if (first === null) return null
  const bytes = Number(first.headers.get('content-length') ?? Number.NaN)
  const algorithm = findAlgorithm(digest)
  const hash = createHash(algorithm ?? 'sha256')
  let reply = first
  let received = 0
  let isClosed = false
  let failure: Error | undefined
  const requireDigest = (): void => {
    if (algorithm !== undefined && `${algorithm}:${hash.digest('hex')}` !== digest)
      throw new IncompleteImageError(`${host} returns corrupt data for layer ${digest}: its checksum differs`)
  }
  async function* readChunks(): AsyncGenerator<Buffer> {
    for (let attemptsLeft = MAX_CONTINUATIONS; ; attemptsLeft--) {
      // 206 means that the server sends only the remaining bytes. Otherwise it ignored `Range` and sends the whole blob
      // again.
      let position = reply.status === 206 ? received : 0
      try {
        for (let chunk = await reply.body.read(); chunk; chunk = await reply.body.read()) {
          const fresh = chunk.subarray(Math.max(0, received - position))
          position += chunk.length
          if (fresh.length === 0) continue
          received += fresh.length
          hash.update(fresh)
          if (received === bytes) requireDigest()
          yield fresh
        }
        if (received !== bytes || bytes === 0) requireDigest()
        return
      } catch (error) {
        const isOver = attemptsLeft === 0 || isClosed || error instanceof IncompleteImageError
        const next = isOver ? null : await requestBlob(request, repository, digest, received)
        if (next === null) throw error
        reply = next
      }
    }
  }
  const chunks = readChunks()
  const read = () => {
    const chunk = chunks.next()
    chunk.catch((error: unknown) => (failure = error as Error))
    return chunk
  }
  return {
    // Expose only `next`. With access to the generator's `throw`, the consumer could inject its own errors into the download.
    body: { [Symbol.asyncIterator]: () => ({ next: read }) },
    ...(Number.isInteger(bytes) && { bytes }),
    receivedBytes: () => received,
    failure: () => failure,
    close() {
      isClosed = true
      reply.body.destroy()
    },
  }
}

async function requestBlob(
  request: CheckedRequest,
  repository: string,
  digest: string,
  offset: number,
): Promise<RegistryResponse | null> {
  const headers = offset === 0 ? {} : { range: `bytes=${String(offset)}-` }
  const at = `/v2/${repository}/blobs/${digest}`
  const reply = await request(formatPullScope(repository), { method: 'GET', at, headers }, [200, 206, 404])
  if (reply.status === 404) {
    await reply.body.dump()
    return null
  }
  return reply
}
