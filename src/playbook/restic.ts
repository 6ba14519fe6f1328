type Secret = { readonly secret: string }

export interface ResticSpec {
  readonly repository: string | Secret
  readonly password: Secret
  readonly env: { readonly [name: string]: Secret }
  readonly options: readonly string[]
  /** False for an append-only repository. */
  readonly mayDelete: boolean
  /** Folder on the hosts for restic's cache and for runbook's own files about the restic repository. */
  readonly folder: string
  /** A restic binary for hosts whose distribution has no recent enough package. `bytes` is undefined if the file is missing. */
  readonly program?: { readonly sha256: string } & (
    | { readonly url: string }
    | { readonly file: string; readonly bytes: number | undefined }
  )
}
