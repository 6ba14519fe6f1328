import { Readable } from 'node:stream'
import { RegistryError } from '../../run/images.ts'
import { formatPullScope, formatPushScope } from './login.ts'
import { type CheckedRequest, discardBody, hasStatus, PATH_BASE } from './requests.ts'
import type { RegistryResponse } from './response.ts'

/** Options of a request that carries data. Object stores can take minutes to move a large layer into place. */
const UPLOAD_OPTIONS = { timeoutMs: 900_000, isUnsafeToRetry: true } as const
const MAX_CHUNK_ATTEMPTS = 4
const CHUNKS_UNSUPPORTED_STATUSES = [400, 405, 411, 415, 416, 501]
/** NGINX refuses larger bodies by default, so chunks shrink to this size and no further. */
const MIN_CHUNK_BYTES = 1024 * 1024
const OCTET_STREAM = { 'content-type': 'application/octet-stream' }

/** @see https://github.com/opencontainers/distribution-spec/blob/main/spec.md#pushing-blobs */
export interface UploadApi {
  /** Tests whether the registry accepts pushes by starting an upload and cancelling it. */
  readonly acceptsPushes: (repository: string) => Promise<boolean>
  /** Mounts a blob from another repository. Returns false if the blob must be uploaded instead. */
  readonly mount: (repository: string, digest: string, from: string) => Promise<boolean>
  /** Uploads a blob, which the registry verifies against the digest. */
  readonly upload: (
    repository: string,
    digest: string,
    body: AsyncIterable<Buffer>,
    bytes?: number,
  ) => Promise<void>
}

/** An upload in progress. Every response names the location of the next request. */
interface Session {
  readonly scope: string
  location: string
  readonly minChunkBytes: number
}

/** @param chunkBytes if given, blobs are uploaded in chunks of this size; otherwise each blob is sent in one request */
export function createUploadApi(request: CheckedRequest, url: string, chunkBytes?: number): UploadApi {
  let acceptsChunks = chunkBytes !== undefined
  let maxBodyBytes = chunkBytes ?? MIN_CHUNK_BYTES
  const startUpload = async (
    repository: string,
    query = '',
    scope = formatPushScope(repository),
  ): Promise<Session & { status: number }> => {
    const at = `/v2/${repository}/blobs/uploads/${query}`
    const reply = await discardBody(request(scope, { method: 'POST', at }, [201, 202]))
    const minChunkBytes = Number(reply.headers.get('oci-chunk-min-length')) || 0
    const location = resolveNextUploadUrl(reply, at, chunkBytes === undefined ? undefined : url)
    return { scope, location, minChunkBytes, status: reply.status }
  }
  /** Cancels a blob upload. Ignores failures, because the registry purges stale uploads itself. */
  const cancelUpload = ({ scope, location }: Session): Promise<unknown> =>
    discardBody(request(scope, { method: 'DELETE', at: location, waitMs: 0 }, [204])).catch(() => undefined)
  const finishUpload = async (session: Session, digest: string, body: Readable | Buffer, bytes?: number) => {
    const at = `${session.location}${session.location.includes('?') ? '&' : '?'}digest=${encodeURIComponent(digest)}`
    const headers = { ...OCTET_STREAM, ...(bytes !== undefined && { 'content-length': String(bytes) }) }
    const call = { method: 'PUT', at, headers, body, ...UPLOAD_OPTIONS } as const
    await discardBody(request(session.scope, call, [201, 204]))
  }
  return {
    async acceptsPushes(repository) {
      try {
        await cancelUpload(await startUpload(repository))
        return true
      } catch (error) {
        if (hasStatus(error, 405)) return false
        throw error
      }
    },
    async mount(repository, digest, from) {
      try {
        const scope = `${formatPushScope(repository)} ${formatPullScope(from)}`
        const query = `?mount=${digest}&from=${encodeURIComponent(from)}`
        const session = await startUpload(repository, query, scope)
        if (session.status === 201) return true
        await cancelUpload(session)
      } catch (error) {
        if (!(error instanceof RegistryError) || error.status === undefined) throw error
      }
      return false
    },
    async upload(repository, digest, body, bytes) {
      const [algorithm = ''] = digest.split(':')
      const query = algorithm === 'sha256' ? '' : `?digest-algorithm=${algorithm}`
      const session = await startUpload(repository, query)
      const size = Math.max(maxBodyBytes, session.minChunkBytes)
      const isSmall = bytes !== undefined && bytes <= size
      const isChunked = acceptsChunks && !isSmall
      try {
        if (isSmall) await finishUpload(session, digest, await readAll(body))
        else if (isChunked) {
          let offset = 0
          for await (const chunk of splitIntoChunks(body, size)) {
            await sendChunk(request, url, session, chunk, offset)
            offset += chunk.length
          }
          await finishUpload(session, digest, Buffer.alloc(0))
        } else await finishUpload(session, digest, Readable.from(body, { objectMode: false }), bytes)
      } catch (error) {
        await cancelUpload(session)
        const sentBytes = isSmall ? bytes : size
        if (acceptsChunks && hasStatus(error, 413) && sentBytes > MIN_CHUNK_BYTES)
          maxBodyBytes = Math.min(maxBodyBytes, Math.max(MIN_CHUNK_BYTES, Math.floor(sentBytes / 4)))
        else if (isChunked && hasStatus(error, ...CHUNKS_UNSUPPORTED_STATUSES)) acceptsChunks = false
        else throw error
        // Drop the HTTP status from the error, so that the caller retries the upload with the chunk settings changed above.
        throw new RegistryError(error.message, error.help)
      }
    },
  }
}

async function readAll(body: AsyncIterable<Buffer>): Promise<Buffer> {
  const pieces: Buffer[] = []
  for await (const piece of body) pieces.push(piece)
  return Buffer.concat(pieces)
}

/** Sends one chunk. If the connection breaks, asks the registry how much has arrived and sends the rest. */
async function sendChunk(
  request: CheckedRequest,
  url: string,
  session: Session,
  chunk: Buffer,
  offset: number,
): Promise<void> {
  const end = offset + chunk.length
  for (let [start, attemptsLeft] = [offset, MAX_CHUNK_ATTEMPTS - 1]; start < end; attemptsLeft--) {
    const { scope, location: at } = session
    const headers = { ...OCTET_STREAM, 'content-range': `${String(start)}-${String(end - 1)}` }
    const body = chunk.subarray(start - offset)
    try {
      const call = { method: 'PATCH', at, headers, body, ...UPLOAD_OPTIONS } as const
      const reply = await discardBody(request(scope, call, [201, 202, 204]))
      session.location = resolveNextUploadUrl(reply, at, url)
      return
    } catch (error) {
      if (attemptsLeft === 0 || !(error instanceof RegistryError)) throw error
      const state = await discardBody(request(scope, { method: 'GET', at }, [204])).catch(() => undefined)
      const lastByte = Number(/-(\d+)$/.exec(state?.headers.get('range') ?? '')?.[1])
      // The range '0-0' means that the registry has received no data yet, not one byte.
      start = lastByte === 0 ? 0 : lastByte + 1
      if (state === undefined || !(start >= offset && start <= end)) throw error
      session.location = resolveNextUploadUrl(state, at, url)
    }
  }
}

/**
 * Returns the address for an upload's next request, from the `Location` header. The scheme and host are normally dropped, because
 * a registry behind a TLS proxy reports them wrongly.
 * @param url the registry's URL. If given, an address on another HTTPS server is returned in full.
 */
function resolveNextUploadUrl({ headers }: RegistryResponse, requestedPath: string, url?: string): string {
  const location = new URL(headers.get('location') ?? requestedPath, new URL(requestedPath, url ?? PATH_BASE))
  const isOnOtherServer =
    url !== undefined && location.protocol === 'https:' && location.hostname !== new URL(url).hostname
  return isOnOtherServer ? location.href : `${location.pathname}${location.search}`
}

/** Splits a stream into chunks of `size` bytes. The last chunk may be shorter. Each chunk overwrites the previous chunk's buffer. */
async function* splitIntoChunks(body: AsyncIterable<Buffer>, size: number): AsyncIterable<Buffer> {
  const chunk = Buffer.allocUnsafe(size)
  let length = 0
  for await (const piece of body)
    for (let offset = 0; offset < piece.length;) {
      const copied = piece.copy(chunk, length, offset)
      offset += copied
      length = (length + copied) % size
      if (length === 0) yield chunk
    }
  if (length > 0) yield chunk.subarray(0, length)
}
