import type { Exit } from './fact.ts'

export interface HttpResponse {
  readonly status: number
  /** Header values by lower-case name. */
  readonly headers: ReadonlyMap<string, string>
  readonly body: string
}

/**
 * HTTP requests that tell the same as a probe's command at less cost. The requests of all probes with the same `curl` and
 * standard input share one process and one connection. If the requests fail, the probe's own command runs.
 */
export interface Shortcut {
  /** A command that passes further arguments to curl. The command fails if the shortcut does not apply on the host. */
  readonly curl: readonly string[]
  readonly urls: readonly string[]
  /** True if the shortcut saves nothing unless several probes share the curl. */
  readonly onlyIfShared?: true
  /** Returns the result that the probe's command would have had, or undefined if only the command can tell. */
  toExit(responses: readonly HttpResponse[]): Exit | undefined
  /** Like `toExit`, for output that the `curl` command printed in place of the responses. */
  toExitWithoutResponses?(stdout: string): Exit | undefined
}
