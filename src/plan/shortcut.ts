import type { Exit } from './fact.ts'

export interface HttpResponse {
  readonly url: string
  readonly status: number
  /** Header values by lower-case name. */
  readonly headers: ReadonlyMap<string, string>
  readonly body: string
}

/**
 * A faster way to answer a host query: send HTTP requests instead of running the query's command.
 * If the requests fail, the command runs after all.
 * Requests with the same `curl` command and standard input share one process and one connection.
 */
export interface Shortcut {
  /** A command that passes further arguments on to curl. It fails on a host that cannot make these requests. */
  readonly curl: readonly string[]
  /** Empty if the `curl` command adds URLs that only the host knows. `toExit` then gets all responses. */
  readonly urls: readonly string[]
  /** True if the HTTP requests are faster only when combined with those of other queries. */
  readonly onlyIfShared?: true
  /** Converts the HTTP responses to the output of the query's command. Returns undefined to have that command run instead. */
  toExit(responses: readonly HttpResponse[]): Exit | undefined
  /** Builds the query's result when curl's wrapper script printed a message instead of HTTP responses. */
  toExitWithoutResponses?(stdout: string): Exit | undefined
}
