import { createHash } from 'node:crypto'

/** A manifest exactly as a registry gave it. */
export interface Manifest {
  readonly digest: string
  readonly type: string
  readonly bytes: Buffer
}

/** Something that a manifest names. */
export interface Part {
  readonly digest: string
  readonly bytes?: number
  /** It may be had elsewhere, and registries need not have it: base layers of Windows. */
  readonly isForeign: boolean
}

/** What has to be in a registry before it takes a manifest. */
export interface Parts {
  readonly manifests: readonly Part[]
  readonly blobs: readonly Part[]
}

/** Every kind of manifest, in the order of preference. A registry converts what is not asked for, and then its digest is another. */
export const MANIFEST_TYPES = [
  'application/vnd.oci.image.index.v1+json',
  'application/vnd.docker.distribution.manifest.list.v2+json',
  'application/vnd.oci.image.manifest.v1+json',
  'application/vnd.docker.distribution.manifest.v2+json',
  'application/vnd.oci.artifact.manifest.v1+json',
  'application/vnd.docker.distribution.manifest.v1+prettyjws',
  'application/vnd.docker.distribution.manifest.v1+json',
] as const

/** Digests stand in addresses: nothing else may come from a manifest. */
const DIGEST = /^[a-z0-9]+(?:[+._-][a-z0-9]+)*:[a-f0-9]{32,}$/

/** Returns the digest of a manifest. Signatures of schema 1 do not count: registries sign such a manifest anew for each request. */
export function digestOf(bytes: Buffer): string {
  return `sha256:${createHash('sha256')
    .update(signedPayload(bytes) ?? bytes)
    .digest('hex')}`
}

/**
 * Returns a signed manifest of schema 1 without its signatures; undefined for any other manifest. The protected header of a signature says
 * how many bytes were signed, and which bytes followed them.
 */
function signedPayload(bytes: Buffer): Buffer | undefined {
  const manifest = read(bytes)
  if (manifest?.['schemaVersion'] !== 1) return undefined
  const header = (listed(manifest['signatures'])?.[0] as { readonly protected?: unknown } | null | undefined)
    ?.protected
  if (typeof header !== 'string') return undefined
  const { formatLength, formatTail } = read(Buffer.from(header, 'base64url')) ?? {}
  if (typeof formatLength !== 'number' || typeof formatTail !== 'string') return undefined
  return Buffer.concat([bytes.subarray(0, formatLength), Buffer.from(formatTail, 'base64url')])
}

/** Returns advice for a manifest that a registry may refuse because of its kind; undefined for an ordinary one. */
export function adviceOnRefusal({ bytes }: Pick<Manifest, 'bytes'>): string | undefined {
  if (read(bytes)?.['schemaVersion'] === 1)
    return 'the image has a manifest of schema 1, which registry 3 refuses: apply the new playbook with version 2.8, or pull the image and push it again'
  if (partsOf({ bytes })?.blobs.some(({ isForeign }) => isForeign) === true)
    return "the image has foreign layers: list their URLs under 'registry.foreignLayers' in the new playbook, and apply it"
  return undefined
}

/**
 * What a manifest of any kind names: lists and indexes name manifests; images and artefacts name blobs. Each once.
 * @returns undefined when it is no manifest
 */
export function partsOf({ bytes }: Pick<Manifest, 'bytes'>): Parts | undefined {
  const given = read(bytes)
  if (given === undefined) return undefined
  const { manifests = [], config, layers = [], blobs = [], fsLayers = [] } = given
  // Schema 1 names its layers by another member.
  const old = listed(fsLayers)?.map(one => ({ digest: (one as { readonly blobSum?: unknown }).blobSum }))
  const lists = [listed(manifests), listed(layers), listed(blobs), old]
  if (lists.some(list => list === undefined)) return undefined
  const [named = [], ...others] = lists
  const found = {
    manifests: once(named),
    blobs: once([...(config === undefined ? [] : [config]), ...others.flatMap(list => list ?? [])]),
  }
  return found.manifests === undefined || found.blobs === undefined
    ? undefined
    : { manifests: found.manifests, blobs: found.blobs }
}

function read(bytes: Buffer): { readonly [member: string]: unknown } | undefined {
  try {
    const value: unknown = JSON.parse(bytes.toString('utf8'))
    return typeof value === 'object' && value !== null && !Array.isArray(value) ? { ...value } : undefined
  } catch {
    return undefined
  }
}

function listed(value: unknown): readonly unknown[] | undefined {
  return Array.isArray(value) ? value : undefined
}

/** Undefined when one of them is none. */
function once(given: readonly unknown[]): readonly Part[] | undefined {
  const found = new Map<string, Part>()
  for (const one of given) {
    if (typeof one !== 'object' || one === null) return undefined
    const { digest, size, urls } = one as { readonly [member: string]: unknown }
    if (typeof digest !== 'string' || !DIGEST.test(digest)) return undefined
    found.set(digest, {
      digest,
      ...(typeof size === 'number' && { bytes: size }),
      isForeign: Array.isArray(urls) && urls.length > 0,
    })
  }
  return [...found.values()]
}
