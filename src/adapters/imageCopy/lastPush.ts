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
  // Our log may still list a push from an interrupted copy as pending. Save its outcome now, before the next push overwrites that
  // log entry.
  if (recorded !== undefined) pass.ledger.set(names, tag, recorded)
  if (recorded === targetDigest) return 'source'
  if (recorded === sourceDigest) return 'target'
  const proven = recorded === undefined ? await findSideThatHasOverwrittenTag(differing, pass) : undefined
  // Log that the source's image is newer. We could not work this out again once that image has been copied under another tag.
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
 * Works out in which registry a tag was overwritten. Overwriting a tag leaves the old image behind, so we look for the registry
 * that stores both images. We must also rule out that the other registry has deleted an image. Gitea, for example, deletes the
 * old image.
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

/**
 * True if a client's push may have deleted an image from the target registry. Some registries delete the old image when its tag
 * is overwritten. DTR and CNCF Distribution do not.
 */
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
 * True if `runbook migrate back` should skip an image because it was deleted from the old registry since the last sync. A person
 * or the repository's tag limit may have deleted it. Under a tag limit, copying it back would evict a newer tag. The user can
 * still request the image by name.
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
  // The user can get a deleted tag back by naming it in `--prefer-new`. Wildcards do not count, as they are meant for conflicts.
  // Copy the tag just once, or the command would loop forever when a tag limit keeps deleting it.
  const isTagRequestedBack = tagsRequestedBack?.includes(
    formatImageNameUsedInFlags(names, reference, request),
  )
  const wasAlreadyCopiedBack = ledger.isVerified(names, reference, digest)
  return !isTagRequestedBack || wasAlreadyCopiedBack
}

/**
 * True if `tag` must have been deleted by the target repository's limit on the number of tags. We work this out from push times,
 * because our log of earlier copies may be in another folder.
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
