import type { Shortcut } from '../plan/shortcut.ts'

/** A command that is ready to run, with all placeholders and secrets resolved. */
export interface CommandLine {
  readonly argv: readonly string[]
  readonly stdin?: string
  readonly env: { readonly [name: string]: string }
  /** True if the command returns immediately, so the host does not need to enforce a timeout. */
  readonly quick?: true
  /** A faster alternative to this read-only command: HTTP requests that can share one curl call with other queries. */
  readonly shortcut?: Shortcut
}
