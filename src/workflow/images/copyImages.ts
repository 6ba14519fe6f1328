import {
  type CopyResult,
  type CopyImages,
  type CopyOptions,
  type SkippedImage,
  type OpenImageCopy,
  RegistryError,
} from '../../run/images.ts'
import type { Clock } from '../../run/world.ts'
import { forEachConcurrently } from './concurrency.ts'
import { createImageTransfer, IncompleteImageError } from './transferImage.ts'
import { waitUntilReadOnly } from './waitUntilReadOnly.ts'
import { openRegistry, type Registry } from './registry.ts'

const PARALLEL = 8
/** Number of connections per image, matching the number of layers copied in parallel. */
const CONNECTIONS = 3
/** Number of consecutive server failures after which the whole copy is aborted. */
const MAX_CONSECUTIVE_FAILURES = 25
/** Maximum number of target-only tags to list in the result. */
const MAX_LISTED_EXTRA_TAGS = 1000

/** One image to compare and, if necessary, copy. */
interface ImageJob {
  readonly repository: string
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
    const wire = {
      clock,
      most: parallel * CONNECTIONS,
      ...(signal !== undefined && { signal }),
      ...(waitMs !== undefined && { waitMs }),
    }
    const from = await openRegistry(what.copy, wire)
    try {
      if (what.last) await waitUntilReadOnly(what.copy, from, wire)
      const into = await openRegistry(what.into, wire)
      try {
        return await copyAllImages(from, into, what, options)
      } finally {
        await into.close()
      }
    } finally {
      await from.close()
    }
  }
}

async function copyAllImages(
  from: Registry,
  into: Registry,
  { also, except }: OpenImageCopy,
  { look = false, parallel = PARALLEL, signal, onState }: CopyOptions,
): Promise<CopyResult> {
  const skipped = new Set(except)
  const repositories: string[] = []
  for await (const name of from.repositories()) if (!skipped.has(name)) repositories.push(name)
  const transfer = createImageTransfer(from, into)
  const totals = { images: 0, same: 0, copied: 0, compared: 0 }
  const left = { failed: [] as SkippedImage[], broken: [] as SkippedImage[] }
  const others: string[] = []
  let done = 0
  let consecutiveFailures = 0
  const reportProgress = (): void =>
    onState?.({
      repositories: { done, all: repositories.length },
      images: totals.images,
      copied: totals.copied,
      bytes: transfer.sentBytes(),
    })

  const copyImage = async ({ repository, reference, isThere }: ImageJob): Promise<void> => {
    signal?.throwIfAborted()
    const wanted = await from.digestOf(repository, reference)
    // The image was deleted after it was listed.
    if (wanted === null) {
      if (!reference.includes(':')) return
      throw new IncompleteImageError('the first registry does not have it any more')
    }
    totals.images++
    if (isThere && (await into.digestOf(repository, reference)) === wanted) {
      totals.same++
      totals.compared++
      return
    }
    if (!look) {
      await transfer.image(repository, reference, wanted)
      const now = await into.digestOf(repository, reference)
      if (now !== wanted)
        throw new RegistryError(
          `it has digest ${now ?? 'none'} in ${into.host}, and ${wanted} in ${from.host}`,
          'somebody else may push there',
        )
      totals.compared++
    }
    totals.copied++
  }
  const copyAndRecordFailure = async (job: ImageJob): Promise<void> => {
    const image = `${job.repository}${job.reference.includes(':') ? '@' : ':'}${job.reference}`
    try {
      await copyImage(job)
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
    for (const repository of repositories) {
      const targetTags = new Set<string>()
      for await (const tag of into.tags(repository)) targetTags.add(tag)
      for await (const reference of from.tags(repository)) {
        const isThere = targetTags.delete(reference)
        if (!skipped.has(`${repository}:${reference}`)) yield { repository, reference, isThere }
      }
      for (const tag of targetTags) {
        if (others.length < MAX_LISTED_EXTRA_TAGS) others.push(`${repository}:${tag}`)
      }
      done++
      reportProgress()
    }
    for (const image of also) {
      const [repository = '', reference = ''] = image.split('@')
      if (!skipped.has(repository)) yield { repository, reference, isThere: true }
    }
  }
  await forEachConcurrently(jobs(), parallel, copyAndRecordFailure)
  return {
    repositories: repositories.length,
    ...totals,
    bytes: transfer.sentBytes(),
    failed: left.failed.sort(compareByImageName),
    broken: left.broken.sort(compareByImageName),
    others: others.sort(),
  }
}

/** True for connection and server errors, as opposed to problems with one image or its permissions. */
function isServerFault(error: unknown): boolean {
  return error instanceof RegistryError && (error.status === undefined || error.status >= 500)
}

const compareByImageName = (a: SkippedImage, b: SkippedImage): number => (a.image < b.image ? -1 : 1)
