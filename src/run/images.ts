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
  /** Number of tags and requested digests in the source registry. */
  readonly images: number
  /** Number of images that already had the same digest in both registries. */
  readonly same: number
  /** Number of images copied, or that would be copied in a dry run. */
  readonly copied: number
  /** Number of digests verified after copying, including the unchanged images. */
  readonly compared: number
  /** Bytes of layers uploaded. Excludes layers that already existed or were mounted from another repository. */
  readonly bytes: number
  readonly failed: readonly SkippedImage[]
  /** Images that are incomplete in the source registry and cannot be pulled from there either. */
  readonly broken: readonly SkippedImage[]
  /** Tags that exist only in the target registry. */
  readonly others: readonly string[]
  /** Tags that were not overwritten, because they were pushed to the target registry more recently (`keepNewer`). */
  readonly kept?: readonly string[]
}

export interface CopyOptions {
  /** Dry run: compare the registries without copying. */
  readonly look?: boolean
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
