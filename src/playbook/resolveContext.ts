import type { ReadLocal } from './localFile.ts'
import type { Sources } from './sources.ts'

/** Inputs other than the playbook itself that are needed to resolve it. */
export interface ResolveContext {
  readonly read: ReadLocal
  readonly sources: Sources
  /** `--set` overrides in the form 'NAME=VALUE'. */
  readonly given: readonly string[]
}
