import { quote } from '../plan/quote.ts'
import type { ImageCopy, ImageRegistry } from '../plan/step.ts'

export interface CopyProgress {
  readonly repositories: { readonly done: number; readonly all: number }
  /** Number of images examined so far. Each tag and each image requested by digest counts as one. */
  readonly images: number
  readonly copied: number
  readonly bytes: number
}

export interface SkippedImage {
  /** Image reference, such as 'team/app:1.0' or 'team/app@sha256:…'. */
  readonly image: string
  readonly why: string
}

export interface CopyResult {
  readonly repositories: number
  /** Number of images found in the source registry. Each tag and each untagged image counts as one. */
  readonly images: number
  /** Number of images that already had the same digest in both registries. */
  readonly same: number
  /** Number of images copied, or that would be copied in a dry run. */
  readonly copied: number
  /**
   * Number of images for which this command confirmed that both registries have the same digest, whether it copied them or not.
   */
  readonly compared: number
  /** Bytes of layers uploaded. Excludes layers that already existed or were mounted from another repository. */
  readonly bytes: number
  readonly failed: readonly SkippedImage[]
  /** Images that are incomplete in the source registry and cannot be pulled from there either. */
  readonly broken: readonly SkippedImage[]
  /** Tags that exist only in the target registry. */
  readonly others: readonly string[]
  /** Tags that were not overwritten, because the target registry has a newer image under the same tag. */
  readonly kept?: readonly string[]
  /**
   * Images that were not copied back to the old registry, because someone deleted them there after the migration.
   * Uses the old registry's repository names.
   */
  readonly dropped?: readonly string[]
  /**
   * Tags that point to different images in the two registries, and that were not overwritten because we cannot tell which image
   * is newer. Uses the old registry's repository names.
   */
  readonly conflicts?: readonly SkippedImage[]
  /**
   * Images that could not be copied, but that do not count as failures: untagged images that the user did not ask for, and images
   * that match `--except`.
   */
  readonly left?: readonly SkippedImage[]
  /**
   * Images and Helm charts that clients can pull from the source registry, but that could not be copied. The names are in the
   * form that `--except` accepts.
   */
  readonly stranded?: readonly SkippedImage[]
  /**
   * Warnings for the user, such as `Warning` headers from a registry, tags whose case changes, or listings that could not be
   * read.
   */
  readonly warnings?: readonly string[]
  /** Why runbook's log of earlier image copies (the ledger) could not be read or written. */
  readonly ledgerProblem?: string
}

export interface CopyOptions {
  /** Dry run: compare the registries without copying. */
  readonly look?: boolean
  /**
   * Whether runbook may push a test blob to verify that the target registry has its own storage. Defaults to true, except in a
   * dry run.
   */
  readonly mayProbe?: boolean
  /** Settings for the ledger, a file in the runs folder that logs which images earlier copies have seen. */
  readonly ledger?: {
    readonly runsDir: string
    readonly isReadOnly?: boolean
    /**
     * True to trust the ledger: if an earlier command found a tag identical in both registries, and the tag's digest in the
     * source is unchanged, the target registry is not checked again.
     */
    readonly isTrusted?: boolean
    /**
     * One command can copy in several passes. This map has the digest of each tag that an earlier pass confirmed in the target
     * registry, so that later passes need not check the tag again.
     */
    readonly verified?: Map<string, string>
  }
  /** The file that NODE_EXTRA_CA_CERTS names. */
  readonly extraCaFile?: string | undefined
  readonly parallel?: number
  readonly signal?: AbortSignal
  readonly onState?: (state: CopyProgress) => void
}

/** An image registry with its actual CA certificate and credentials, instead of references to them. */
export type OpenImageRegistry = Omit<ImageRegistry, 'ca' | 'login' | 'token'> & {
  readonly token?: string
  readonly ca?: string
  readonly login?: { readonly username: string; readonly password: string }
}

export interface OpenImageCopy extends Omit<ImageCopy, 'copy' | 'into' | 'on' | 'timeoutSeconds'> {
  readonly copy: OpenImageRegistry
  readonly into: OpenImageRegistry
  /** True if clients are about to move to the target registry, at the end of a migration or when undoing a migration. */
  readonly isSwitch?: true
}

export type CopyImages = (what: OpenImageCopy, options?: CopyOptions) => Promise<CopyResult>

/** A registry request failed. The message contains the registry, the request and the response. */
export class RegistryError extends Error {
  override readonly name = 'RegistryError'
  readonly help: string
  /** True if the error is not specific to one image, so copying any other image would fail too. */
  readonly isGeneral: boolean
  /** True if the registry does not accept connections. */
  readonly isDown: boolean
  readonly status: number | undefined
  constructor(
    message: string,
    help: string,
    about: { readonly isGeneral?: boolean; readonly isDown?: boolean; readonly status?: number } = {},
  ) {
    super(message)
    this.help = help
    this.isGeneral = about.isGeneral === true
    this.isDown = about.isDown === true
    this.status = about.status
  }
}

/** The user's login, path or patterns select no image, so nothing was copied. */
export class EmptySelectionError extends RegistryError {
  readonly reason: string
  constructor(reason: string, help: string) {
    super(`${reason}; nothing was copied`, help, { isGeneral: true })
    this.reason = reason
  }
}

/** Maximum number of image names to list when an error message suggests an `--except` flag. */
const MAX_ADVISED_NAMES = 10

/** The heading of `CopyResult.dropped`. */
export const DROPPED_HEADING =
  'not copied back, because these tags were deleted in the old registry after the migration (--prefer-new NAME:TAG copies a tag back)'

/** Merges images that were skipped for the same reason into one entry, such as 'team/app:1.0 and 12 more'. */
export function groupByReason(images: readonly SkippedImage[]): readonly SkippedImage[] {
  return [...Map.groupBy(images, ({ why }) => why)].map(([why, sameReason]) => {
    const [first = '', ...others] = sameReason.map(({ image }) => image)
    return { image: others.length === 0 ? first : `${first} and ${others.length} more`, why }
  })
}

/**
 * Lists the skipped images that do not count as failures, such as incomplete untagged images.
 * Leaves out problems that are already reported for another image.
 */
export function listIncompleteExtras({ left = [], stranded = [] }: CopyResult): readonly SkippedImage[] {
  const reasons = new Set(stranded.map(({ why }) => why))
  return left.filter(({ why }) => !reasons.has(why))
}

/**
 * Returns an error message and advice if an image copy has failed.
 * @param isSwitch true if clients are about to move to the target registry. Every pullable image must then have been copied.
 */
export function findCopyFailure(
  { failed, conflicts = [], broken, compared, copied, kept = [], stranded = [] }: CopyResult,
  isSwitch: boolean,
  list: (images: readonly SkippedImage[]) => string = () => '',
): { readonly message: string; readonly help: string } | undefined {
  if (failed.length > 0)
    return {
      message: `${failed.length} ${failed.length === 1 ? 'image' : 'images'} could not be copied${list(groupByReason(failed))}`,
      help: 'fix the cause, or skip these images with --except, then run the same command again; copied images are kept',
    }
  const [conflict] = conflicts
  if (conflict !== undefined)
    return {
      message: `${conflicts.length === 1 ? '1 tag names' : `${conflicts.length} tags name`} different images in the two registries, and runbook cannot tell which was pushed last, so neither was overwritten${list(conflicts)}`,
      help: `choose which image to keep, by running the same command with --prefer-old ${conflict.image} or --prefer-new ${conflict.image} (both take lists, and * as a wildcard)`,
    }
  if (isSwitch && stranded.length > 0) {
    const names = stranded.slice(0, MAX_ADVISED_NAMES).map(({ image }) => image)
    return {
      message: `some images that clients can pull from the source registry would be missing in the target registry${list(stranded)}`,
      help: `fix the cause, or skip these images by running the same command with --except ${quote(names.join(','))} (add it to your list, if you have one; '*@*' means all images without a tag, and '*.tgz' all charts)`,
    }
  }
  if (broken.length > 0 && compared + copied + kept.length + stranded.length === 0)
    return {
      message: `no image at all can be pulled from the source registry${list(broken)}`,
      help: "check the source registry's storage, then run the same command again",
    }
  return undefined
}
