import type { Exit } from './exit.ts'

export interface HttpResponse {
  readonly url: string
  readonly status: number
  /** Header values by lower-case name. */
  readonly headers: ReadonlyMap<string, string>
  readonly body: string
}

interface ShortcutContext {
  /** Any output that the `curl` wrapper command printed before the first HTTP response. */
  readonly preface: string
  /** The environment variables of the query's command, with secrets resolved to their values. */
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
  /**
   * The URLs to request. Empty if the `curl` wrapper command works out the URLs on the host. In that case,
   * `convertResponsesToExit` receives all responses.
   */
  readonly urls: readonly string[]
  /** Number of queries that must share the `curl` command for it to be faster. Defaults to 1. */
  readonly minQueriesPerBatch?: number
  /** True if the `curl` command ignores the query's environment, so that queries with different environments can be batched. */
  readonly canBatchAcrossEnvs?: true
  /** Converts the HTTP responses to what the query's command would print. Returns undefined to fall back to that command. */
  convertResponsesToExit(responses: readonly HttpResponse[], context: ShortcutContext): Exit | undefined
  /** Builds the query's result when curl's wrapper script printed a message instead of HTTP responses. */
  convertPlainOutputToExit?(stdout: string): Exit | undefined
}
