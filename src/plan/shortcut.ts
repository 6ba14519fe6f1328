import type { Exit } from './fact.ts'

export interface HttpResponse {
  readonly status: number
  /** Header values by lower-case name. */
  readonly headers: ReadonlyMap<string, string>
  readonly body: string
}

/**
 * HTTP requests that give the same result as a read-only command at less cost.
 * Requests with the same `curl` command and standard input are combined into one process and one connection.
 * If the requests fail, the original command runs instead.
 */
export interface Shortcut {
  /**
   * A wrapper command that forwards additional arguments to curl.
   * It fails if the HTTP requests cannot be used on this host.
   */
  readonly curl: readonly string[]
  readonly urls: readonly string[]
  /** True if the HTTP requests are faster only when combined with those of other queries. */
  readonly onlyIfShared?: true
  /**
   * Converts the HTTP responses to the result of the original command.
   * Undefined means that the original command must run.
   */
  toExit(responses: readonly HttpResponse[]): Exit | undefined
  /** Like `toExit`, but for the case that the `curl` wrapper printed something else instead of HTTP responses. */
  toExitWithoutResponses?(stdout: string): Exit | undefined
}
