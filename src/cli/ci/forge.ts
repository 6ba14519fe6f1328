import { digest } from '../../plan/canonical.ts'
import type { Clock } from '../../run/world.ts'
import { createProxyFetch } from '../../workflow/reach/http/proxy.ts'
import { sendWithRetries } from '../../workflow/reach/http/retry.ts'
import type { AccountName } from '../../workflow/review/approvalRules.ts'
import { Quit } from '../../workflow/terminal/exit.ts'

/** A pull request comment that runbook posted earlier. */
export interface ExistingComment {
  readonly id: string
  readonly body: string
  /** Time of the last edit, by the hosting service's clock. NaN if the service does not report it. */
  readonly editedMs: number
}

export interface Account {
  /** Names and ids by which approvals.yml may name the account. The first is shown in messages. */
  readonly names: readonly AccountName[]
  /** False for bots, apps and groups. */
  readonly isPerson: boolean
}

/** An approval that its reviewer has not withdrawn and that nobody has dismissed. */
export interface Review {
  readonly by: Account
  /** Time of the approval, by the hosting service's clock. NaN if the service does not report it. */
  readonly atMs: number
  /** The pull request's head commit at the time of the approval. Empty if the hosting service does not report it. */
  readonly commit: string
}

export interface PullRequest {
  readonly number: string
  readonly author: Account
  /** The last commit that was pushed. */
  readonly head: string
  /** A commit of the target branch that contains none of the pull request's changes. */
  readonly base: string
  readonly reviews: readonly Review[]
}

export type JsonObject = { readonly [key: string]: unknown }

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
  /** Finds runbook's comment in the given pull request, by default in that of the job. */
  find(marker: string, pullNumber?: string): Promise<ExistingComment | undefined>
  /** Finds the pull request into `branch` that was merged as `commit`, or that is open with `commit` as its head. */
  findPullRequest?(commit: string, branch: string): Promise<PullRequest | undefined>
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
/** Maximum number of pages to read of one list. */
const MAX_PAGES = 50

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
    const nameOf = (account: unknown): string => getStringField(account, key)
    // Some services do not let job tokens look up their own account.
    lookup ??= call('GET', url).then(
      answer => nameOf(ownAccount(answer)),
      () => '',
    )
    const ownName = await lookup
    return ownName === '' ? isUnknownOurs : nameOf(author) === ownName
  }
}

/** Yields the items of a list whose pages are numbered from 1. @throws Quit if the list is too long to read */
export async function* readPages(
  readPage: (page: number) => Promise<unknown>,
): AsyncGenerator<JsonObject, void> {
  let previous = ''
  for (let page = 1; page <= MAX_PAGES; page++) {
    const items = filterObjects(await readPage(page))
    // A list that is not paged at all, such as the comments at Gitea, comes again for each page.
    if (items.length === 0 || JSON.stringify(items) === previous) return
    previous = JSON.stringify(items)
    yield* items
  }
  // An unread page might withdraw an approval.
  throw new Quit(
    'refused',
    `a list of the forge has more than ${MAX_PAGES} pages and was not read to its end`,
  )
}

export async function collect<Item>(items: AsyncIterable<Item>): Promise<readonly Item[]> {
  const all: Item[] = []
  for await (const item of items) all.push(item)
  return all
}

/** Returns the latest of the timestamps at a path in the given records, and NaN if there are no records. */
export function findLatestTime(records: readonly unknown[], ...path: readonly string[]): number {
  return records.length === 0 ? NaN : Math.max(...records.map(record => getTimeField(record, ...path)))
}

/**
 * Returns the commit of the last push before a given time.
 * Needed for hosting services whose approvals do not name a commit.
 */
export function findHeadAt(
  pushes: readonly { readonly atMs: number; readonly commit: string }[],
  timeMs: number,
): string {
  return pushes.filter(({ atMs }) => atMs <= timeMs).sort((a, b) => b.atMs - a.atMs)[0]?.commit ?? ''
}

/** Compares two hashes, either of which may be abbreviated to 12 digits as by Bitbucket. */
export function isSameCommit(a: string, b: string): boolean {
  return Math.min(a.length, b.length) >= 12 && (a.startsWith(b) || b.startsWith(a))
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
export function filterObjects(list: unknown): readonly JsonObject[] {
  if (!Array.isArray(list)) return []
  return list.filter((item): item is JsonObject => typeof item === 'object' && item !== null)
}

/** Returns the value at a path of keys in a JSON value, or undefined. */
export function getField(value: unknown, ...path: readonly string[]): unknown {
  return path.reduce((parent, key) => filterObjects([parent])[0]?.[key], value)
}

/** Returns a string or number field as a string, and '' for any other type. */
export function getStringField(value: unknown, ...path: readonly string[]): string {
  const field = getField(value, ...path)
  return typeof field === 'string' ? field : typeof field === 'number' ? String(field) : ''
}

/** Returns a timestamp field in milliseconds, and NaN if it is missing. */
export function getTimeField(value: unknown, ...path: readonly string[]): number {
  return Date.parse(getStringField(value, ...path))
}

/** Reads an account from the given fields of a user object in the hosting service's API. */
export function readAccount(user: unknown, nameFields: readonly string[], isPerson: boolean): Account {
  const names = nameFields
    .map(field => getField(user, field))
    .filter(name => typeof name === 'string' || typeof name === 'number')
  return { names, isPerson }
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
