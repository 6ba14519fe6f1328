import { readTar } from './readTar.ts'
import type { Bytes } from './store.ts'

/** Paths in the registry's storage layout. Digests appear without the 'sha256:' prefix. */
const TAG = /(?:^|\/)repositories\/(.+)\/_manifests\/tags\/([^/]+)\/current\/link$/
const MANIFEST = /(?:^|\/)repositories\/(.+)\/_manifests\/revisions\/sha256\/([0-9a-f]{64})\/link$/
/** A file in the backup that lists the image tags that were already broken in the registry when it was backed up. */
const INCOMPLETE = /(?:^|\/)incomplete$/
const BLOB = /(?:^|\/)blobs\/sha256\/[0-9a-f]{2}\/([0-9a-f]{64})\/data$/

/** Registries reject manifests above this size. */
const MAX_MANIFEST_BYTES = 4 * 1024 * 1024
/** Maximum size of a `link` file in the registry's storage. A valid `link` file contains just one digest. */
const MAX_LINK_BYTES = 1024
const MAX_LISTED_TAGS = 5

/**
 * Verifies a tar backup of a registry's storage, and reports image tags whose manifest or layers are missing.
 * The tar is read only once, so the `link` files, which say which blobs are manifests, must come before the blobs.
 * A corrupt manifest is only a warning: the damage predates the backup, and other images can still be restored.
 */
export async function verifyRegistryArchive(bytes: Bytes): Promise<{
  readonly files: number
  readonly wrong: readonly string[]
  readonly warnings: readonly string[]
}> {
  const tags: { folder: string; name: string; repository: string; digest: string }[] = []
  const tagsWithBadLink: string[] = []
  const incomplete = new Set<string>()
  const manifests = new Set<string>()
  const revisions = new Set<string>()
  const blobs = new Set<string>()
  const referencesByManifest = new Map<string, readonly string[] | 'damaged'>()
  let files = 0
  await readTar(bytes, ({ path, size }) => {
    files += 1
    const [, tagged, tag] = TAG.exec(path) ?? []
    if (tagged !== undefined && size > MAX_LINK_BYTES) {
      tagsWithBadLink.push(`${tagged}:${tag ?? ''}`)
      return undefined
    }
    if (tagged !== undefined)
      return text => {
        const digest = text.trim().replace(/^sha256:/, '')
        const folder = path.slice(0, -'/current/link'.length)
        tags.push({ folder, name: `${tagged}:${tag ?? ''}`, repository: tagged, digest })
      }
    if (INCOMPLETE.test(path))
      return text => {
        for (const folder of text.split('\n')) incomplete.add(folder)
      }
    const [, repository, revision] = MANIFEST.exec(path) ?? []
    if (repository !== undefined && revision !== undefined) {
      manifests.add(revision)
      revisions.add(`${repository}@${revision}`)
    }
    const [, blob] = BLOB.exec(path) ?? []
    if (blob === undefined) return undefined
    blobs.add(blob)
    if (!manifests.has(blob)) return undefined
    if (size <= MAX_MANIFEST_BYTES)
      return text => referencesByManifest.set(blob, listDigestsInImageManifest(text))
    referencesByManifest.set(blob, 'damaged')
    return undefined
  })
  const listParts = (digest: string): readonly string[] => {
    const references = referencesByManifest.get(digest) ?? []
    return references === 'damaged' ? [] : references
  }
  const findMissingBlob = (digest: string, visited: readonly string[] = []): string | undefined => {
    if (!blobs.has(digest)) return digest
    if (visited.includes(digest)) return undefined
    for (const part of listParts(digest)) {
      const missing = findMissingBlob(part, [...visited, digest])
      if (missing !== undefined) return missing
    }
    return undefined
  }
  const broken = tags.flatMap(({ folder, name, repository, digest }) => {
    if (incomplete.has(folder)) return []
    const missing = revisions.has(`${repository}@${digest}`) ? findMissingBlob(digest) : digest
    return missing === undefined ? [] : [`${name} is missing sha256:${missing}`]
  })
  const damaged = tags
    .filter(({ digest }) =>
      [digest, ...listParts(digest)].some(part => referencesByManifest.get(part) === 'damaged'),
    )
    .map(({ name }) => name)
    .concat(tagsWithBadLink)
  const problem = `these tags lost data during the backup, and could not be pulled: ${formatTags(broken)}; make another backup`
  const warning = `these tags have a damaged manifest: ${formatTags(damaged)}; push them again, or delete them`
  return {
    files,
    wrong: broken.length === 0 ? [] : [problem],
    warnings: damaged.length === 0 ? [] : [warning],
  }
}

function formatTags(tags: readonly string[]): string {
  const more = tags.length > MAX_LISTED_TAGS ? `, and ${tags.length - MAX_LISTED_TAGS} more` : ''
  return tags.slice(0, MAX_LISTED_TAGS).join(', ') + more
}

interface Descriptor {
  readonly digest?: unknown
  readonly blobSum?: unknown
  /** Set for foreign layers, which are downloaded from these URLs and not stored in the registry. */
  readonly urls?: unknown
}

/** Returns the digests referenced by a manifest, a manifest list or a schema 1 manifest. */
function listDigestsInImageManifest(text: string): readonly string[] | 'damaged' {
  try {
    const manifest = JSON.parse(text) as {
      readonly [key: string]: Descriptor | readonly Descriptor[] | undefined
    }
    return ['config', 'layers', 'manifests', 'fsLayers']
      .flatMap(key => manifest[key] ?? [])
      .flatMap(({ digest, blobSum, urls }) => {
        const reference = digest ?? blobSum
        return typeof reference === 'string' && urls === undefined ? [reference.replace(/^sha256:/, '')] : []
      })
  } catch {
    // The manifest is not valid JSON, or contains null where an object is expected.
    return 'damaged'
  }
}
