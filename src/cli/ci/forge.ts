import { digest } from '../../plan/canonical.ts'
import type { Clock } from '../../run/world.ts'
import { createProxyFetch } from '../../workflow/reach/http/proxy.ts'
import { sendWithRetries } from '../../workflow/reach/http/retry.ts'
import { Quit } from '../../workflow/terminal/exit.ts'

/** A pull request comment that runbook posted earlier. */
export interface ExistingComment {
  readonly id: string
  readonly body: string
}

/** Result of a CI check, as reported to the code hosting service. */
export interface CheckResult {
  readonly name: string
  readonly state: 'success' | 'neutral' | 'failure'
  readonly title: string
  readonly summary: string
  readonly annotations: readonly {
    readonly file: string
    readonly line: number
    readonly severity: 'error' | 'warning' | 'note'
    readonly message: string
    readonly title: string
  }[]
}

/** Client for the current pull request on a code hosting service ("forge") such as GitHub or GitLab. */
export interface Forge {
  readonly name: 'github' | 'gitlab' | 'bitbucket' | 'azure' | 'gitea'
  /** Maximum comment length in characters, somewhat below the service's limit. */
  readonly commentBudget: number
  /** True if the service renders `<details>` and hides HTML comments. */
  readonly html: boolean
  /** Escapes text that the service would otherwise run as a command. */
  written?(text: string): string
  find(marker: string): Promise<ExistingComment | undefined>
  create(body: string): Promise<void>
  update(found: ExistingComment, body: string): Promise<void>
  check(verdict: CheckResult): Promise<void>
}

/** Environment variables and clock of the CI job. */
export interface CiJob {
  readonly env: NodeJS.ProcessEnv
  readonly clock: Clock
}

/**
 * Sends one API request and returns the parsed JSON body.
 * @param isRepeatable whether a retry is safe; defaults to true for all methods except POST
 */
export type Call = (
  method: 'GET' | 'POST' | 'PUT' | 'PATCH',
  url: string,
  body?: object,
  isRepeatable?: boolean,
) => Promise<unknown>

/** Thrown if the job has no token or the token lacks permission, as in pull requests from forks. */
export class NotAllowed extends Quit {}
/** Thrown if the outcome of a request is unknown, after a timeout or a server error. */
export class Unanswered extends Quit {}

const TIMEOUT_MS = 30_000
/** Total retry wait. Must exceed the one minute that GitHub asks rate-limited clients to wait. */
const WAIT_MS = 150_000
/** Maximum number of comment pages to search. */
export const MAX_COMMENT_PAGES = 30

/** Creates a JSON API client with retries. Error messages include the request and response, but never the token. */
export function createApiClient({ env, clock }: CiJob, headers: { readonly [name: string]: string }): Call {
  const fetch = createProxyFetch(env)
  return async (method, url, body, isRepeatable = method !== 'POST') => {
    const createError = (detail: string, kind = Quit): Quit =>
      new kind(
        'unreachable',
        `${method} ${url}: ${detail}`,
        'check the token and its permissions; docs/ci.md lists what each CI service needs',
      )
    const send = async () => {
      const response = await fetch(url, {
        method,
        headers: {
          'User-Agent': 'runbook',
          ...headers,
          ...(body !== undefined && { 'Content-Type': 'application/json' }),
        },
        ...(body !== undefined && { body: JSON.stringify(body) }),
        signal: AbortSignal.timeout(TIMEOUT_MS),
        redirect: 'error',
      })
      return { status: response.status, headers: response.headers, text: await response.text() }
    }
    const { status, text } = await sendWithRetries(clock, { isRepeatable, waitMs: WAIT_MS }, send).catch(
      (error: unknown) => {
        throw createError(
          error instanceof Error ? `${error.message}${formatRootCause(error)}` : String(error),
          Unanswered,
        )
      },
    )
    if (status < 200 || status > 299) {
      const kind = status === 403 ? NotAllowed : status >= 500 ? Unanswered : Quit
      throw createError(`${status} ${text.slice(0, 300)}`, kind)
    }
    try {
      return text === '' ? null : (JSON.parse(text) as unknown)
    } catch {
      throw createError('the answer is not JSON')
    }
  }
}

/**
 * Creates a check for whether the token's own account wrote a comment. Without the check, another user could copy
 * runbook's marker and have the plan written into a comment that they can edit.
 * @param url API endpoint that returns the token's account
 * @param key field that identifies an account
 */
export function createAuthorCheck(
  call: Call,
  url: string,
  key: string,
  ownAccount: (answer: unknown) => unknown = answer => answer,
): (author: unknown, isUnknownOurs: boolean) => Promise<boolean> {
  let lookup: Promise<string> | undefined
  return async (author, isUnknownOurs) => {
    const nameOf = (account: unknown): string => getStringField(filterObjects([account])[0], key)
    // Some services do not let job tokens look up their own account.
    lookup ??= call('GET', url).then(
      answer => nameOf(ownAccount(answer)),
      () => '',
    )
    const ownName = await lookup
    return ownName === '' ? isUnknownOurs : nameOf(author) === ownName
  }
}

/** Formats the root cause of an error, such as a proxy refusing the connection. */
function formatRootCause(error: Error): string {
  let reason = error
  while (reason.cause instanceof Error) reason = reason.cause
  return reason === error ? '' : ` (${reason.message})`
}

/** Returns the sanitized form of a name, with a hash appended if sanitizing changed the name, so that it stays unique. */
export function toUniqueIdentifier(name: string, sanitized: string): string {
  return sanitized === name ? name : `${sanitized}.${digest(name).slice(0, 8)}`
}

/** Returns the objects in a JSON array, or an empty list if the value is not an array. */
export function filterObjects(list: unknown): readonly { readonly [key: string]: unknown }[] {
  if (!Array.isArray(list)) return []
  return list.filter(
    (item): item is { readonly [key: string]: unknown } => typeof item === 'object' && item !== null,
  )
}

/** Returns a string or number field as a string, and '' for any other type. */
export function getStringField(object: { readonly [key: string]: unknown } | undefined, key: string): string {
  const value = object?.[key]
  return typeof value === 'string' ? value : typeof value === 'number' ? String(value) : ''
}

/** Reads required environment variables. Throws `NotAllowed` if only tokens are missing, and `Quit` otherwise. */
export function requireEnvVars<Name extends string>(
  env: NodeJS.ProcessEnv,
  names: readonly Name[],
): { readonly [name in Name]: string } {
  const missing = names.filter(name => (env[name] ?? '') === '')
  if (missing.length > 0)
    throw new (missing.every(name => /TOKEN$/.test(name)) ? NotAllowed : Quit)(
      'usage',
      `${missing.join(', ')} ${missing.length === 1 ? 'is' : 'are'} not set`,
      'docs/ci.md lists the environment variables that each CI service needs',
    )
  return Object.fromEntries(names.map(name => [name, env[name] ?? ''])) as { readonly [name in Name]: string }
}
