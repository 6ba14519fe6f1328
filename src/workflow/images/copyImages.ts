import { setMaxListeners } from 'node:events'
import {
  listExactNames,
  pairRepositories,
  type RepositoryPair,
  isTagExcludedFromCopy,
} from '../../catalog/migrate/names.ts'
import {
  type CopyResult,
  type CopyImages,
  type CopyOptions,
  type SkippedImage,
  type OpenImageCopy,
  RegistryError,
} from '../../run/images.ts'
import { type Clock, monotonicMs } from '../../run/world.ts'
import { sleepUnlessAborted } from './connection.ts'
import { forEachConcurrently } from './concurrency.ts'
import { createImageTransfer, type ImageTransfer, IncompleteImageError } from './transferImage.ts'
import { waitForMode } from './readOnlyMode.ts'
import { withRegistry, type Registry } from './registry.ts'

const PARALLEL = 8
/** One connection for each layer that is copied in parallel. */
const CONNECTIONS_PER_IMAGE = 3
/** Number of consecutive server failures after which the whole copy is aborted. */
const MAX_CONSECUTIVE_FAILURES = 25
const MAX_LISTED_EXTRA_TAGS = 1000
const MAX_LISTED_PROBLEMS = 5

/** One image to compare and, if necessary, copy. */
interface ImageJob {
  readonly names: RepositoryPair
  /** A tag, or the digest of an untagged image. */
  readonly reference: string
  readonly mayExistInTarget: boolean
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
        const pass = (): Promise<CopyResult> => copyAllImages(source, target, request, options)
        return request.quietSeconds === undefined
          ? pass()
          : copyUntilNoNewImages(pass, request.quietSeconds, clock, signal)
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

/** Lists the repositories to copy, each with its name in the source registry and in the target registry. */
async function listRepositoriesToCopy(
  source: Registry,
  request: OpenImageCopy,
): Promise<readonly RepositoryPair[]> {
  const exactNames = listExactNames(request)
  const names = new Set(exactNames)
  if (exactNames === undefined) for await (const name of source.repositories.list()) names.add(name)
  const { pairs, problems } = pairRepositories([...names], request)
  if (problems.length === 0) return pairs
  const help = 'nothing was copied; change --map, or leave repositories out with --except'
  throw new RegistryError(problems.slice(0, MAX_LISTED_PROBLEMS).join('; '), help, { isGeneral: true })
}

async function copyAllImages(
  source: Registry,
  target: Registry,
  request: OpenImageCopy,
  { look = false, parallel = PARALLEL, signal, onState }: CopyOptions,
): Promise<CopyResult> {
  const pairs = await listRepositoriesToCopy(source, request)
  const transfer = createImageTransfer(source, target)
  const totals: Totals = { images: 0, same: 0, copied: 0, compared: 0, kept: [] }
  const skipped = { failed: [] as SkippedImage[], broken: [] as SkippedImage[] }
  const targetOnlyTags: string[] = []
  const pass = { from: source, into: target, transfer, totals, look, keepsNewer: request.keepNewer === true }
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
      await copyImage(job, pass)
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
      for await (const reference of source.tags(names.source)) {
        const mayExistInTarget = targetTags.delete(reference)
        if (!isTagExcludedFromCopy(names, reference, request)) yield { names, reference, mayExistInTarget }
      }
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
  const { kept, ...counts } = totals
  return {
    repositories: pairs.length,
    ...counts,
    bytes: transfer.sentBytes(),
    failed: skipped.failed.sort(compareByImageName),
    broken: skipped.broken.sort(compareByImageName),
    others: targetOnlyTags.sort(),
    ...(kept.length > 0 && { kept: kept.sort() }),
  }
}

interface Totals {
  images: number
  same: number
  copied: number
  compared: number
  readonly kept: string[]
}

/** The state shared by all images in one pass over the source registry. */
interface Pass {
  readonly from: Registry
  readonly into: Registry
  readonly transfer: ImageTransfer
  readonly totals: Totals
  readonly look: boolean
  readonly keepsNewer: boolean
}

async function copyImage(job: ImageJob, pass: Pass): Promise<void> {
  const { names, reference } = job
  const { from: source, into: target, totals } = pass
  const sourceDigest = await source.getDigest(names.source, reference)
  if (sourceDigest === null) {
    // Skip a tag that was deleted from the source registry after the tags were listed.
    if (!reference.includes(':')) return
    throw new IncompleteImageError('the source registry no longer has this image')
  }
  // `keepsNewer` means that clients already push to the target registry. They may have created this tag after we listed the
  // target's tags, so ask the target again.
  const mayExistInTarget =
    job.mayExistInTarget || (pass.keepsNewer && (await target.repositories.mayExist(names.target)))
  const targetDigest = mayExistInTarget ? await target.getDigest(names.target, reference) : null
  // Do not overwrite a tag that a client has pushed to the target registry. Such a tag points to an image that the source
  // registry does not have. In that case, copy the source's image by digest, without the tag.
  if (
    pass.keepsNewer &&
    targetDigest !== null &&
    targetDigest !== sourceDigest &&
    (await source.getDigest(names.source, targetDigest)) === null
  ) {
    totals.kept.push(`${names.target}:${reference}`)
    return copyImage({ names, reference: sourceDigest, mayExistInTarget: true }, pass)
  }
  totals.images++
  if (targetDigest === sourceDigest) {
    totals.same++
    totals.compared++
    return
  }
  if (!pass.look) {
    await pass.transfer.image(names, reference, sourceDigest)
    const copiedDigest = await target.getDigest(names.target, reference)
    if (copiedDigest !== sourceDigest)
      throw new RegistryError(
        `after the copy, the image has digest ${copiedDigest ?? 'none'} in ${target.host}, and ${sourceDigest} in ${source.host}`,
        'check whether another client pushes the same tag to the target registry',
      )
    totals.compared++
  }
  totals.copied++
}

/** True for connection and server errors, as opposed to problems with one image or its permissions. */
function isServerFault(error: unknown): boolean {
  return error instanceof RegistryError && (error.status === undefined || error.status >= 500)
}

const compareByImageName = (a: SkippedImage, b: SkippedImage): number => (a.image < b.image ? -1 : 1)
