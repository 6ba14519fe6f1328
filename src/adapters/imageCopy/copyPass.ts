import {
  findDigestThatTagDescribes,
  formatImageName,
  formatImageNameUsedInFlags,
  isDigestExcludedFromCopy,
  isLimitedToNamedImages,
  isTagExcludedFromCopy,
  listNamedDigests,
  matchesAny,
  pairRepositories,
  type RepositoryPair,
  type Selection,
} from '../../products/repositoryNames.ts'
import { type CopyOptions, type CopyResult, RegistryError, type SkippedImage } from '../../run/images.ts'
import { createFifoTurnQueue, forEachConcurrently, mapAhead, type Turn } from './concurrency.ts'
import { addToReferrersTag, copyImage, type Outcome } from './copyImage.ts'
import { IncompleteImageError } from './download.ts'
import type { CopyPass } from './lastPush.ts'
import { type ListedRepository, listRepository } from './listRepository.ts'
import { listManifestParts } from './manifest.ts'
import { createPullProof } from './pullProof.ts'
import { formatReferrersTag, type Referrer } from './referrers.ts'
import type { Registry } from './registry.ts'
import { hasStatus } from './requests.ts'
import { selectRepositories } from './selectRepositories.ts'
import { createStorageCheck } from './storageProof.ts'
import { createImageTransfer, StrandedImageError } from './transferImage.ts'
import { checkVisibility, warnOfReplications } from './visibility.ts'

/** Number of consecutive server failures after which the whole copy is aborted. */
const MAX_CONSECUTIVE_FAILURES = 25
const MAX_LISTED_EXTRA_TAGS = 1000
/** Statuses with which a registry refuses one image for good. */
const REFUSALS = [400, 403, 409, 412, 413, 415, 422]

interface Image {
  readonly repository: ListedRepository
  readonly reference: string
  /** True for an optional image, which is untagged and was not requested by the user. The copy succeeds even without it. */
  readonly isExtra?: true
  /**
   * Makes the images of a repository arrive in the order in which they were originally pushed. The target registry's retention
   * rules use the arrival time to decide which images are the oldest.
   */
  readonly turn?: Turn | undefined
}

/**
 * Compares all tags and copies the images that need it. Then copies the untagged images, such as signatures of the tagged
 * images and images that are requested by digest.
 */
export async function copyAllImages(
  sides: Omit<CopyPass, 'transfer' | 'proof' | 'isDryRun' | 'maySendTestPush'>,
  options: CopyOptions & { readonly parallel: number },
): Promise<CopyResult> {
  const { look: isDryRun = false, mayProbe: maySendTestPush = !isDryRun, parallel, signal, onState } = options
  const { source, target, request } = sides
  const { pairs, stranded: unlistable } = await selectRepositories(source, target, request)
  const repositories = new Map<string, ListedRepository>()
  /** Images to copy by digest, once all tags have been copied. */
  const queue: Image[] = []
  const queueSubject = (names: RepositoryPair, reference: string): void => {
    const repository = repositories.get(names.source)
    if (repository) queue.push({ repository, reference, isExtra: true })
  }
  const wasEmpty = (names: RepositoryPair): boolean =>
    request.keepNewer !== true && repositories.get(names.source)?.inTarget?.tags.size === 0
  const proof = createPullProof(sides)
  const transfer = createImageTransfer({ ...sides, proof }, queueSubject, wasEmpty)
  const pass = { ...sides, transfer, proof, isDryRun, maySendTestPush }
  await warnOfReplications(pass)
  const tally = createTally(request, isDryRun, signal, () =>
    onState?.({
      repositories: { done: Math.min(repositories.size, pairs.length), all: pairs.length },
      images: tally.counts.images,
      copied: tally.counts.copied,
      bytes: transfer.sentBytes(),
    }),
  )
  /** The result for each digest that has been processed. Undefined means that the image did not reach the target registry. */
  const outcomes = new Map<string, Promise<Outcome | undefined>>()
  const followed = new Set<string>()
  const formatKey = ({ repository, reference }: Image): string => `${repository.names.source}@${reference}`

  const copyTag = (image: Image) =>
    tally.count(image, async () => {
      const result = await copyImage(image.repository, image.reference, pass, image.turn?.earlierTurnsEnded)
      if (result === null)
        throw new IncompleteImageError(`${source.host} lists this tag, but has no manifest for it`)
      if (result.outcome === 'dropped') return result.outcome
      const tagged = { repository: image.repository, reference: result.digest }
      // A tag with an unresolved conflict must not have its image copied by digest either. A later run would find both images in
      // the target registry, and wrongly conclude that the target's tag is newer.
      const isUndecided = typeof result.outcome === 'object'
      if (!isUndecided || !outcomes.has(formatKey(tagged)))
        outcomes.set(formatKey(tagged), Promise.resolve(isUndecided ? undefined : result.outcome))
      queue.push(tagged)
      return result.outcome
    })
  const copyDigestOnce = async (image: Image): Promise<Outcome | undefined> => {
    const { repository, reference, isExtra, turn } = image
    if (isExtra && isDigestExcludedFromCopy(repository.names, reference, request)) return undefined
    const outcome =
      outcomes.get(formatKey(image)) ??
      tally.count(image, async () => {
        const result = await copyImage(repository, reference, pass, turn?.earlierTurnsEnded)
        if (result === null && !isExtra)
          throw new IncompleteImageError('the source registry no longer has this image')
        return result?.outcome
      })
    outcomes.set(formatKey(image), outcome)
    return outcome
  }
  const copyDigest = async (image: Image): Promise<Outcome | undefined> => {
    const result = await copyDigestOnce(image)
    if (result === undefined || result === 'dropped') return undefined
    await copyReferrers(image)
    return result
  }
  const copyReferrers = async ({ repository, reference }: Image): Promise<void> => {
    const key = formatKey({ repository, reference })
    if (followed.has(key)) return
    followed.add(key)
    const { names } = repository
    const tag = formatReferrersTag(reference)
    await tally.count({ repository, reference: tag, isExtra: true }, async () => {
      const referrers = await source.referrers(names.source, reference)
      if (referrers === null) return undefined
      for (const child of await source.children(names.source, reference))
        await copyReferrers({ repository, reference: child })
      const results: (Outcome | undefined)[] = []
      for (const { digest } of referrers)
        results.push(await copyDigest({ repository, reference: digest, isExtra: true }))
      const arrived = referrers.filter((_, i) => results[i] !== undefined)
      // In a dry run, the target repository may not exist yet, so we cannot test whether it supports the referrers API.
      if (arrived.length === 0 || (isDryRun && results.includes('copied'))) return undefined
      if ((await target.referrers(names.target, reference)) !== null) return undefined
      if (isTagExcludedFromCopy(names, tag, request)) return undefined
      const attached = await filterBySubject(source, names.source, arrived, reference)
      return attached.length === 0 ? undefined : addToReferrersTag(names, tag, attached, pass)
    })
  }

  const targetOnlyTags: string[] = []
  const inUse = request.also.map(image => image.split('@'))
  const namesInUse = new Set(inUse.map(([name = '']) => name))
  const unlistedNames = [...namesInUse].filter(name => !pairs.some(pair => pair.source === name))
  const unlisted = pairRepositories(unlistedNames, request).pairs
  const listAskedDigests = (names: RepositoryPair): readonly string[] => [
    ...listNamedDigests(names, request),
    ...inUse.flatMap(([name, digest = '']) =>
      name === names.source && !isLimitedToNamedImages(names, request) ? [digest] : [],
    ),
  ]
  const findStorageProblem = createStorageCheck(pass)
  const inspectRepository = async (names: RepositoryPair): Promise<ListedRepository> => {
    const repository = await listRepository(names, pass)
    const isEmpty = repository.tags.length + repository.untagged.length + listAskedDigests(names).length === 0
    if (isEmpty) return repository
    const problem = repository.problem ?? (await findStorageProblem(repository))
    if (problem !== undefined) return { ...repository, problem }
    if (!request.reverse) await target.repositories.warnIfUnlistable?.(names.target)
    return { ...repository, exposure: await checkVisibility(repository, pass) }
  }
  async function* listImages(): AsyncIterable<Image> {
    for await (const repository of mapAhead([...pairs, ...unlisted], parallel, inspectRepository)) {
      const { names, tags, untagged, isOrdered } = repository
      repositories.set(names.source, repository)
      tally.lists.stranded.push(...repository.stranded)
      const asked = listAskedDigests(names)
      for (const reference of asked) queue.push({ repository, reference })
      for (const reference of [...tags.flatMap(tag => findDigestThatTagDescribes(tag) ?? []), ...untagged])
        queue.push({ repository, reference, isExtra: true })
      for (const tag of repository.targetOnlyTags.slice(0, MAX_LISTED_EXTRA_TAGS - targetOnlyTags.length))
        targetOnlyTags.push(`${names.target}:${tag}`)
      const takeTurn = isOrdered ? createFifoTurnQueue() : undefined
      // Push the untagged images first, so that the target registry's retention rules do not treat them as the newest images.
      for (const reference of isOrdered ? untagged : [])
        if (!asked.includes(reference)) yield { repository, reference, isExtra: true, turn: takeTurn?.() }
      for (const reference of tags) yield { repository, reference, turn: takeTurn?.() }
    }
  }
  await forEachConcurrently(listImages(), parallel, image =>
    (image.isExtra ? copyDigestOnce(image) : copyTag(image)).finally(image.turn?.end),
  )
  while (queue.length > 0) await forEachConcurrently(queue.splice(0), parallel, copyDigest)

  const { failed, broken, left, conflicts, kept, dropped } = tally.lists
  const stranded = [...unlistable, ...tally.lists.stranded]
  const warnings = [...source.warnings, ...target.warnings]
  return {
    repositories: pairs.length,
    ...tally.counts,
    bytes: transfer.sentBytes(),
    failed: failed.sort(compareByImageName),
    broken: broken.sort(compareByImageName),
    others: targetOnlyTags.sort(),
    ...(kept.length > 0 && { kept: kept.sort() }),
    ...(dropped.length > 0 && { dropped: dropped.sort() }),
    ...(conflicts.length > 0 && { conflicts: conflicts.sort(compareByImageName) }),
    ...(left.length > 0 && { left: left.sort(compareByImageName) }),
    ...(stranded.length > 0 && { stranded: stranded.sort(compareByImageName) }),
    ...(warnings.length > 0 && { warnings }),
  }
}

/**
 * Keeps the manifests that are really attached to the image `subject`. Harbor also reports cosign signatures as attached, but
 * clients find those signatures by their tag names.
 */
async function filterBySubject(
  source: Registry,
  repository: string,
  referrers: readonly Referrer[],
  subject: string,
): Promise<readonly Referrer[]> {
  const attached: Referrer[] = []
  for (const referrer of referrers) {
    const manifest = await source.manifest(repository, referrer.digest)
    if (manifest && listManifestParts(manifest)?.subject === subject) attached.push(referrer)
  }
  return attached
}

function createTally(
  selection: Selection,
  isDryRun: boolean,
  signal: AbortSignal | undefined,
  reportProgress: () => void,
) {
  const counts = { images: 0, same: 0, copied: 0, compared: 0 }
  const createList = (): SkippedImage[] => []
  const lists = {
    failed: createList(),
    broken: createList(),
    left: createList(),
    stranded: createList(),
    conflicts: createList(),
    kept: [] as string[],
    dropped: [] as string[],
  }
  let consecutiveFailures = 0
  const addOutcome = ({ repository, reference }: Image, outcome: Outcome): void => {
    consecutiveFailures = 0
    if (outcome === 'dropped')
      return void lists.dropped.push(formatImageName(repository.names.target, reference))
    counts.images++
    if (typeof outcome === 'object') lists.conflicts.push(outcome)
    else if (outcome === 'kept') lists.kept.push(`${repository.names.target}:${reference}`)
    else counts[outcome === 'copied' ? 'copied' : 'same']++
    if (outcome === 'same' || (outcome === 'copied' && !isDryRun)) counts.compared++
  }
  const addFailure = ({ repository, reference, isExtra }: Image, error: unknown): void => {
    if (signal?.aborted === true || (error instanceof RegistryError && error.isGeneral)) throw error
    const skipped = {
      image: formatImageName(repository.names.source, reference),
      why: (error as Error).message,
    }
    const isIncomplete = error instanceof IncompleteImageError
    const isStranded = error instanceof StrandedImageError || (isExtra && hasStatus(error, ...REFUSALS))
    const oldName = formatImageNameUsedInFlags(repository.names, reference, selection)
    // An image excluded by `--except` can still fail here, because we try to copy every image that a running service uses.
    const isExcepted = isStranded && matchesAny(selection.except, oldName)
    if (isStranded && !isExcepted) lists.stranded.push({ ...skipped, image: oldName })
    if (isExcepted || (isExtra && (isIncomplete || isStranded))) return void lists.left.push(skipped)
    counts.images++
    if (isStranded) return
    lists[isIncomplete ? 'broken' : 'failed'].push(skipped)
    if (isServerFault(error) && ++consecutiveFailures >= MAX_CONSECUTIVE_FAILURES)
      throw new RegistryError(
        `${String(consecutiveFailures)} images in a row could not be copied; the last one: ${skipped.image}: ${skipped.why}`,
        'fix that error, then run the same command again; images that were already copied are kept',
        { isGeneral: true },
      )
  }
  /** Runs `work` for one image, and adds the result or the error to the totals. A result of undefined is not counted. */
  const count = async (
    image: Image,
    work: () => Promise<Outcome | undefined>,
  ): Promise<Outcome | undefined> => {
    signal?.throwIfAborted()
    const outcome = await work().catch((error: unknown) => {
      addFailure(image, error)
      return undefined
    })
    if (outcome !== undefined) addOutcome(image, outcome)
    reportProgress()
    return outcome
  }
  return { counts, lists, count }
}

/** True for connection and server errors, as opposed to problems with one image or its permissions. */
function isServerFault(error: unknown): boolean {
  return error instanceof RegistryError && (error.status === undefined || error.status >= 500)
}

const compareByImageName = (a: SkippedImage, b: SkippedImage): number => (a.image < b.image ? -1 : 1)
