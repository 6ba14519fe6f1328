import { setMaxListeners } from 'node:events'
import {
  listExactNames,
  pairRepositories,
  type RepositoryPair,
  isTagExcepted,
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
/** Number of connections per image, matching the number of layers copied in parallel. */
const CONNECTIONS = 3
/** Number of consecutive server failures after which the whole copy is aborted. */
const MAX_CONSECUTIVE_FAILURES = 25
/** Maximum number of target-only tags to list in the result. */
const MAX_LISTED_EXTRA_TAGS = 1000
const MAX_LISTED_PROBLEMS = 5

/** One image to compare and, if necessary, copy. */
interface ImageJob {
  readonly names: RepositoryPair
  /** A tag, or the digest of an untagged image. */
  readonly reference: string
  /** True if the target registry may already have this reference. */
  readonly isThere: boolean
}

/**
 * Creates the function that copies images between real registries.
 * @param waitMs maximum time that one request waits for an overloaded registry
 */
export function createImageCopier(clock: Clock, waitMs?: number): CopyImages {
  return async (what, options = {}) => {
    const { parallel = PARALLEL, signal } = options
    // Every open request listens to the signal, which would make Node warn of a leak.
    if (signal) setMaxListeners(0, signal)
    const connection = {
      clock,
      most: parallel * CONNECTIONS,
      ...(signal !== undefined && { signal }),
      ...(waitMs !== undefined && { waitMs }),
    }
    return withRegistry(what.copy, connection, async from => {
      if (what.last) await waitForMode('read-only', what.copy, from, connection)
      return withRegistry(what.into, connection, async into => {
        // On the way back, the target registry was read-only until a moment ago.
        if (what.reverse && !options.look) await waitForMode('writable', what.into, into, connection)
        const pass = (): Promise<CopyResult> => copyAllImages(from, into, what, options)
        return what.quietSeconds === undefined
          ? pass()
          : copyUntilQuiet(pass, what.quietSeconds, clock, signal)
      })
    })
  }
}

/** Repeats the copy until the source registry has received no new image for a while, or until an image fails. */
async function copyUntilQuiet(
  pass: () => Promise<CopyResult>,
  quietSeconds: number,
  clock: Clock,
  signal?: AbortSignal,
): Promise<CopyResult> {
  const sum = { copied: 0, bytes: 0 }
  for (let quietAtMs = monotonicMs(clock) + quietSeconds * 1000; ;) {
    const isLate = monotonicMs(clock) >= quietAtMs
    const result = await pass()
    sum.copied += result.copied
    sum.bytes += result.bytes
    if (result.failed.length > 0 || (isLate && result.copied === 0)) return { ...result, ...sum }
    if (result.copied > 0) quietAtMs = monotonicMs(clock) + quietSeconds * 1000
    else await sleepUnlessAborted(clock, quietAtMs - monotonicMs(clock), signal)
  }
}

/** Lists the repositories to copy with their names in the target. */
async function listRepositoryPairs(from: Registry, what: OpenImageCopy): Promise<readonly RepositoryPair[]> {
  const exactNames = listExactNames(what)
  const names = new Set(exactNames)
  if (exactNames === undefined) for await (const name of from.repositories.list()) names.add(name)
  const { pairs, problems } = pairRepositories([...names], what)
  if (problems.length === 0) return pairs
  const help = 'nothing was copied; change --map, or leave repositories out with --except'
  throw new RegistryError(problems.slice(0, MAX_LISTED_PROBLEMS).join('; '), help, { isGeneral: true })
}

async function copyAllImages(
  from: Registry,
  into: Registry,
  what: OpenImageCopy,
  { look = false, parallel = PARALLEL, signal, onState }: CopyOptions,
): Promise<CopyResult> {
  const pairs = await listRepositoryPairs(from, what)
  const transfer = createImageTransfer(from, into)
  const totals: Totals = { images: 0, same: 0, copied: 0, compared: 0, kept: [] }
  const left = { failed: [] as SkippedImage[], broken: [] as SkippedImage[] }
  const others: string[] = []
  const pass = { from, into, transfer, totals, look, keepsNewer: what.keepNewer === true }
  let done = 0
  let consecutiveFailures = 0
  const reportProgress = (): void =>
    onState?.({
      repositories: { done, all: pairs.length },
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
      if (error instanceof IncompleteImageError) left.broken.push({ image, why: error.message })
      else {
        left.failed.push({ image, why: (error as Error).message })
        if (isServerFault(error) && ++consecutiveFailures >= MAX_CONSECUTIVE_FAILURES)
          throw new RegistryError(
            `${String(consecutiveFailures)} images in a row could not be copied; the last one: ${image}: ${(error as Error).message}`,
            'mend that, then give the same command again: what was copied stays',
            { isGeneral: true },
          )
      }
    }
    reportProgress()
  }
  async function* jobs(): AsyncIterable<ImageJob> {
    for (const names of pairs) {
      const targetTags = new Set<string>()
      for await (const tag of into.tags(names.target)) targetTags.add(tag)
      for await (const reference of from.tags(names.source)) {
        const isThere = targetTags.delete(reference)
        if (!isTagExcepted(names, reference, what)) yield { names, reference, isThere }
      }
      for (const tag of targetTags)
        if (others.length < MAX_LISTED_EXTRA_TAGS) others.push(`${names.target}:${tag}`)
      done++
      reportProgress()
    }
    for (const image of what.also) {
      const [repository = '', reference = ''] = image.split('@')
      for (const names of pairRepositories([repository], what).pairs)
        yield { names, reference, isThere: await into.repositories.mayExist(names.target) }
    }
  }
  await forEachConcurrently(jobs(), parallel, copyAndRecordFailure)
  const { kept, ...counts } = totals
  return {
    repositories: pairs.length,
    ...counts,
    bytes: transfer.sentBytes(),
    failed: left.failed.sort(compareByImageName),
    broken: left.broken.sort(compareByImageName),
    others: others.sort(),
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
  const { from, into, totals } = pass
  const wanted = await from.digestOf(names.source, reference)
  if (wanted === null) {
    // A tag may be deleted after it was listed.
    if (!reference.includes(':')) return
    throw new IncompleteImageError('the first registry does not have it any more')
  }
  // While clients push to the target, a tag may appear there after its tags were listed.
  const isThere = job.isThere || (pass.keepsNewer && (await into.repositories.mayExist(names.target)))
  const present = isThere ? await into.digestOf(names.target, reference) : null
  // If the source does not have the tag's current image, a client pushed it to the target.
  // Keep that tag, and copy the source's image untagged.
  if (
    pass.keepsNewer &&
    present !== null &&
    present !== wanted &&
    (await from.digestOf(names.source, present)) === null
  ) {
    totals.kept.push(`${names.target}:${reference}`)
    return copyImage({ names, reference: wanted, isThere: true }, pass)
  }
  totals.images++
  if (present === wanted) {
    totals.same++
    totals.compared++
    return
  }
  if (!pass.look) {
    await pass.transfer.image(names, reference, wanted)
    const now = await into.digestOf(names.target, reference)
    if (now !== wanted)
      throw new RegistryError(
        `it has digest ${now ?? 'none'} in ${into.host}, and ${wanted} in ${from.host}`,
        'somebody else may push there',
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
