/**
 * Verifies that an image can really be pulled from the target registry, by making the same requests as a client. Finding the
 * image in a listing is not enough: Harbor and DTR build listings from a database, which can still list images that the storage
 * has lost.
 */
import { getNamespace, type RepositoryPair } from '../../products/repositoryNames.ts'
import type { CopyPass } from './lastPush.ts'
import { formatPullScope } from './login.ts'
import { hasDigest, listManifestParts, type Manifest, type ManifestPart } from './manifest.ts'
import type { Registry } from './registry.ts'
import { hasStatus } from './requests.ts'

/**
 * How long to retry a server error before treating the layer as missing. A wrong guess just means that we upload the layer
 * again.
 */
const LAYER_RETRY_MS = 2000
/**
 * Statuses that mean a layer is missing from storage. A proxy returns 502 if the registry aborts the download of such a layer.
 */
const LOST_LAYER_STATUSES = [403, 404, 416, 500, 502]

export interface PullProof {
  /**
   * Describes the first manifest or layer of an image that cannot be pulled from the target registry, such as 'its layer
   * sha256:…'. Returns undefined if the whole image can be pulled.
   */
  readonly findLostPart: (
    names: RepositoryPair,
    digest: string,
    reference?: string,
  ) => Promise<string | undefined>
  readonly servesLayer: (names: RepositoryPair, layer: ManifestPart) => Promise<boolean>
  /**
   * True if an image that the target registry lists can really be pulled. To save time, we normally test one image per
   * repository, and test the rest if that image is broken. Before clients switch to the registry, we test every image.
   */
  readonly servesListedImage: (names: RepositoryPair, reference: string, digest: string) => Promise<boolean>
}

export function createPullProof({
  request,
  source,
  target,
  ledger,
}: Pick<CopyPass, 'request' | 'source' | 'target' | 'ledger'>): PullProof {
  /**
   * Caches whether each layer can be pulled, by 'REPOSITORY@DIGEST'. Failures are not kept, since we may upload the layer
   * later.
   */
  const layerAnswers = new Map<string, Promise<boolean>>()
  const samples = new Map<string, Promise<boolean>>()

  const servesLayer: PullProof['servesLayer'] = async (names, layer) => {
    const key = `${names.target}@${layer.digest}`
    const answer = layerAnswers.getOrInsertComputed(key, () => canReadLayer(target, names.target, layer))
    if (!(await answer.catch(() => false))) layerAnswers.delete(key)
    return answer
  }
  const readManifest = (names: RepositoryPair, digest: string, reference: string): Promise<Manifest | null> =>
    target.manifest(names.target, reference).catch((error: unknown) => {
      if (!hasStatus(error, 412)) throw error
      target.warnings.add(
        `a policy of project ${getNamespace(names.target)} in ${target.host} keeps clients from pulling images that are unscanned, vulnerable or unsigned; only their layers were checked`,
      )
      return source.manifest(names.source, digest)
    })
  const findLostPart: PullProof['findLostPart'] = async (names, digest, reference = digest) => {
    const manifest = await readManifest(names, digest, reference)
    if (manifest === null || !hasDigest(manifest, digest)) return 'its manifest'
    const { manifests = [], blobs = [] } = listManifestParts(manifest) ?? {}
    for (const child of manifests) {
      const lostPart = await findLostPart(names, child.digest)
      if (lostPart !== undefined) return `${lostPart} for ${child.platform ?? child.digest}`
    }
    for (const layer of blobs) {
      if (await servesLayer(names, layer)) continue
      const isHostedElsewhere = layer.isForeign && !(await source.hasBlob(names.source, layer.digest))
      if (!isHostedElsewhere) return `its layer ${layer.digest}`
    }
    return undefined
  }
  const isWhole = async (names: RepositoryPair, reference: string, digest: string): Promise<boolean> =>
    (await findLostPart(names, digest, reference)) === undefined
  const trySample = async (names: RepositoryPair, reference: string, digest: string): Promise<boolean> =>
    request.isSwitch
      ? isWhole(names, reference, digest)
      : (await target.getDigest(names.target, digest)) !== null
  return {
    findLostPart,
    servesLayer,
    async servesListedImage(names, reference, digest) {
      if (request.isSwitch && !ledger.isVerified(names, reference, digest))
        return isWhole(names, reference, digest)
      const sample = samples.getOrInsertComputed(names.target, () => trySample(names, reference, digest))
      return (await sample) || isWhole(names, reference, digest)
    },
  }
}

/**
 * Tests whether a layer can be pulled by downloading its last byte, following any redirect to a storage bucket. A HEAD request
 * is not enough, because CNCF Distribution answers it from a cache (Redis, in Harbor) without checking the storage. Even a GET
 * of a missing layer can return successful headers, followed by no data.
 * @see https://github.com/distribution/distribution/blob/v2.8.3/registry/storage/blobserver.go
 */
async function canReadLayer(
  registry: Registry,
  repository: string,
  { digest, bytes }: ManifestPart,
): Promise<boolean> {
  const offset = String((bytes ?? 1) - 1)
  const headers = bytes === 0 ? {} : { range: `bytes=${offset}-${offset}` }
  const call = { method: 'GET', at: `/v2/${repository}/blobs/${digest}`, headers } as const
  const ask = (limit = {}) => registry.request(formatPullScope(repository), { ...call, ...limit }, [200, 206])
  try {
    const { body } = await ask({ waitMs: LAYER_RETRY_MS }).catch((error: unknown) => {
      // Other errors, such as a rate limit or a registry restart, say nothing about the layer. Retry with the normal time limit.
      if (hasStatus(error, ...LOST_LAYER_STATUSES)) throw error
      return ask()
    })
    const data = await body.read().catch(() => undefined)
    await body.dump()
    return data !== undefined || bytes === 0
  } catch (error) {
    if (hasStatus(error, ...LOST_LAYER_STATUSES)) return false
    throw error
  }
}
