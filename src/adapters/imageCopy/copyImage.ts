import { findDigestThatTagDescribes, isTag, type RepositoryPair } from '../../products/repositoryNames.ts'
import { RegistryError, type SkippedImage } from '../../run/images.ts'
import { type DifferingTag, findLastPush, type CopyPass, shouldStayDeletedInOldRegistry } from './lastPush.ts'
import type { ListedRepository } from './listRepository.ts'
import { buildReferrersIndex, parseReferrersIndex, type Referrer, subtractReferrers } from './referrers.ts'
import { requireStoredImage } from './storageProof.ts'

/**
 * The result of copying one image.
 * - `same`: both registries already have the image.
 * - `recorded`: an earlier command saw the image in both registries, so the target registry was not checked again.
 * - `copied`: the image was copied, or would have been copied if this were not a dry run.
 * - `dropped`: the image was deleted from the old registry after the migration, so it is not copied back.
 * - `kept`: the target registry has a newer image under the same tag, so the tag was not overwritten.
 * - a `SkippedImage`: the tag differs between the registries, and we cannot tell which image is newer.
 */
export type Outcome = 'same' | 'recorded' | 'copied' | 'dropped' | 'kept' | SkippedImage

/**
 * Copies one image, unless the target registry already has it. To save requests, the first attempt may skip an image based on the
 * tag listings and our log of earlier copies. Before any push, we always query both registries for the image.
 * @param turn resolves when the image's manifest may be pushed
 * @returns null if the source registry no longer has the image
 */
export async function copyImage(
  repository: ListedRepository,
  reference: string,
  pass: CopyPass,
  turn?: Promise<unknown>,
  attempt: 'by lists' | 'first' | 'second' = 'by lists',
): Promise<{ readonly digest: string; readonly outcome: Outcome } | null> {
  const { names, inSource, inTarget, exposure } = repository
  const { request, source, target, ledger, proof } = pass
  const listed = attempt === 'by lists' ? inSource.pushes.get(reference)?.digest : undefined
  const digest = listed ?? (await source.getDigest(names.source, reference))
  if (digest === null) return null
  await requireNameUsableInTarget(repository, reference, digest, pass)

  const isListed = inTarget?.tags.has(reference) === true
  const digestInList = inTarget?.pushes.get(reference)?.digest
  const listedInTarget = attempt === 'by lists' ? digestInList : undefined
  const mayUseLedger =
    attempt === 'by lists' && listedInTarget === undefined && (isListed || !isTag(reference))
  const agreement = mayUseLedger ? ledger.findAgreement(names, reference, digest) : undefined
  if (agreement === 'earlier') return { digest, outcome: 'recorded' }
  const knownDigest = agreement === undefined ? listedInTarget : digest

  // `keepNewer` means that clients already push to the target registry. A client may have created this tag after we listed the
  // tags there, so query the target registry again.
  const mayBeUnlisted = !isTag(reference) || request.keepNewer === true || attempt === 'second'
  const mayExist =
    isListed ||
    (inTarget !== undefined && mayBeUnlisted && (await target.repositories.mayExist(names.target)))
  const targetDigest = knownDigest ?? (mayExist ? await target.getDigest(names.target, reference) : null)
  const needsProof = request.isSwitch === true || listedInTarget !== undefined
  if (targetDigest === digest && (!needsProof || (await proof.servesListedImage(names, reference, digest)))) {
    await requireStoredImage(names, reference, digest, pass)
    ledger.set(names, reference, digest, true)
    return { digest, outcome: 'same' }
  }
  if ((listed ?? knownDigest) !== undefined) return copyImage(repository, reference, pass, turn, 'first')
  const isMissingInTarget = targetDigest === null && !isListed
  if (isMissingInTarget && (await shouldStayDeletedInOldRegistry(repository, reference, digest, pass)))
    return { digest, outcome: 'dropped' }
  if (exposure !== undefined)
    throw new RegistryError(exposure, 'then run the same command again', { status: 403 })

  const isLost = (targetDigest ?? digestInList) === digest
  if (isLost && (await refillImageBehindExistingTag(names, reference, digest, pass)))
    return { digest, outcome: 'copied' }
  const decision =
    targetDigest === null || isLost
      ? undefined
      : await settleDifferingTag({ names, tag: reference, sourceDigest: digest, targetDigest }, pass)
  if (decision !== undefined) return { digest, outcome: decision }
  if (pass.isDryRun || (await pushImage(names, reference, digest, targetDigest, pass, turn)))
    return { digest, outcome: 'copied' }
  if (attempt !== 'second') return copyImage(repository, reference, pass, turn, 'second')
  throw new RegistryError(`clients keep pushing this tag to ${target.host}`, 'run the same command again', {
    status: 409,
  })
}

async function requireNameUsableInTarget(
  { names, collidingTags, problem }: ListedRepository,
  reference: string,
  digest: string,
  { source, target }: CopyPass,
): Promise<void> {
  if (problem !== undefined)
    throw new RegistryError(problem, 'then run the same command again', { status: 400 })
  const collidingTag = collidingTags.get(reference)
  if (collidingTag !== undefined && (await source.getDigest(names.source, collidingTag)) !== digest)
    throw new RegistryError(
      `${target.host} treats this tag and ${collidingTag} as the same tag, but they name different images`,
      'leave one of them out with --except',
      { status: 409 },
    )
}

/**
 * Repairs an image that the target registry lists but cannot serve, by uploading it again. We push by digest, because the
 * registry's tags may be immutable. Returns false if the caller still has to push the tag.
 */
async function refillImageBehindExistingTag(
  names: RepositoryPair,
  reference: string,
  digest: string,
  pass: CopyPass,
): Promise<boolean> {
  const { target, transfer, ledger, isDryRun } = pass
  target.warnings.add(
    `${target.host} lists images of ${names.target} that it cannot serve; check its storage`,
  )
  if (isDryRun) return true
  await transfer.image(names, digest, digest)
  await requireServedPush(names, digest, pass)
  const doesTagResolveAgain = (await target.getDigest(names.target, reference)) === digest
  if (doesTagResolveAgain) ledger.confirmPush(names, reference, digest)
  return doesTagResolveAgain
}

async function requireServedPush(
  names: RepositoryPair,
  digest: string,
  { target, proof }: CopyPass,
): Promise<void> {
  const lostPart = await proof.findLostPart(names, digest)
  if (lostPart === undefined) return
  // CNCF Distribution skips writing a manifest that is in its cache, even if the storage has lost that manifest.
  throw new RegistryError(
    `${target.host} has accepted this image, but does not serve ${lostPart}; check its storage, and empty its cache of blobs (in Harbor, the registry's database in Redis)`,
    'then run the same command again',
  )
}

/**
 * Pushes an image to the target registry. Returns false, without setting the tag, if a client pushed the same tag there while
 * we were uploading the layers.
 */
async function pushImage(
  names: RepositoryPair,
  reference: string,
  digest: string,
  targetDigest: string | null,
  pass: CopyPass,
  turn: Promise<unknown> | undefined,
): Promise<boolean> {
  const { request, source, target, transfer, ledger } = pass
  const mayBeMoved = isTag(reference) && (targetDigest !== null || request.keepNewer === true)
  const mayPut = async (): Promise<boolean> => {
    await turn
    return !mayBeMoved || (await target.getDigest(names.target, reference)) === targetDigest
  }
  if (isTag(reference)) ledger.announce(names, reference, digest)
  if (!(await transfer.image(names, reference, digest, mayPut))) return false
  const copiedDigest = await target.getDigest(names.target, reference)
  if (request.isSwitch || copiedDigest === null) await requireServedPush(names, digest, pass)
  if (copiedDigest !== digest)
    throw new RegistryError(
      `after the copy, the image has digest ${copiedDigest ?? 'none'} in ${target.host}, and ${digest} in ${source.host}`,
      'check whether another client pushes the same tag to the target registry',
    )
  ledger.confirmPush(names, reference, digest)
  // We have overwritten the tag, so its previous image is now untagged. Log that image as synced, so that `runbook migrate back`
  // does not mistake it for a client's push.
  if (targetDigest !== null) ledger.set(names, targetDigest, targetDigest)
  // Gitea deletes an image when its tag is overwritten. Clients may still need that image by digest, so upload it again.
  const isReplacedLost =
    targetDigest !== null && (await target.getDigest(names.target, targetDigest)) === null
  if (isReplacedLost && (await source.getDigest(names.source, targetDigest)) !== null)
    await transfer.image(names, targetDigest, targetDigest)
  return true
}

/**
 * Handles a tag that points to different images in the two registries. Returns undefined if the caller should overwrite the tag
 * in the target registry.
 */
async function settleDifferingTag(differing: DifferingTag, pass: CopyPass): Promise<Outcome | undefined> {
  const { names, tag, sourceDigest, targetDigest } = differing
  const { request, source, target, transfer, proof, ledger, isDryRun } = pass
  // A tag such as `sha256-<digest>` holds a list of an image's signatures and SBOMs ("referrers"). Clients append to that list,
  // so merge the lists from both registries instead of letting the newer list win.
  const isReferrersTag = findDigestThatTagDescribes(tag) !== undefined && !tag.includes('.')
  const inSource = isReferrersTag && parseReferrersIndex(await source.manifest(names.source, sourceDigest))
  const inTarget = inSource && parseReferrersIndex(await target.manifest(names.target, targetDigest))
  if (inSource && inTarget) return addToReferrersTag(names, tag, inSource, pass)

  const lastPush = await findLastPush(differing, pass)
  if (lastPush === 'source') return undefined
  if (lastPush !== 'target') return lastPush
  const lostPart = request.isSwitch && (await proof.findLostPart(names, targetDigest))
  if (lostPart)
    throw new RegistryError(
      `its last push went to ${target.host}, which does not serve ${lostPart}; push it again`,
      'then run the same command again',
      { status: 409 },
    )
  if (isDryRun) return 'kept'
  // The tag in the target registry is newer, so leave it. Copy the older image without a tag, for clients that pull by digest.
  ledger.set(names, tag, sourceDigest)
  if ((await target.getDigest(names.target, sourceDigest)) === null)
    await transfer.image(names, sourceDigest, sourceDigest)
  return 'kept'
}

/**
 * Adds referrers (manifests such as signatures and SBOMs) to the list that the target registry stores under `tag`. Existing
 * entries of the list are kept.
 */
export async function addToReferrersTag(
  names: RepositoryPair,
  tag: string,
  referrers: readonly Referrer[],
  { target, transfer, isDryRun }: CopyPass,
): Promise<'same' | 'copied'> {
  const readIndex = async (): Promise<readonly Referrer[]> => {
    const manifest =
      (await target.getDigest(names.target, tag)) === null ? null : await target.manifest(names.target, tag)
    const listed = manifest === null ? [] : parseReferrersIndex(manifest)
    if (listed !== undefined) return listed
    throw new RegistryError(`in ${target.host}, ${tag} is not an OCI referrers list`, 'remove that tag', {
      status: 409,
    })
  }
  const missing = subtractReferrers(referrers, await readIndex())
  if (missing.length === 0) return 'same'
  if (isDryRun) return 'copied'
  for (const { digest } of missing) await transfer.image(names, digest, digest)
  // Read the list of referrers again, because a client may have added entries while we were uploading.
  const listed = await readIndex()
  await target.put(names.target, tag, buildReferrersIndex([...listed, ...subtractReferrers(missing, listed)]))
  if (subtractReferrers(referrers, await readIndex()).length === 0) return 'copied'
  throw new RegistryError(`a client has replaced ${tag} in ${target.host}`, 'run the same command again')
}
