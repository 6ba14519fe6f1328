import type { RepositoryPair } from '../../products/repositoryNames.ts'
import { RegistryError } from '../../run/images.ts'
import { cacheByKey, forEachConcurrently } from './concurrency.ts'
import { IncompleteImageError } from './download.ts'
import type { CopyPass } from './lastPush.ts'
import {
  getManifestRejectionAdvice,
  hasDigest,
  isBuildCache,
  type ManifestPart,
  listManifestParts,
} from './manifest.ts'
import { hasStatus } from './requests.ts'

const PARALLEL_LAYERS = 3
const MAX_UPLOAD_ATTEMPTS = 4
/** Maximum number of uploaded layers to remember. A remembered layer is linked into other repositories, not sent again. */
const MAX_CACHED_LAYERS = 50_000
/** Blobs up to this size are uploaded to an empty repository without first checking for them, as they hardly ever exist. */
const MAX_UNASKED_BYTES = 32 * 1024
const MAX_MANIFEST_DEPTH = 4
const EMPTY_LAYER_ADVICE =
  'the image has an empty layer, which registry 2 cannot store in a bucket; registry 3 can'

const BUILD_CACHE_ADVICE =
  'let the next build write it with --cache-to type=registry,image-manifest=true,oci-mediatypes=true'

/** Thrown if an image can be pulled from the source registry, but can never be copied unchanged to the target registry. */
export class StrandedImageError extends Error {
  override readonly name = 'StrandedImageError'
}

export interface ImageTransfer {
  /**
   * Uploads the layers that the target registry lacks, then the image's manifest.
   * @param mayPut called after the layers are uploaded; if it returns false, the manifest is not uploaded
   */
  readonly image: (
    names: RepositoryPair,
    reference: string,
    digest: string,
    mayPut?: () => Promise<boolean>,
  ) => Promise<boolean>
  /** True if the current copy has added this manifest to the target repository, as opposed to finding it already there. */
  readonly hasAdded: (names: RepositoryPair, digest: string) => boolean
  readonly sentBytes: () => number
}

/**
 * Creates the object that uploads images to the target registry.
 * @param onSubject called when a copied manifest, such as a signature, is attached to an image; receives that image's digest
 * @param wasEmpty returns true if the target repository had no tags when we listed it, and no clients push to it
 */
export function createImageTransfer(
  { request, source, target, proof }: Pick<CopyPass, 'request' | 'source' | 'target' | 'proof'>,
  onSubject: (names: RepositoryPair, digest: string) => void,
  wasEmpty: (names: RepositoryPair) => boolean,
): ImageTransfer {
  let sentBytes = 0
  const prepare = cacheByKey(target.repositories.prepare)
  /** Maps a layer digest to a target repository that already has the layer. */
  const layerLocations = new Map<string, Promise<string | undefined>>()
  const addedManifests = new Set<string>()

  // True if the target registry has a blob. Before clients switch to that registry, we also verify that the blob downloads.
  const hasBlob = async (names: RepositoryPair, part: ManifestPart): Promise<boolean> =>
    (await target.hasBlob(names.target, part.digest)) && (!request.isSwitch || proof.servesLayer(names, part))
  const hasImage = async (names: RepositoryPair, digest: string): Promise<boolean> =>
    (await target.getDigest(names.target, digest)) !== null &&
    (!request.isSwitch || (await proof.findLostPart(names, digest)) === undefined)

  const copyBlob = async (names: RepositoryPair, part: ManifestPart): Promise<void> => {
    const repository = names.target
    const { digest, bytes = Infinity } = part
    const earlierTransfer = layerLocations.get(digest)
    const transfer = (async () => {
      // Another image may be uploading the same layer. Wait for that upload; `holder` is the repository that received the layer.
      const holder = await earlierTransfer
      // Skip a layer that the repository already has. Mounting it again would make CNCF Distribution rewrite the layer's link
      // file, which can break a concurrent push.
      const isWorthAsking = holder !== undefined || bytes > MAX_UNASKED_BYTES || !wasEmpty(names)
      if (holder === repository || (isWorthAsking && (await hasBlob(names, part)))) return repository
      if (holder !== undefined && (await target.mount(repository, digest, holder))) return repository
      await uploadBlob(names, part)
      return repository
    })()
    layerLocations.delete(digest)
    layerLocations.set(
      digest,
      transfer.catch(() => undefined),
    )
    const [oldest] = layerLocations.keys()
    if (layerLocations.size > MAX_CACHED_LAYERS && oldest !== undefined) layerLocations.delete(oldest)
    await transfer
  }
  const uploadBlob = async (names: RepositoryPair, { digest, isForeign }: ManifestPart): Promise<void> => {
    for (let attemptsLeft = MAX_UPLOAD_ATTEMPTS - 1; ; attemptsLeft--) {
      const download = await source.blob(names.source, digest)
      if (download === null) {
        if (isForeign) return
        throw new IncompleteImageError(`${source.host} is missing the image's layer ${digest}`)
      }
      try {
        await target.upload(names.target, digest, download.body, download.bytes)
        sentBytes += download.receivedBytes()
        return
      } catch (error) {
        // The upload streams from the download, so a download failure also surfaces here. Check which of the two really failed.
        const sourceError = download.failure()
        if (sourceError instanceof IncompleteImageError) throw sourceError
        if (attemptsLeft > 0 && (sourceError !== undefined || isRetryableUploadError(error))) continue
        if (download.bytes === 0 && hasStatus(error, 500))
          throw new RegistryError(`${error.message}; ${EMPTY_LAYER_ADVICE}`, error.help, { status: 400 })
        if (sourceError === undefined) throw error
        throw new RegistryError(
          `${source.host} closed the connection during the download of layer ${digest}: ${sourceError.message}`,
          "check the registry's log, then run the same command again",
        )
      } finally {
        download.close()
      }
    }
  }
  /**
   * Copies the images of an index, such as a multi-platform image. If some images are broken, still copies the intact images,
   * and then throws, because registries reject an index unless they have all of its images.
   */
  const copyChildren = async (
    names: RepositoryPair,
    children: readonly ManifestPart[],
    depth: number,
  ): Promise<void> => {
    const losses: { readonly child: ManifestPart; readonly error: Error }[] = []
    for (const child of children)
      await copyImage(names, child.digest, child.digest, undefined, depth).catch(async (error: unknown) => {
        if (!(error instanceof IncompleteImageError || error instanceof StrandedImageError)) throw error
        if (!(await hasImage(names, child.digest))) losses.push({ child, error })
      })
    const [first] = losses
    if (first === undefined) return
    if (losses.filter(({ error }) => error instanceof IncompleteImageError).length === children.length)
      throw first.error
    throw new StrandedImageError(
      `this multi-platform image is missing its image for ${losses.map(({ child }) => child.platform ?? child.digest).join(', ')} (${first.error.message}); its other images were copied, but only by digest; push it again`,
    )
  }
  const copyImage = async (
    names: RepositoryPair,
    reference: string,
    digest: string,
    mayPut?: () => Promise<boolean>,
    depth = 0,
  ): Promise<boolean> => {
    const manifest = await source.manifest(names.source, digest)
    if (manifest === null)
      throw new IncompleteImageError(`${source.host} is missing the image's manifest ${digest}`)
    if (!hasDigest(manifest, digest))
      throw new IncompleteImageError(
        `${source.host} returns a corrupt manifest for ${digest}: its checksum differs`,
      )
    const parts = listManifestParts(manifest)
    if (parts === undefined || depth > MAX_MANIFEST_DEPTH)
      throw new RegistryError(
        `its manifest ${digest} (${manifest.type}) cannot be read`,
        'push the image again',
      )
    if (parts.subject !== undefined) onSubject(names, parts.subject)
    const createCacheError = (): Error =>
      new StrandedImageError(
        `this is a buildx build cache, in a format that ${target.host} does not accept; ${BUILD_CACHE_ADVICE}`,
      )
    // Fail before uploading, because Harbor would reject a build cache anyway. It expects every entry of an index to be an image
    // (src/controller/artifact/abstractor.go in Harbor's source).
    if (target.repositories.vendor === 'Harbor' && isBuildCache(manifest)) throw createCacheError()
    await prepare(names.target)
    const isFirstArrival = depth === 0 && wasEmpty(names) && !addedManifests.has(`${names.target}@${digest}`)
    if (isFirstArrival || !(await hasImage(names, digest))) {
      addedManifests.add(`${names.target}@${digest}`)
      await copyChildren(names, parts.manifests, depth + 1)
      await forEachConcurrently(parts.blobs, PARALLEL_LAYERS, part => copyBlob(names, part))
    }
    if ((await mayPut?.()) === false) return false
    await target.put(names.target, reference, { ...manifest, digest }).catch((error: unknown) => {
      if (hasStatus(error, 400, 404, 415, 500) && isBuildCache(manifest)) throw createCacheError()
      const advice = getManifestRejectionAdvice(manifest)
      if (advice === undefined || !(error instanceof RegistryError)) throw error
      const { message, status = 0 } = error
      throw [400, 415, 500].includes(status)
        ? new RegistryError(`${message}; ${advice}`, 'then run the same command again', { status })
        : error
    })
    return true
  }
  return {
    image: copyImage,
    hasAdded: (names, digest) => addedManifests.has(`${names.target}@${digest}`),
    sentBytes: () => sentBytes,
  }
}

/** True for errors that a retry may fix, such as a broken connection, an expired upload or a server error. */
function isRetryableUploadError(error: unknown): boolean {
  if (!(error instanceof RegistryError)) return false
  const { status = 0 } = error
  return status === 0 || status >= 500 || [401, 404, 408, 416, 429].includes(status)
}
