import type { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { RegistryError } from '../../run/images.ts'
import type { RegistryResponse } from './connection.ts'
import { type CheckedRequest, discardBody, hasStatus, PATH_BASE } from './requests.ts'

/** Options of a request that carries data. Object stores can take minutes to move a large layer into place. */
const UPLOAD_OPTIONS = { timeoutMs: 900_000, isUnsafeToRetry: true } as const
const MAX_CHUNK_ATTEMPTS = 4
const CHUNKS_UNSUPPORTED_STATUSES = [400, 405, 411, 415, 416, 501]
const OCTET_STREAM = { 'content-type': 'application/octet-stream' }

/** @see https://github.com/opencontainers/distribution-spec/blob/main/spec.md#pushing-blobs */
export interface UploadApi {
  /** Tests whether the registry accepts pushes by starting an upload and cancelling it. */
  readonly acceptsPushes: (repository: string) => Promise<boolean>
  /** Mounts a blob from another repository. Returns false if the blob must be uploaded instead. */
  readonly mount: (repository: string, digest: string, from: string) => Promise<boolean>
  /** Uploads a blob, which the registry verifies against the digest. */
  readonly upload: (repository: string, digest: string, body: Readable, bytes?: number) => Promise<void>
}

/** An upload in progress. Every response names the location of the next request. */
interface Session {
  readonly purpose: string
  location: string
  readonly minChunkBytes: number
}

/**
 * Creates the functions that upload blobs to a registry.
 * @param chunkBytes if given, blobs are uploaded in chunks of this size; otherwise each blob is sent in one request
 */
export function createUploadApi(request: CheckedRequest, url: string, chunkBytes?: number): UploadApi {
  let acceptsChunks = true
  const startUpload = async (repository: string, query = ''): Promise<Session & { status: number }> => {
    const purpose = `${repository} push`
    const at = `/v2/${repository}/blobs/uploads/${query}`
    const reply = await discardBody(request(purpose, { method: 'POST', at }, [201, 202]))
    const minChunkBytes = Number(reply.headers.get('oci-chunk-min-length')) || 0
    const location = resolveNextUploadUrl(reply, at, chunkBytes === undefined ? undefined : url)
    return { purpose, location, minChunkBytes, status: reply.status }
  }
  /** Cancels a blob upload. Ignores failures, because the registry purges stale uploads itself. */
  const cancelUpload = ({ purpose, location }: Session): Promise<unknown> =>
    discardBody(request(purpose, { method: 'DELETE', at: location, waitMs: 0 }, [204])).catch(() => undefined)
  const finishUpload = async (session: Session, digest: string, body: Readable | Buffer, bytes?: number) => {
    const at = `${session.location}${session.location.includes('?') ? '&' : '?'}digest=${encodeURIComponent(digest)}`
    const headers = { ...OCTET_STREAM, ...(bytes !== undefined && { 'content-length': String(bytes) }) }
    const call = { method: 'PUT', at, headers, body, ...UPLOAD_OPTIONS } as const
    await discardBody(request(session.purpose, call, [201]))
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
        const session = await startUpload(repository, `?mount=${digest}&from=${encodeURIComponent(from)}`)
        if (session.status === 201) return true
        await cancelUpload(session)
      } catch (error) {
        if (!hasStatus(error, 400, 401, 403, 404)) throw error
      }
      return false
    },
    async upload(repository, digest, body, bytes) {
      const session = await startUpload(repository)
      if (chunkBytes === undefined) return finishUpload(session, digest, body, bytes)
      const size = Math.max(chunkBytes, session.minChunkBytes)
      if (bytes !== undefined && bytes <= size) return finishUpload(session, digest, await buffer(body))
      if (!acceptsChunks) return finishUpload(session, digest, body, bytes)
      try {
        let offset = 0
        for await (const chunk of splitIntoChunks(body, size)) {
          await sendChunk(request, url, session, chunk, offset)
          offset += chunk.length
        }
      } catch (error) {
        await cancelUpload(session)
        if (!hasStatus(error, ...CHUNKS_UNSUPPORTED_STATUSES)) throw error
        acceptsChunks = false
        // The registry does not support chunked uploads. Rethrow the error without its HTTP status: the caller then treats
        // it as temporary and retries, and the retry sends the blob in one piece.
        throw new RegistryError(error.message, error.help)
      }
      return finishUpload(session, digest, Buffer.alloc(0))
    },
  }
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
    const { purpose, location: at } = session
    const headers = { ...OCTET_STREAM, 'content-range': `${String(start)}-${String(end - 1)}` }
    const body = chunk.subarray(start - offset)
    try {
      const call = { method: 'PATCH', at, headers, body, ...UPLOAD_OPTIONS } as const
      session.location = resolveNextUploadUrl(await discardBody(request(purpose, call, [202, 204])), at, url)
      return
    } catch (error) {
      if (attemptsLeft === 0 || !(error instanceof RegistryError)) throw error
      const state = await discardBody(request(purpose, { method: 'GET', at }, [204])).catch(() => undefined)
      const lastByte = Number(/-(\d+)$/.exec(state?.headers.get('range') ?? '')?.[1])
      // The registry reports an upload without any data as the range '0-0'.
      start = lastByte === 0 ? 0 : lastByte + 1
      if (state === undefined || !(start >= offset && start <= end)) throw error
      session.location = resolveNextUploadUrl(state, at, url)
    }
  }
}

/**
 * Returns the address for an upload's next request, from the `Location` header. Normally returns only the path, because a
 * registry behind a TLS proxy reports the wrong scheme or host.
 * @param url the registry's URL; pass it to get a full URL when the header points to another HTTPS server
 */
function resolveNextUploadUrl({ headers }: RegistryResponse, requestedPath: string, url?: string): string {
  const location = new URL(headers.get('location') ?? requestedPath, new URL(requestedPath, url ?? PATH_BASE))
  const isOnOtherServer =
    url !== undefined && location.protocol === 'https:' && location.hostname !== new URL(url).hostname
  return isOnOtherServer ? location.href : `${location.pathname}${location.search}`
}

async function* splitIntoChunks(body: AsyncIterable<Buffer>, size: number): AsyncIterable<Buffer> {
  let pieces: Buffer[] = []
  let length = 0
  for await (const piece of body) {
    pieces.push(piece)
    length += piece.length
    if (length < size) continue
    yield Buffer.concat(pieces)
    pieces = []
    length = 0
  }
  if (length > 0) yield Buffer.concat(pieces)
}
