import { stringOrEmpty } from '../../os/text.ts'
import { type OpenImageRegistry, RegistryError } from '../../run/images.ts'
import { type RegistryRequest, type RegistryConnectionOptions, connectToRegistry } from './connection.ts'
import { type Download, downloadBlob } from './download.ts'
import { createAuthenticatedClient } from './login.ts'
import {
  getManifestRejectionAdvice,
  computeManifestDigest,
  type Manifest,
  MANIFEST_TYPES,
} from './manifest.ts'
import { chooseRepositoryApi, PAGE_SIZE, type RepositoryApi } from './repositoryApis.ts'
import {
  type CheckedRequest,
  createStatusCheckingRequester,
  discardBody,
  hasStatus,
  listEntries,
} from './requests.ts'
import { createUploadApi, type UploadApi } from './upload.ts'

/**
 * Client for the registry API, covering what image copying needs. Methods return null for "not found" and throw
 * `RegistryError` for other failures.
 * @see https://github.com/opencontainers/distribution-spec/blob/main/spec.md
 */
export interface Registry extends UploadApi {
  readonly host: string
  readonly repositories: RepositoryApi
  /** Lists a repository's tags. Yields nothing if the repository does not exist. */
  readonly tags: (repository: string) => AsyncIterable<string>
  readonly getDigest: (repository: string, reference: string) => Promise<string | null>
  readonly manifest: (repository: string, digest: string) => Promise<Manifest | null>
  readonly put: (repository: string, reference: string, manifest: Manifest) => Promise<void>
  readonly hasBlob: (repository: string, digest: string) => Promise<boolean>
  readonly blob: (repository: string, digest: string) => Promise<Download | null>
  /** Sends an arbitrary request to the registry, for example to the management API of DTR or Harbor. */
  readonly request: CheckedRequest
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
  let request: CheckedRequest
  let repositories: RepositoryApi
  try {
    request = createStatusCheckingRequester(
      await createAuthenticatedClient(connection, config, options.clock),
      host,
    )
    await discardBody(request('all', { method: 'GET', at: '/v2/' }, [200]))
    repositories = await chooseRepositoryApi(config, connection, request)
  } catch (error) {
    await connection.close()
    throw error
  }
  // Do not upload in chunks to a registry that runbook manages: the chunks of one blob could reach different replicas.
  const chunkBytes = config.members.length === 0 ? CHUNK_BYTES : undefined
  return {
    host,
    repositories,
    async *tags(repository) {
      if (!(await repositories.mayExist(repository))) return
      const path = `/v2/${repository}/tags/list?n=${String(PAGE_SIZE)}`
      try {
        for await (const tag of listEntries(request, `${repository} pull`, path, 'tags'))
          yield stringOrEmpty(tag)
      } catch (error) {
        if (!hasStatus(error, 404)) throw error
      }
    },
    ...createManifestApi(request),
    ...createUploadApi(request, config.url, chunkBytes),
    async hasBlob(repository, digest) {
      const call = { method: 'HEAD', at: `/v2/${repository}/blobs/${digest}` } as const
      return (await discardBody(request(`${repository} pull`, call, [200, 302, 307, 404]))).status !== 404
    },
    blob: (repository, digest) => downloadBlob(request, repository, digest),
    request,
    close: () => connection.close(),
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

function createManifestApi(request: CheckedRequest): Pick<Registry, 'getDigest' | 'manifest' | 'put'> {
  const accept = MANIFEST_TYPES.join(', ')
  const get = async (repository: string, reference: string): Promise<Manifest | null> => {
    const call: RegistryRequest = {
      method: 'GET',
      at: `/v2/${repository}/manifests/${reference}`,
      headers: { accept },
    }
    const reply = await request(`${repository} pull`, call, [200, 404])
    if (reply.status === 404) {
      await reply.body.dump()
      return null
    }
    const bytes = Buffer.from(await reply.body.arrayBuffer())
    const type = reply.headers.get('content-type')?.split(';')[0]?.trim() ?? ''
    return { bytes, type, digest: reply.headers.get('docker-content-digest') ?? computeManifestDigest(bytes) }
  }
  return {
    async getDigest(repository, reference) {
      const call: RegistryRequest = {
        method: 'HEAD',
        at: `/v2/${repository}/manifests/${reference}`,
        headers: { accept },
      }
      const reply = await request(`${repository} pull`, call, [200, 404])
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
        // If the manifest has a format that registries often reject, stop retrying after 2 seconds. Docker Registry 2
        // rejects such a manifest with status 500, which looks like a temporary error.
        ...(getManifestRejectionAdvice({ bytes }) !== undefined && { waitMs: 2000 }),
      }
      const reply = await request(`${repository} push`, call, [201])
      await reply.body.dump()
      const now = reply.headers.get('docker-content-digest') ?? digest
      if (now !== digest)
        throw new RegistryError(
          `the digest of ${repository} ${reference} changed from ${digest} to ${now}`,
          'the target registry converted the manifest, so it cannot store this image unchanged',
        )
    },
  }
}
