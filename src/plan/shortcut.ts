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
  /** A command that passes further arguments on to curl. It fails on a host that cannot make these requests. */
  readonly curl: readonly string[]
  readonly urls: readonly string[]
  /** True if the HTTP requests are faster only when combined with those of other queries. */
  readonly onlyIfShared?: true
  /** Converts the HTTP responses to the output of the command that they replace. If undefined, that command is run. */
  toExit(responses: readonly HttpResponse[]): Exit | undefined
  /** Converts the output of a curl wrapper that printed something other than HTTP responses. */
  toExitWithoutResponses?(stdout: string): Exit | undefined
}
