import type { Readable } from 'node:stream'
import { type OpenImageRegistry, RegistryError } from '../../run/images.ts'
import { type AuthenticatedClient, createAuthenticatedClient, OWN_API, extractErrorMessage } from './login.ts'
import {
  getManifestRejectionAdvice,
  computeManifestDigest,
  type Manifest,
  MANIFEST_TYPES,
} from './manifest.ts'
import {
  type RegistryRequest,
  type RegistryResponse,
  type RegistryConnectionOptions,
  connectToRegistry,
} from './connection.ts'

/**
 * Client for the registry API, covering what image copying needs. Methods return null for "not found" and throw
 * `RegistryError` for other failures.
 * @see https://distribution.github.io/distribution/spec/api/
 */
export interface Registry {
  readonly host: string
  /** Lists all repository names, such as 'team/app'. */
  readonly repositories: () => AsyncIterable<string>
  /** Lists a repository's tags. Yields nothing if the repository does not exist. */
  readonly tags: (repository: string) => AsyncIterable<string>
  /** Returns the manifest digest for a tag or digest. */
  readonly digestOf: (repository: string, reference: string) => Promise<string | null>
  readonly manifest: (repository: string, digest: string) => Promise<Manifest | null>
  readonly put: (repository: string, reference: string, manifest: Manifest) => Promise<void>
  readonly hasBlob: (repository: string, digest: string) => Promise<boolean>
  readonly blob: (
    repository: string,
    digest: string,
  ) => Promise<{ readonly body: Readable; readonly bytes?: number } | null>
  /** Tests whether the registry accepts pushes by starting an upload and cancelling it. */
  readonly takesPushes: (repository: string) => Promise<boolean>
  /** Mounts a blob from another repository. Returns false if the blob must be uploaded instead. */
  readonly mount: (repository: string, digest: string, from: string) => Promise<boolean>
  /** Uploads a blob, which the registry verifies against the digest. */
  readonly upload: (repository: string, digest: string, body: Readable, bytes?: number) => Promise<void>
  /** Fetches all pages of a JSON resource from DTR's own API. Returns the status code on failure. */
  readonly own: (path: string) => Promise<{ readonly pages: readonly unknown[] } | { readonly code: number }>
  /** Creates the repository if the registry requires that before a push, as DTR does. */
  readonly prepare: (repository: string) => Promise<void>
  readonly close: () => Promise<void>
}

const PAGE_SIZE = 500
/** Timeout for an upload's response. Object stores can take minutes to move a large layer into place. */
const UPLOAD_TIMEOUT_MS = 900_000

/** Connects and logs in to a registry. Throws `RegistryError` if it is unreachable or rejects the login. */
export async function openRegistry(
  config: OpenImageRegistry,
  options: RegistryConnectionOptions,
): Promise<Registry> {
  const wire = await connectToRegistry(config, options)
  const { host } = new URL(config.url)
  const client = createAuthenticatedClient(wire, config, options.clock)
  const request = createCheckedRequest(client, host)
  try {
    const { reply } = await request('all', { method: 'GET', at: '/v2/' }, [200])
    await reply.body.dump()
  } catch (error) {
    await wire.close()
    throw error
  }
  return {
    host,
    repositories: () =>
      config.repositories === undefined
        ? listPagedNames(request, 'all', `/v2/_catalog?n=${String(PAGE_SIZE)}`, 'repositories')
        : listDtrRepositories(request, config.repositories),
    async *tags(repository) {
      // DTR denies tag requests for repositories that do not exist, so check for the repository first.
      if (
        config.repositories !== undefined &&
        !(await repositoryExists(request, config.repositories, repository))
      )
        return
      yield* listPagedNames(
        request,
        `${repository} pull`,
        `/v2/${repository}/tags/list?n=${String(PAGE_SIZE)}`,
        'tags',
      )
    },
    ...createManifestApi(request),
    ...createBlobApi(request),
    prepare: repository =>
      config.repositories === undefined
        ? Promise.resolve()
        : createRepositoryIfMissing(request, config.repositories, repository),
    own: path => fetchJsonPages(client, path),
    close: () => wire.close(),
  }
}

/** Sends a request, and throws the registry's error message unless the status is one of the expected codes. */
type CheckedRequest = (
  purpose: string,
  call: RegistryRequest,
  good: readonly number[],
) => Promise<{ readonly reply: RegistryResponse }>

function createCheckedRequest(client: AuthenticatedClient, host: string): CheckedRequest {
  return async (purpose, call, expectedStatuses) => {
    const reply = await client.call(purpose, call)
    if (expectedStatuses.includes(reply.status)) return { reply }
    const detail = extractErrorMessage(await reply.body.text())
    const { pathname } = new URL(call.at, 'http://registry')
    throw new RegistryError(
      `${host} answers ${String(reply.status)} to ${call.method} ${pathname}${detail === '' ? '' : `: ${detail}`}`,
      helpForHttpStatus(reply.status),
      { status: reply.status },
    )
  }
}

function helpForHttpStatus(status: number): string {
  if (status === 401 || status === 403) return 'the user of its playbook needs the right to do that'
  if (status === 405) return 'it is read-only now, and refuses pushes'
  if (status === 429 || status >= 500) return 'its log says why; then give the same command again'
  return 'its log says more'
}

/** One page of a paginated response. */
interface Page {
  readonly at: string
  readonly status: number
  readonly text: string
}

/** Fetches all pages by following the `Link` header, or DTR's `X-Next-Page-Start`. Stops if a page URL repeats. */
async function* fetchAllPages(
  get: (path: string) => Promise<RegistryResponse>,
  first: string,
): AsyncIterable<Page> {
  const visited = new Set<string>()
  for (let at: string | undefined = first; at !== undefined && !visited.has(at);) {
    visited.add(at)
    const reply: RegistryResponse = await get(at)
    yield { at, status: reply.status, text: await reply.body.text() }
    at = getNextPagePath(reply.headers, at)
  }
}

async function* listPagedNames(
  request: CheckedRequest,
  purpose: string,
  first: string,
  member: string,
): AsyncIterable<string> {
  const get = async (at: string): Promise<RegistryResponse> =>
    (await request(purpose, { method: 'GET', at }, [200, 404])).reply
  for await (const { at, status, text } of fetchAllPages(get, first)) {
    if (status === 404) return
    const names = parseJsonList(text, member)
    if (names === undefined || !names.every(name => typeof name === 'string'))
      throw new RegistryError(`no list of ${member} came from ${at}`, 'look whether this is a registry', {
        isGeneral: true,
      })
    yield* names
  }
}

function parseJsonList(text: string, member: string): readonly unknown[] | undefined {
  try {
    const list = (JSON.parse(text) as { readonly [name: string]: unknown })[member]
    // The registry returns null for a repository without tags.
    return list === null ? [] : Array.isArray(list) ? list : undefined
  } catch {
    return undefined
  }
}

function getNextPagePath(headers: Headers, currentPath: string): string | undefined {
  const [, link] = /<([^>]+)>\s*;[^,]*\brel="?next\b/i.exec(headers.get('link') ?? '') ?? []
  const url = new URL(currentPath, 'http://registry')
  // Use only the path, because a registry behind a TLS proxy reports the wrong scheme and host.
  if (link !== undefined) {
    const { pathname, search } = new URL(link, url)
    return `${pathname}${search}`
  }
  const start = headers.get('x-next-page-start')
  if (start === null || start === '') return undefined
  url.searchParams.set('pageStart', start)
  return `${url.pathname}${url.search}`
}

/** Lists repositories as 'namespace/name' through DTR's own API. */
async function* listDtrRepositories(request: CheckedRequest, path: string): AsyncIterable<string> {
  const get = async (at: string): Promise<RegistryResponse> =>
    (await request(OWN_API, { method: 'GET', at }, [200])).reply
  for await (const { at, text } of fetchAllPages(get, `${path}?pageSize=${String(PAGE_SIZE)}`)) {
    const list = parseJsonList(text, 'repositories')
    if (list === undefined)
      throw new RegistryError(
        `no list of repositories came from ${at}`,
        'look whether this is the registry',
        {
          isGeneral: true,
        },
      )
    for (const entry of list) {
      const { namespace, name } = entry as { readonly namespace?: string; readonly name?: string }
      if (namespace !== undefined && name !== undefined) yield `${namespace}/${name}`
    }
  }
}

async function fetchJsonPages(client: AuthenticatedClient, path: string): ReturnType<Registry['own']> {
  const results: unknown[] = []
  const get = (at: string): Promise<RegistryResponse> => client.call(OWN_API, { method: 'GET', at })
  for await (const { status, text } of fetchAllPages(get, path)) {
    if (status !== 200) return { code: status }
    try {
      results.push(JSON.parse(text))
    } catch {
      return { code: 0 }
    }
  }
  return { pages: results }
}

async function repositoryExists(request: CheckedRequest, path: string, repository: string): Promise<boolean> {
  const { reply } = await request(OWN_API, { method: 'GET', at: `${path}/${repository}` }, [200, 404])
  await reply.body.dump()
  return reply.status === 200
}

async function createRepositoryIfMissing(
  request: CheckedRequest,
  path: string,
  repository: string,
): Promise<void> {
  if (await repositoryExists(request, path, repository)) return
  const [namespace = '', ...rest] = repository.split('/')
  const created = await request(
    OWN_API,
    {
      method: 'POST',
      at: `${path}/${namespace}`,
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ name: rest.join('/'), visibility: 'private' }),
    },
    [200, 201],
  )
  await created.reply.body.dump()
}

function createManifestApi(request: CheckedRequest): Pick<Registry, 'digestOf' | 'manifest' | 'put'> {
  const accept = MANIFEST_TYPES.join(', ')
  const get = async (repository: string, reference: string): Promise<Manifest | null> => {
    const call: RegistryRequest = {
      method: 'GET',
      at: `/v2/${repository}/manifests/${reference}`,
      headers: { accept },
    }
    const { reply } = await request(`${repository} pull`, call, [200, 404])
    if (reply.status === 404) {
      await reply.body.dump()
      return null
    }
    const bytes = Buffer.from(await reply.body.arrayBuffer())
    const type = reply.headers.get('content-type')?.split(';')[0]?.trim() ?? ''
    return { bytes, type, digest: reply.headers.get('docker-content-digest') ?? computeManifestDigest(bytes) }
  }
  return {
    async digestOf(repository, reference) {
      const call: RegistryRequest = {
        method: 'HEAD',
        at: `/v2/${repository}/manifests/${reference}`,
        headers: { accept },
      }
      const { reply } = await request(`${repository} pull`, call, [200, 404])
      await reply.body.dump()
      if (reply.status === 404) return null
      return reply.headers.get('docker-content-digest') ?? (await get(repository, reference))?.digest ?? null
    },
    manifest: get,
    async put(repository, reference, { bytes, type, digest }) {
      const call: RegistryRequest = {
        method: 'PUT',
        at: `/v2/${repository}/manifests/${reference}`,
        headers: { 'content-type': type },
        body: bytes,
        // Shorten the retries: registry 2 rejects these manifest types with 500, which would cost a minute per image.
        ...(getManifestRejectionAdvice({ bytes }) !== undefined && { waitMs: 2000 }),
      }
      const { reply } = await request(`${repository} push`, call, [201])
      await reply.body.dump()
      const now = reply.headers.get('docker-content-digest') ?? digest
      if (now !== digest)
        throw new RegistryError(
          `${repository} ${reference} became ${now}, and was ${digest}`,
          'the registry has converted it; it cannot be kept as it was',
        )
    },
  }
}

function createBlobApi(
  request: CheckedRequest,
): Pick<Registry, 'hasBlob' | 'blob' | 'takesPushes' | 'mount' | 'upload'> {
  const startUpload = async (repository: string, query: string): Promise<RegistryResponse> => {
    const call: RegistryRequest = { method: 'POST', at: `/v2/${repository}/blobs/uploads/${query}` }
    const { reply } = await request(`${repository} push`, call, [201, 202])
    await reply.body.dump()
    return reply
  }
  /** Returns the upload URL from the `Location` header. Callers use only its path and query. */
  const getUploadUrl = ({ headers }: RegistryResponse): URL =>
    new URL(headers.get('location') ?? '', 'http://registry')
  /** Cancels an unneeded upload. Failures are ignored, because the registry purges stale uploads itself. */
  const cancelUpload = async (repository: string, begun: RegistryResponse): Promise<void> => {
    const { pathname, search } = getUploadUrl(begun)
    const call: RegistryRequest = { method: 'DELETE', at: `${pathname}${search}` }
    await request(`${repository} push`, call, [204]).then(
      ({ reply }) => reply.body.dump(),
      () => undefined,
    )
  }
  return {
    async takesPushes(repository) {
      try {
        await cancelUpload(repository, await startUpload(repository, ''))
        return true
      } catch (error) {
        if (error instanceof RegistryError && error.status === 405) return false
        throw error
      }
    },
    async hasBlob(repository, digest) {
      const call: RegistryRequest = { method: 'HEAD', at: `/v2/${repository}/blobs/${digest}` }
      const { reply } = await request(`${repository} pull`, call, [200, 307, 404])
      await reply.body.dump()
      return reply.status !== 404
    },
    async blob(repository, digest) {
      let at = `/v2/${repository}/blobs/${digest}`
      // Follow redirects, since the registry may redirect to an object store, which may redirect again.
      for (let hops = 0; hops < 5; hops++) {
        const { reply } = await request(
          `${repository} pull`,
          { method: 'GET', at },
          [200, 302, 307, 308, 404],
        )
        if (reply.status === 200) {
          const bytes = Number(reply.headers.get('content-length') ?? Number.NaN)
          return { body: reply.body, ...(Number.isInteger(bytes) && { bytes }) }
        }
        await reply.body.dump()
        if (reply.status === 404) return null
        at = reply.headers.get('location') ?? ''
      }
      throw new RegistryError(`${digest} of ${repository} is sent from place to place`, 'its log says more')
    },
    async mount(repository, digest, from) {
      const reply = await startUpload(repository, `?mount=${digest}&from=${encodeURIComponent(from)}`)
      if (reply.status === 201) return true
      await cancelUpload(repository, reply)
      return false
    },
    async upload(repository, digest, body, bytes) {
      const at = getUploadUrl(await startUpload(repository, ''))
      at.searchParams.set('digest', digest)
      const headers = {
        'content-type': 'application/octet-stream',
        ...(bytes !== undefined && { 'content-length': String(bytes) }),
      }
      const call: RegistryRequest = {
        method: 'PUT',
        at: `${at.pathname}${at.search}`,
        headers,
        body,
        withinMs: UPLOAD_TIMEOUT_MS,
      }
      const { reply } = await request(`${repository} push`, call, [201])
      await reply.body.dump()
    },
  }
}
