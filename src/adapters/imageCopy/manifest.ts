import { hash } from 'node:crypto'
import { getProperty, parseJson, stringOrEmpty } from '../../os/text.ts'
import { isObject } from '../../plan/check.ts'
import type { Json } from '../../plan/step.ts'

/** An image manifest with the exact bytes that the registry returned. */
export interface Manifest {
  readonly digest: string
  readonly type: string
  readonly bytes: Buffer
}

/** A blob or child manifest that a manifest refers to. */
export interface ManifestPart {
  readonly digest: string
  readonly bytes?: number
  /** True for layers hosted outside the registry, such as Windows base layers. */
  readonly isForeign: boolean
  /** The platform of an image in an index, such as 'linux/arm64'. */
  readonly platform?: string
}

/** The blobs and child manifests that a registry must have before it accepts a manifest. */
export interface Parts {
  readonly manifests: readonly ManifestPart[]
  readonly blobs: readonly ManifestPart[]
  /**
   * For a manifest that is attached to an image, such as a signature: the digest of that image, which the registry may not
   * have.
   */
  readonly subject?: string
}

export const OCI_INDEX = 'application/vnd.oci.image.index.v1+json'
const BUILD_CACHE_CONFIG = 'application/vnd.buildkit.cacheconfig.v0'
export const INDEX_TYPES: readonly string[] = [
  OCI_INDEX,
  'application/vnd.docker.distribution.manifest.list.v2+json',
]

/**
 * Manifest types for the `Accept` header, best first. If an image's type were missing here, the registry would convert its
 * manifest to another type, which changes the digest.
 */
export const MANIFEST_TYPES = [
  ...INDEX_TYPES,
  'application/vnd.oci.image.manifest.v1+json',
  'application/vnd.docker.distribution.manifest.v2+json',
  'application/vnd.oci.artifact.manifest.v1+json',
  'application/vnd.docker.distribution.manifest.v1+prettyjws',
  'application/vnd.docker.distribution.manifest.v1+json',
] as const

/** Strict digest format. Digests from manifests end up in URLs, so anything else is rejected. */
const DIGEST = /^[a-z0-9]+(?:[+._-][a-z0-9]+)*:[a-f0-9]{32,}$/
export const isDigest = (text: unknown): text is string => typeof text === 'string' && DIGEST.test(text)

/** Returns the algorithm of a digest, if it is one of the two that the OCI image specification registers. */
export const findAlgorithm = (digest: string): string | undefined => /^sha(256|512)(?=:)/.exec(digest)?.[0]

/**
 * Computes a manifest's digest. In the old schema 1 format, the signatures are left out of the hash, because the registry
 * creates new ones for each request.
 */
export function computeManifestDigest(bytes: Buffer, algorithm = 'sha256'): string {
  return `${algorithm}:${hash(algorithm, stripSchema1ManifestSignatures(bytes) ?? bytes)}`
}

export function hasDigest({ bytes }: Manifest, digest: string): boolean {
  const algorithm = findAlgorithm(digest)
  return algorithm === undefined || computeManifestDigest(bytes, algorithm) === digest
}

function stripSchema1ManifestSignatures(bytes: Buffer): Buffer | undefined {
  const manifest = parseJsonObject(bytes)
  if (manifest?.['schemaVersion'] !== 1) return undefined
  const header = (asArray(manifest['signatures'])?.[0] as { readonly protected?: unknown } | null | undefined)
    ?.protected
  if (typeof header !== 'string') return undefined
  const { formatLength, formatTail } = parseJsonObject(Buffer.from(header, 'base64url')) ?? {}
  if (typeof formatLength !== 'number' || typeof formatTail !== 'string') return undefined
  return Buffer.concat([bytes.subarray(0, formatLength), Buffer.from(formatTail, 'base64url')])
}

/** Returns a help text if the manifest is of a kind that registries often reject (schema 1, or with foreign layers). */
export function getManifestRejectionAdvice({ bytes }: Pick<Manifest, 'bytes'>): string | undefined {
  if (parseJsonObject(bytes)?.['schemaVersion'] === 1)
    return 'the image has a schema 1 manifest, which registry version 3 rejects: apply the new playbook with version 2.8, or pull the image and push it again'
  if (listManifestParts({ bytes })?.blobs.some(({ isForeign }) => isForeign) === true)
    return "the image has foreign layers: list their URLs under 'registry.foreignLayers' in the new playbook, and apply it"
  return undefined
}

/** True for the index that `docker buildx build --cache-to type=registry` writes. Its entries are blobs, not manifests. */
export function isBuildCache({ bytes }: Pick<Manifest, 'bytes'>): boolean {
  const entries = asArray(parseJsonObject(bytes)?.['manifests']) ?? []
  return entries.some(entry => getProperty(entry as Json, 'mediaType') === BUILD_CACHE_CONFIG)
}

/** Lists the unique child manifests and blobs that a manifest refers to. Returns undefined if the manifest is malformed. */
export function listManifestParts({ bytes }: Pick<Manifest, 'bytes'>): Parts | undefined {
  const document = parseJsonObject(bytes)
  if (document === undefined) return undefined
  const { manifests = [], config, layers = [], blobs = [], fsLayers = [] } = document
  // Schema 1 lists its layers under `fsLayers`.
  const schema1Layers = asArray(fsLayers)?.map(layer => ({
    digest: (layer as { readonly blobSum?: unknown }).blobSum,
  }))
  const indexEntries = asArray(manifests)
  const blobLists = [asArray(layers), asArray(blobs), schema1Layers]
  if (indexEntries === undefined || blobLists.includes(undefined)) return undefined
  const areEntriesBlobs = indexEntries.length > 0 && isBuildCache({ bytes })
  const childManifests = parseManifestDescriptors(areEntriesBlobs ? [] : indexEntries)
  const allBlobs = parseManifestDescriptors([
    ...(config === undefined ? [] : [config]),
    ...(areEntriesBlobs ? indexEntries : []),
    ...blobLists.flatMap(list => list ?? []),
  ])
  if (childManifests === undefined || allBlobs === undefined) return undefined
  const [subject] = parseManifestDescriptors([document['subject']]) ?? []
  return { manifests: childManifests, blobs: allBlobs, ...(subject && { subject: subject.digest }) }
}

export function parseJsonObject(bytes: Buffer): { readonly [member: string]: unknown } | undefined {
  const value = parseJson(bytes.toString('utf8'))
  return isObject(value) ? value : undefined
}

function asArray(value: unknown): readonly unknown[] | undefined {
  return Array.isArray(value) ? value : undefined
}

/** Parses content descriptors and removes duplicates. Returns undefined if any descriptor is invalid. */
function parseManifestDescriptors(descriptors: readonly unknown[]): readonly ManifestPart[] | undefined {
  const parts = new Map<string, ManifestPart>()
  for (const descriptor of descriptors) {
    if (typeof descriptor !== 'object' || descriptor === null) return undefined
    const { digest, size, urls, platform } = descriptor as { readonly [member: string]: Json | undefined }
    if (!isDigest(digest)) return undefined
    parts.set(digest, {
      digest,
      ...(typeof size === 'number' && { bytes: size }),
      isForeign: Array.isArray(urls) && urls.length > 0,
      ...(platform !== undefined && {
        platform: ['os', 'architecture'].map(key => stringOrEmpty(getProperty(platform, key))).join('/'),
      }),
    })
  }
  return [...parts.values()]
}
