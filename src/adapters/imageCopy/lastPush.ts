import {
  formatImageNameUsedInFlags,
  listNamedDigests,
  matchesAny,
  type RepositoryPair,
} from '../../products/repositoryNames.ts'
import type { OpenImageCopy, OpenImageRegistry, SkippedImage } from '../../run/images.ts'
import type { Ledger } from './ledger.ts'
import type { ListedRepository } from './listRepository.ts'
import type { PullProof } from './pullProof.ts'
import type { Registry } from './registry.ts'
import type { ImageTransfer } from './transferImage.ts'

/** A tag that names different images in the two registries. */
export interface DifferingTag {
  readonly names: RepositoryPair
  readonly tag: string
  readonly sourceDigest: string
  readonly targetDigest: string
}

/** The state shared by all images in one pass over the source registry. */
export interface CopyPass {
  readonly request: OpenImageCopy
  readonly source: Registry
  readonly target: Registry
  readonly transfer: ImageTransfer
  readonly proof: PullProof
  readonly ledger: Ledger
  readonly isDryRun: boolean
  readonly maySendTestPush: boolean
}

type Side = 'source' | 'target'

/**
 * Decides which registry has the newer image for a tag that differs between the two. Tries these in order:
 * 1. Our log of earlier copies (the ledger). The registry whose tag still has the logged digest has the older image.
 * 2. The images that each registry stores, if the tag is not in the ledger.
 * 3. The flags `--prefer-old` and `--prefer-new`.
 * @returns the registry with the newer image, or a description of the conflict if there is no answer
 */
export async function findLastPush(differing: DifferingTag, pass: CopyPass): Promise<Side | SkippedImage> {
  const { names, tag, sourceDigest, targetDigest } = differing
  const { request, source, target } = pass
  const recorded = pass.ledger.get(names, tag, sourceDigest, targetDigest)
  // An interrupted copy may have completed a push that our log still shows as pending. Save the resulting digest now, because the
  // next push would overwrite that log entry.
  if (recorded !== undefined) pass.ledger.set(names, tag, recorded)
  if (recorded === targetDigest) return 'source'
  if (recorded === sourceDigest) return 'target'
  const proven = recorded === undefined ? await findSideThatHasOverwrittenTag(differing, pass) : undefined
  // Save which registry is newer. We inferred that from the images that each registry stores, and that evidence disappears once
  // we copy the source's image under some other tag.
  if (proven === 'source') pass.ledger.set(names, tag, targetDigest)
  if (proven !== undefined) return proven

  const image = formatImageNameUsedInFlags(names, tag, request)
  const prefersOld = matchesAny(request.preferOld ?? [], image)
  const prefersNew = matchesAny(request.preferNew ?? [], image)
  const [oldSide, newSide]: [Side, Side] = request.reverse ? ['target', 'source'] : ['source', 'target']
  if (prefersOld !== prefersNew) return prefersOld ? oldSide : newSide

  const imageBySide = {
    source: `${sourceDigest.slice(0, 19)} in ${source.host}`,
    target: `${targetDigest.slice(0, 19)} in ${target.host}`,
  }
  const reason =
    recorded === undefined
      ? 'this machine has no record of copying this tag'
      : 'both have changed since the last recorded copy'
  return { image, why: `old ${imageBySide[oldSide]}, new ${imageBySide[newSide]}; ${reason}` }
}

/**
 * Works out which registry has overwritten a tag. If one registry stores both images and the other registry has only ever
 * stored one, then the registry with both images must have overwritten the tag. We also have to rule out that the missing image
 * was deleted, because registries such as Gitea delete an image when its tag is overwritten.
 */
async function findSideThatHasOverwrittenTag(
  { names, sourceDigest, targetDigest }: DifferingTag,
  { request, source, target, transfer }: CopyPass,
): Promise<Side | undefined> {
  const sourceHasBoth = (await source.getDigest(names.source, targetDigest)) !== null
  // Ignore an image that we have just copied to the target registry ourselves, under another tag.
  const targetHasBoth =
    (await target.getDigest(names.target, sourceDigest)) !== null && !transfer.hasAdded(names, sourceDigest)
  if (sourceHasBoth && !targetHasBoth && !mayPushHaveDeletedImageInTarget(request)) return 'source'
  if (targetHasBoth && !sourceHasBoth && isKnownToKeepUntaggedImages(request.copy)) return 'target'
  return undefined
}

/** Some registries delete the old image when a client overwrites a tag. DTR and CNCF Distribution never do that on a push. */
function mayPushHaveDeletedImageInTarget({ keepNewer, into: target }: OpenImageCopy): boolean {
  const doClientsPushToTarget = keepNewer === true
  return doClientsPushToTarget && !isManagedByRunbook(target)
}

/** CNCF Distribution is the only registry that we know never deletes an image whose tag was overwritten. */
function isKnownToKeepUntaggedImages(registry: OpenImageRegistry): boolean {
  const hasVendorApi = registry.repositories !== undefined
  return isManagedByRunbook(registry) && !hasVendorApi
}

/**
 * Returns true if a migration back to the old registry should skip an image, because the image was deleted from the old
 * registry after the two were last in sync. Either a person deleted it, or the repository's tag limit did. With a tag limit,
 * copying the image back would evict a newer tag. Images that the user requests by name are still copied.
 */
export async function shouldStayDeletedInOldRegistry(
  repository: ListedRepository,
  reference: string,
  digest: string,
  pass: CopyPass,
): Promise<boolean> {
  const { names } = repository
  const { request, ledger } = pass
  const { reverse: isMigratingBack, also: imagesInUse, preferNew: tagsRequestedBack } = request
  if (!isMigratingBack) return false
  const lastSyncedDigest = ledger.get(names, reference, digest)
  const wasDeleted = lastSyncedDigest === digest || (await wasPrunedByTagLimit(repository, reference, pass))
  if (!wasDeleted) return false
  const isInUse = imagesInUse.includes(`${names.source}@${reference}`)
  const isDigestRequestedBack = listNamedDigests(names, request).includes(reference)
  if (isInUse || isDigestRequestedBack) return false
  // Only an exact name in `--prefer-new` restores a deleted tag, since wildcards are meant for resolving conflicts. Restore the
  // tag just once per command. Otherwise a tag limit could delete it again each time, and the command would never end.
  const isTagRequestedBack = tagsRequestedBack?.includes(
    formatImageNameUsedInFlags(names, reference, request),
  )
  const wasAlreadyCopiedBack = ledger.isVerified(names, reference, digest)
  return !isTagRequestedBack || wasAlreadyCopiedBack
}

/**
 * True if the target repository's tag limit is already filled by tags newer than `tag`, so the limit must have deleted `tag`.
 * This check works even without our log of earlier copies, which may be in another folder.
 */
async function wasPrunedByTagLimit(
  { names, inSource, inTarget }: ListedRepository,
  tag: string,
  { target }: CopyPass,
): Promise<boolean> {
  const { tagLimit = 0 } = (await target.repositories.readSettings?.(names.target)) ?? {}
  if (tagLimit === 0) return false
  const getPushTimeMs = (name: string): number => inSource.pushes.get(name)?.atMs ?? Number.NaN
  const laterTags = [...(inTarget?.tags ?? [])].filter(other => getPushTimeMs(other) > getPushTimeMs(tag))
  return laterTags.length >= tagLimit
}

/** True if a playbook manages the registry, which is then either DTR or CNCF Distribution. */
export const isManagedByRunbook = ({ members }: OpenImageRegistry): boolean => members.length > 0
