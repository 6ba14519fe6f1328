import { stringOrEmpty } from '../../os/text.ts'
import { isTag } from '../../products/repositoryNames.ts'
import { type OpenImageRegistry, RegistryError } from '../../run/images.ts'
import {
  type RegistryConnection,
  type RegistryRequest,
  type RegistryConnectionOptions,
  connectToRegistry,
} from './connection.ts'
import { type Download, downloadBlob } from './download.ts'
import { createTokenHandlingClient, formatPullScope, formatPushScope, NO_SCOPE } from './login.ts'
import {
  getManifestRejectionAdvice,
  computeManifestDigest,
  findAlgorithm,
  INDEX_TYPES,
  isBuildCache,
  listManifestParts,
  type Manifest,
  MANIFEST_TYPES,
  parseJsonObject,
} from './manifest.ts'
import { createReferrersApi, type ReferrersApi } from './referrers.ts'
import { chooseRepositoryApi } from './repositoryApis.ts'
import {
  type CheckedRequest,
  createStatusCheckingRequester,
  discardBody,
  hasStatus,
  listEntries,
  readContentType,
} from './requests.ts'
import { createUploadApi, type UploadApi } from './upload.ts'
import { PAGE_SIZE, type RepositoryApi } from './vendorApi.ts'

/**
 * Client for the registry API, covering what image copying needs. Methods return null for "not found" and throw
 * `RegistryError` for other failures.
 * @see https://github.com/opencontainers/distribution-spec/blob/main/spec.md
 */
export interface Registry extends UploadApi {
  readonly host: string
  readonly repositories: RepositoryApi
  /** The token URL that the registry gives its clients. Set only if runbook avoids that URL because it is on another host. */
  readonly foreignRealm: string | undefined
  /** Lists a repository's tags. A repository that does not exist has none. */
  readonly tags: (repository: string) => Promise<ReadonlySet<string>>
  readonly referrers: ReferrersApi
  readonly getDigest: (repository: string, reference: string) => Promise<string | null>
  readonly manifest: (repository: string, digest: string) => Promise<Manifest | null>
  /** Lists the child manifests of an image index. You must call `getDigest` for the index first, or the result is empty. */
  readonly children: (repository: string, digest: string) => Promise<readonly string[]>
  readonly put: (repository: string, reference: string, manifest: Manifest) => Promise<void>
  readonly hasBlob: (repository: string, digest: string) => Promise<boolean>
  readonly blob: (repository: string, digest: string) => Promise<Download | null>
  /** Sends an arbitrary request to the registry, for example to the management API of DTR or Harbor. */
  readonly request: CheckedRequest
  /** Sends a request without credentials. */
  readonly requestAnonymously: CheckedRequest
  /** Warnings for the user, such as `Warning` headers from the registry, or listings that the registry refused to return. */
  readonly warnings: Set<string>
  readonly close: () => Promise<void>
}

const CHUNK_BYTES = 16 * 1024 * 1024

/** Connects and logs in to a registry. Throws `RegistryError` if it is unreachable or rejects the login. */
async function openRegistry(
  config: OpenImageRegistry,
  options: RegistryConnectionOptions,
): Promise<Registry> {
  const connection = await connectToRegistry(config, options)
  const { host } = new URL(config.url)
  const warnings = new Set<string>()
  const warn = (text: string): void => void warnings.add(text)
  let request: CheckedRequest
  let repositories: RepositoryApi
  let foreignRealm: string | undefined
  try {
    const client = await createTokenHandlingClient(connection, config, options)
    foreignRealm = client.tokenService?.foreignRealm
    request = createStatusCheckingRequester(client, config.url, warn)
    // Test the login. An anonymous client cannot test a token login, because Quay issues tokens only for a specific repository.
    if (client.tokenService === undefined || (config.login ?? config.token ?? config.helper) !== undefined)
      await discardBody(request(NO_SCOPE, { method: 'GET', at: '/v2/' }, [200]))
    repositories = await chooseRepositoryApi(config, connection, client.tokenService, { request, warn })
  } catch (error) {
    await connection.close()
    throw error
  }
  // Do not upload in chunks to a registry that runbook manages: the chunks of one blob could reach different replicas.
  const chunkBytes = config.members.length === 0 ? CHUNK_BYTES : undefined
  return {
    host,
    repositories,
    foreignRealm,
    async tags(repository) {
      const tags = new Set<string>()
      if (!(await repositories.mayExist(repository))) return tags
      const path = `/v2/${repository}/tags/list?n=${String(PAGE_SIZE)}`
      try {
        for await (const tag of listEntries(request, formatPullScope(repository), path, 'tags'))
          tags.add(stringOrEmpty(tag))
      } catch (error) {
        if (!hasStatus(error, 404) || tags.size > 0) throw error
      }
      return tags
    },
    referrers:
      repositories.vendor === 'DTR' ? () => Promise.resolve(null) : createReferrersApi(request, warn),
    ...createManifestApi(request, repositories),
    ...createUploadApi(request, config.url, chunkBytes),
    async hasBlob(repository, digest) {
      const call = { method: 'HEAD', at: `/v2/${repository}/blobs/${digest}` } as const
      // Count a redirect as success without following it. The object store's signed URL may be valid for GET but not for HEAD.
      const reply = await discardBody(request(formatPullScope(repository), call, [200, 302, 307, 403, 404]))
      return reply.status < 400
    },
    blob: (repository, digest) => downloadBlob(request, host, repository, digest),
    request,
    requestAnonymously: createAnonymousRequester(connection, config, options),
    warnings,
    close: () => connection.close(),
  }
}

function createAnonymousRequester(
  connection: RegistryConnection,
  { url, members }: OpenImageRegistry,
  options: RegistryConnectionOptions,
): CheckedRequest {
  const registryWithoutCredentials = { url, members }
  let client: ReturnType<typeof createTokenHandlingClient> | undefined
  return async (...request) => {
    client ??= createTokenHandlingClient(connection, registryWithoutCredentials, options)
    const ignoreWarning = () => undefined
    const send = createStatusCheckingRequester(await client, url, ignoreWarning)
    return send(...request)
  }
}

export async function withRegistry<T>(
  config: OpenImageRegistry,
  options: RegistryConnectionOptions,
  work: (registry: Registry) => Promise<T>,
): Promise<T> {
  const registry = await openRegistry(config, options)
  try {
    return await work(registry)
  } finally {
    await registry.close()
  }
}

/**
 * Wraps the target registry so that status 403 for a manifest means "not found", which is how Artifactory responds. To avoid
 * overwriting an existing tag, we confirm that the tag is also absent from the tag list. A digest needs no such check, because
 * pushing by digest cannot overwrite anything.
 */
export function withForbiddenImagesAsMissing(registry: Registry): Registry {
  return {
    ...registry,
    getDigest: (repository, reference) =>
      registry.getDigest(repository, reference).catch(async (error: unknown) => {
        if (!hasStatus(error, 403)) throw error
        const isListedTag = isTag(reference) && (await registry.tags(repository)).has(reference)
        if (isListedTag) throw error
        return null
      }),
  }
}

function createManifestApi(
  request: CheckedRequest,
  { findBlockedDigest }: RepositoryApi,
): Pick<Registry, 'getDigest' | 'manifest' | 'children' | 'put'> {
  const headers = { accept: MANIFEST_TYPES.join(', ') }
  const indexes = new Set<string>()
  const ask = (method: 'GET' | 'HEAD', repository: string, reference: string, statuses = [200, 404]) =>
    request(
      formatPullScope(repository),
      { method, at: `/v2/${repository}/manifests/${reference}`, headers },
      statuses,
    )
  const get = async (repository: string, reference: string): Promise<Manifest | null> => {
    const reply = await ask('GET', repository, reference)
    if (reply.status === 404) {
      await reply.body.dump()
      return null
    }
    const bytes = await reply.body.bytes()
    const declared = parseJsonObject(bytes)?.['mediaType']
    const type = typeof declared === 'string' && declared !== '' ? declared : readContentType(reply)
    return { bytes, type, digest: isTag(reference) ? computeManifestDigest(bytes) : reference }
  }
  return {
    async getDigest(repository, reference) {
      const reply = await discardBody(
        ask('HEAD', repository, reference, findBlockedDigest && [200, 404, 412]),
      )
      if (reply.status === 404) return null
      if (reply.status === 412 && findBlockedDigest) return findBlockedDigest(repository, reference)
      // If the reference is already a digest, return it unchanged. The response header may use a different hash algorithm.
      const named = isTag(reference) ? reply.headers.get('docker-content-digest') : reference
      const digest = named ?? (await get(repository, reference))?.digest ?? null
      if (digest !== null && INDEX_TYPES.includes(readContentType(reply))) indexes.add(digest)
      return digest
    },
    manifest: get,
    async children(repository, digest) {
      const index = indexes.has(digest) ? await get(repository, digest) : null
      return (index && listManifestParts(index))?.manifests.map(child => child.digest) ?? []
    },
    async put(repository, reference, { bytes, type, digest }) {
      const isOftenRejected = getManifestRejectionAdvice({ bytes }) !== undefined || isBuildCache({ bytes })
      const call: RegistryRequest = {
        method: 'PUT',
        at: `/v2/${repository}/manifests/${reference}`,
        headers: { 'content-type': type },
        body: bytes,
        // Retry only briefly. Docker Registry 2 rejects such a manifest permanently, but with status 500.
        ...(isOftenRejected && { waitMs: 2000 }),
      }
      const reply = await request(formatPushScope(repository), call, [201])
      await reply.body.dump()
      const stored = reply.headers.get('docker-content-digest') ?? digest
      if (stored !== digest && stored !== computeManifestDigest(bytes, findAlgorithm(stored)))
        throw new RegistryError(
          `the digest of ${repository} ${reference} changed from ${digest} to ${stored}`,
          'the target registry converted the manifest, so it cannot store this image unchanged',
        )
    },
  }
}
