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
 * Decides which registry has the tag's last push. It asks, in this order:
 * 1. the ledger: the registry that still has the recorded digest is behind;
 * 2. the registries, if the ledger lacks the tag;
 * 3. the user's `--prefer-old` and `--prefer-new`.
 * @returns the registry whose image counts, or the description of the conflict if nothing decides it
 */
export async function findLastPush(differing: DifferingTag, pass: CopyPass): Promise<Side | SkippedImage> {
  const { names, tag, sourceDigest, targetDigest } = differing
  const { request, source, target } = pass
  const recorded = pass.ledger.get(names, tag, sourceDigest, targetDigest)
  // An announced push that has arrived becomes the record, before the next one is announced.
  if (recorded !== undefined) pass.ledger.set(names, tag, recorded)
  if (recorded === targetDigest) return 'source'
  if (recorded === sourceDigest) return 'target'
  const proven = recorded === undefined ? await findSideThatHasOverwrittenTag(differing, pass) : undefined
  // The proof is recorded, because it is gone once the source's image has arrived under another tag.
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
      ? 'no copy of this tag is on record here'
      : 'both have changed since the last copy on record'
  return { image, why: `old ${imageBySide[oldSide]}, new ${imageBySide[newSide]}; ${reason}` }
}

/**
 * Looks for a registry that has both images, while the other has only ever had its own: the former has moved on from the
 * image that they shared. A missing image alone proves nothing, because registries such as Gitea delete a replaced image.
 */
async function findSideThatHasOverwrittenTag(
  { names, sourceDigest, targetDigest }: DifferingTag,
  { request, source, target, transfer }: CopyPass,
): Promise<Side | undefined> {
  const sourceHasBoth = (await source.getDigest(names.source, targetDigest)) !== null
  // The same pass may just have brought the source's image under another tag.
  const targetHasBoth =
    (await target.getDigest(names.target, sourceDigest)) !== null && !transfer.hasAdded(names, sourceDigest)
  if (sourceHasBoth && !targetHasBoth && !mayPushHaveDeletedImageInTarget(request)) return 'source'
  if (targetHasBoth && !sourceHasBoth && isKnownToKeepUntaggedImages(request.copy)) return 'target'
  return undefined
}

/** A push to DTR or the open registry deletes nothing. */
function mayPushHaveDeletedImageInTarget({ keepNewer, into: target }: OpenImageCopy): boolean {
  const doClientsPushToTarget = keepNewer === true
  return doClientsPushToTarget && !isManagedByRunbook(target)
}

/** Only the open registry is known never to delete an image that has lost its tag. */
function isKnownToKeepUntaggedImages(registry: OpenImageRegistry): boolean {
  const hasVendorApi = registry.repositories !== undefined
  return isManagedByRunbook(registry) && !hasVendorApi
}

/**
 * True on the way back for an image that the old registry lacks, but had when the two last agreed. Somebody has deleted it
 * there, or a tag limit has, which would delete a newer tag to make room for it. An image that is asked for by name returns.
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
  // Wildcards are meant for conflicts. A named tag returns once, or a tag limit would keep the command copying for ever.
  const isTagRequestedBack = tagsRequestedBack?.includes(
    formatImageNameUsedInFlags(names, reference, request),
  )
  const wasAlreadyCopiedBack = ledger.isVerified(names, reference, digest)
  return !isTagRequestedBack || wasAlreadyCopiedBack
}

/** True if later pushes fill the target's tag limit already. That shows a pruned tag even if the ledger is in another folder. */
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

/** True for a registry of a playbook: DTR or the open registry. */
export const isManagedByRunbook = ({ members }: OpenImageRegistry): boolean => members.length > 0
