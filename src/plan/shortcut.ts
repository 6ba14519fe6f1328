import type { Exit } from './exit.ts'

export interface HttpResponse {
  readonly url: string
  readonly status: number
  /** Header values by lower-case name. */
  readonly headers: ReadonlyMap<string, string>
  readonly body: string
}

interface ShortcutContext {
  /** The lines that the `curl` command printed before the first response. */
  readonly preface: string
  /** The variables of the query's command, with the values of secrets. */
  readonly env: { readonly [name: string]: string }
}

/**
 * A faster way to answer a host query: send HTTP requests instead of running the query's command.
 * If the requests fail, the command runs after all.
 * Requests with the same `curl` command and standard input share one process and one connection.
 */
export interface Shortcut {
  /** A command that passes further arguments on to curl. It fails on a host that cannot make these requests. */
  readonly curl: readonly string[]
  /** Empty if the `curl` command adds URLs that only the host knows. `convertResponsesToExit` then gets all responses. */
  readonly urls: readonly string[]
  /** Number of queries that must share the `curl` command for it to be faster. Defaults to 1. */
  readonly minQueriesPerBatch?: number
  /** True if the `curl` command needs none of the query's variables, so that queries with different ones can share it. */
  readonly canBatchAcrossEnvs?: true
  /** Converts the HTTP responses to the output of the query's command. Returns undefined to have that command run instead. */
  convertResponsesToExit(responses: readonly HttpResponse[], context: ShortcutContext): Exit | undefined
  /** Builds the query's result when curl's wrapper script printed a message instead of HTTP responses. */
  convertPlainOutputToExit?(stdout: string): Exit | undefined
}
