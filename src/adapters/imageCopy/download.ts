import { Readable } from 'node:stream'
import { RegistryError } from '../../run/images.ts'
import type { RegistryResponse } from './connection.ts'
import type { CheckedRequest } from './requests.ts'

const REDIRECTS = [301, 302, 303, 307, 308]
const MAX_REDIRECTS = 5
/** Number of times that one download is continued after its connection broke. */
const MAX_CONTINUATIONS = 8

export interface Download {
  readonly body: Readable
  readonly bytes?: number
}

/** Streams a blob. If the connection breaks, asks for the rest with a `Range` header. Returns null if the blob is missing. */
export async function downloadBlob(
  request: CheckedRequest,
  repository: string,
  digest: string,
): Promise<Download | null> {
  const first = await requestBlob(request, repository, digest, 0)
  if (first === null) return null
  let reply = first
  async function* readChunks(): AsyncIterable<Buffer> {
    let received = 0
    for (let attemptsLeft = MAX_CONTINUATIONS; ; attemptsLeft--) {
      // 206 means that the server sends only the remaining bytes. Otherwise it ignored `Range` and sends the whole blob
      // again.
      let position = reply.status === 206 ? received : 0
      try {
        for await (const chunk of reply.body as AsyncIterable<Buffer>) {
          const fresh = chunk.subarray(Math.max(0, received - position))
          position += chunk.length
          received += fresh.length
          if (fresh.length > 0) yield fresh
        }
        return
      } catch (error) {
        const next =
          attemptsLeft === 0 || body.destroyed
            ? null
            : await requestBlob(request, repository, digest, received)
        if (next === null) throw error
        reply = next
      }
    }
  }
  const body: Readable = Readable.from(readChunks(), { objectMode: false })
  body.once('close', () => reply.body.destroy())
  const bytes = Number(first.headers.get('content-length') ?? Number.NaN)
  return { body, ...(Number.isInteger(bytes) && { bytes }) }
}

/** Follows redirects, since the registry may redirect to an object store, which may redirect again. */
async function requestBlob(
  request: CheckedRequest,
  repository: string,
  digest: string,
  offset: number,
): Promise<RegistryResponse | null> {
  const headers = offset === 0 ? {} : { range: `bytes=${String(offset)}-` }
  let at = `/v2/${repository}/blobs/${digest}`
  for (let hops = 0; hops < MAX_REDIRECTS; hops++) {
    const expected = [200, 206, 404, ...REDIRECTS]
    const reply = await request(`${repository} pull`, { method: 'GET', at, headers }, expected)
    if (reply.status === 200 || reply.status === 206) {
      // Add a no-op listener, so that a stream error cannot crash the process before the caller starts reading the body.
      reply.body.on('error', () => undefined)
      return reply
    }
    await reply.body.dump()
    if (reply.status === 404) return null
    const location = reply.headers.get('location') ?? ''
    at = URL.canParse(at) ? new URL(location, at).href : location
  }
  throw new RegistryError(
    `the download of ${digest} in ${repository} is redirected too often`,
    "check the registry's storage settings",
  )
}
