/** The changes that a step may make on its host, used to forecast later steps. An empty object means no changes. */
export interface Touches {
  /** True if, after the step, every path that it checks is in exactly the expected state. */
  readonly goalPaths?: true
  /** Other files and folders that the step may change, including their content. */
  readonly paths?: readonly string[]
  /** Names of the host queries whose results the step may change. */
  readonly facts?: readonly string[]
  /** The packages or user accounts that the step changes. Any later check that mentions one of these names may be affected. */
  readonly names?: readonly string[]
  /** The step may add files, packages and accounts that the plan cannot list. */
  readonly addsUnknown?: true
  /** Set if the step starts or stops programs. These may open ports and write to any folder that is not listed in `spare`. */
  readonly programs?: { readonly spare: readonly string[] }
  /** True if the step runs user-written commands. Any path or name that appears in those commands counts as possibly changed. */
  readonly commands?: true
}
