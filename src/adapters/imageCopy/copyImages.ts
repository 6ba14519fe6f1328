import { setMaxListeners } from 'node:events'
import {
  pairRepositories,
  type RepositoryPair,
  isTagExcludedFromCopy,
} from '../../products/repositoryNames.ts'
import {
  type CopyResult,
  type CopyImages,
  type CopyOptions,
  type SkippedImage,
  RegistryError,
} from '../../run/images.ts'
import { type Clock, monotonicMs } from '../../run/world.ts'
import { forEachConcurrently } from './concurrency.ts'
import { sleepUnlessAborted } from './connection.ts'
import { findLastPush, type Pass } from './lastPush.ts'
import { openLedger } from './ledger.ts'
import { waitForMode } from './readOnlyMode.ts'
import { withRegistry } from './registry.ts'
import { selectRepositories } from './selectRepositories.ts'
import { createImageTransfer, IncompleteImageError } from './transferImage.ts'

const PARALLEL = 8
/** One connection for each layer that is copied in parallel. */
const CONNECTIONS_PER_IMAGE = 3
/** Number of consecutive server failures after which the whole copy is aborted. */
const MAX_CONSECUTIVE_FAILURES = 25
const MAX_LISTED_EXTRA_TAGS = 1000

/** One image to compare and, if necessary, copy. */
interface ImageJob {
  readonly names: RepositoryPair
  /** A tag, or the digest of an untagged image. */
  readonly reference: string
  readonly mayExistInTarget: boolean
  /** True if a push to the target registry has overtaken the first attempt. */
  readonly isRepeated?: true
}

/**
 * Creates the function that copies images between real registries.
 * @param waitMs maximum time that one request waits for an overloaded registry
 */
export function createImageCopier(clock: Clock, waitMs?: number): CopyImages {
  return async (request, options = {}) => {
    const { parallel = PARALLEL, signal } = options
    // Every open request listens to the signal, which would make Node warn of a leak.
    if (signal) setMaxListeners(0, signal)
    const connection = {
      clock,
      maxConnections: parallel * CONNECTIONS_PER_IMAGE,
      ...(signal !== undefined && { signal }),
      ...(waitMs !== undefined && { waitMs }),
    }
    return withRegistry(request.copy, connection, async source => {
      if (request.last) await waitForMode('read-only', request.copy, source, connection)
      return withRegistry(request.into, connection, async target => {
        // A reverse migration copies images back to the old registry, which was read-only until a moment ago. Wait until it
        // accepts pushes.
        if (request.reverse && !options.look) await waitForMode('writable', request.into, target, connection)
        const ledger = openLedger(request, options.ledger)
        const pass = (): Promise<CopyResult> => copyAllImages({ source, target, request, ledger }, options)
        const { quietSeconds } = request
        const passes =
          quietSeconds === undefined ? pass() : copyUntilNoNewImages(pass, quietSeconds, clock, signal)
        const result = await passes.finally(ledger.close)
        const ledgerProblem = ledger.problem()
        return { ...result, ...(ledgerProblem !== undefined && { ledgerProblem }) }
      })
    })
  }
}

/** Repeats the copy until the source registry has received no new image for a while, or until an image fails. */
async function copyUntilNoNewImages(
  pass: () => Promise<CopyResult>,
  quietSeconds: number,
  clock: Clock,
  signal?: AbortSignal,
): Promise<CopyResult> {
  const allPasses = { copied: 0, bytes: 0 }
  for (let quietAtMs = monotonicMs(clock) + quietSeconds * 1000; ;) {
    const isQuietTimeOver = monotonicMs(clock) >= quietAtMs
    const result = await pass()
    allPasses.copied += result.copied
    allPasses.bytes += result.bytes
    if (result.failed.length > 0 || (isQuietTimeOver && result.copied === 0))
      return { ...result, ...allPasses }
    if (result.copied > 0) quietAtMs = monotonicMs(clock) + quietSeconds * 1000
    else await sleepUnlessAborted(clock, quietAtMs - monotonicMs(clock), signal)
  }
}

async function copyAllImages(
  sides: Omit<Pass, 'transfer' | 'look'>,
  { look = false, parallel = PARALLEL, signal, onState }: CopyOptions,
): Promise<CopyResult> {
  const { source, target, request } = sides
  const pairs = await selectRepositories(source, target, request)
  const transfer = createImageTransfer(source, target)
  const totals: Totals = { images: 0, same: 0, copied: 0, compared: 0, kept: [], conflicts: [] }
  const skipped = { failed: [] as SkippedImage[], broken: [] as SkippedImage[] }
  const targetOnlyTags: string[] = []
  const pass = { ...sides, transfer, look }
  let doneRepositories = 0
  let consecutiveFailures = 0
  const reportProgress = (): void =>
    onState?.({
      repositories: { done: doneRepositories, all: pairs.length },
      images: totals.images,
      copied: totals.copied,
      bytes: transfer.sentBytes(),
    })
  const copyAndRecordFailure = async (job: ImageJob): Promise<void> => {
    const image = `${job.names.source}${job.reference.includes(':') ? '@' : ':'}${job.reference}`
    try {
      signal?.throwIfAborted()
      totals.images++
      await copyImage(job, pass, totals)
      consecutiveFailures = 0
    } catch (error) {
      if (signal?.aborted === true || (error instanceof RegistryError && error.isGeneral)) throw error
      if (error instanceof IncompleteImageError) skipped.broken.push({ image, why: error.message })
      else {
        skipped.failed.push({ image, why: (error as Error).message })
        if (isServerFault(error) && ++consecutiveFailures >= MAX_CONSECUTIVE_FAILURES)
          throw new RegistryError(
            `${String(consecutiveFailures)} images in a row could not be copied; the last one: ${image}: ${(error as Error).message}`,
            'fix that error, then run the same command again; images that were already copied are kept',
            { isGeneral: true },
          )
      }
    }
    reportProgress()
  }
  async function* jobs(): AsyncIterable<ImageJob> {
    for (const names of pairs) {
      const targetTags = new Set<string>()
      for await (const tag of target.tags(names.target)) targetTags.add(tag)
      // New tags come last: their images would blur what the registries can tell about a tag that differs.
      const newTags: string[] = []
      for await (const reference of source.tags(names.source)) {
        const mayExistInTarget = targetTags.delete(reference)
        if (isTagExcludedFromCopy(names, reference, request)) continue
        if (mayExistInTarget) yield { names, reference, mayExistInTarget }
        else newTags.push(reference)
      }
      for (const reference of newTags) yield { names, reference, mayExistInTarget: false }
      for (const tag of targetTags)
        if (targetOnlyTags.length < MAX_LISTED_EXTRA_TAGS) targetOnlyTags.push(`${names.target}:${tag}`)
      doneRepositories++
      reportProgress()
    }
    for (const image of request.also) {
      const [repository = '', reference = ''] = image.split('@')
      for (const names of pairRepositories([repository], request).pairs)
        yield { names, reference, mayExistInTarget: await target.repositories.mayExist(names.target) }
    }
  }
  await forEachConcurrently(jobs(), parallel, copyAndRecordFailure)
  const { kept, conflicts, ...counts } = totals
  return {
    repositories: pairs.length,
    ...counts,
    bytes: transfer.sentBytes(),
    failed: skipped.failed.sort(compareByImageName),
    broken: skipped.broken.sort(compareByImageName),
    others: targetOnlyTags.sort(),
    ...(kept.length > 0 && { kept: kept.sort() }),
    ...(conflicts.length > 0 && { conflicts: conflicts.sort(compareByImageName) }),
  }
}

interface Totals {
  images: number
  same: number
  copied: number
  compared: number
  readonly kept: string[]
  readonly conflicts: SkippedImage[]
}

async function copyImage(job: ImageJob, pass: Pass, totals: Totals): Promise<void> {
  const { names, reference } = job
  const { request, source, target, transfer, ledger, look } = pass
  const isTag = !reference.includes(':')
  const sourceDigest = await source.getDigest(names.source, reference)
  if (sourceDigest === null) {
    if (!isTag) throw new IncompleteImageError('the source registry no longer has this image')
    // The tag was deleted from the source registry after the tags were listed, so it does not count.
    totals.images--
    return
  }
  // `keepNewer` means that clients already push to the target registry. They may have created this tag after we listed the
  // target's tags, so ask the target again.
  const mayExistInTarget =
    job.mayExistInTarget || (request.keepNewer === true && (await target.repositories.mayExist(names.target)))
  const targetDigest = mayExistInTarget ? await target.getDigest(names.target, reference) : null
  if (targetDigest === sourceDigest) {
    if (isTag) ledger.set(names, reference, sourceDigest)
    totals.same++
    totals.compared++
    return
  }
  const lastPush =
    targetDigest === null
      ? 'source'
      : await findLastPush({ names, tag: reference, sourceDigest, targetDigest }, pass)
  if (typeof lastPush === 'object') return void totals.conflicts.push(lastPush)
  if (lastPush === 'target') {
    totals.kept.push(`${names.target}:${reference}`)
    return keepTargetTag(job, sourceDigest, pass)
  }
  if (!look) {
    // A client may push the tag to the target registry while the layers are uploaded. The tag is then compared again.
    const isUnmoved = async (): Promise<boolean> =>
      (await target.getDigest(names.target, reference)) === targetDigest
    const mayBeMoved = isTag && (targetDigest !== null || request.keepNewer === true)
    if (!(await transfer.image(names, reference, sourceDigest, mayBeMoved ? isUnmoved : undefined))) {
      if (job.isRepeated)
        throw new RegistryError(
          `clients keep pushing this tag to ${target.host}`,
          'run the same command again',
          { status: 409 },
        )
      return copyImage({ ...job, mayExistInTarget: true, isRepeated: true }, pass, totals)
    }
    const copiedDigest = await target.getDigest(names.target, reference)
    if (copiedDigest !== sourceDigest)
      throw new RegistryError(
        `after the copy, the image has digest ${copiedDigest ?? 'none'} in ${target.host}, and ${sourceDigest} in ${source.host}`,
        'check whether another client pushes the same tag to the target registry',
      )
    if (isTag) ledger.set(names, reference, sourceDigest)
    totals.compared++
  }
  totals.copied++
}

/** Records that the source's image is the older one, and brings it along without the tag, for clients that pull by digest. */
async function keepTargetTag(
  { names, reference }: ImageJob,
  sourceDigest: string,
  { target, transfer, ledger, look }: Pass,
): Promise<void> {
  if (look) return
  ledger.set(names, reference, sourceDigest)
  if ((await target.getDigest(names.target, sourceDigest)) === null)
    await transfer.image(names, sourceDigest, sourceDigest)
}

/** True for connection and server errors, as opposed to problems with one image or its permissions. */
function isServerFault(error: unknown): boolean {
  return error instanceof RegistryError && (error.status === undefined || error.status >= 500)
}

const compareByImageName = (a: SkippedImage, b: SkippedImage): number => (a.image < b.image ? -1 : 1)
