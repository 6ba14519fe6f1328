export interface CreatedPath {
  readonly path: string
  readonly stepName: string
  /** True for an extracted archive or a git checkout, whose files the plan cannot list. */
  readonly hasUnknownFiles: boolean
}
