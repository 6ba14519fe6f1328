import { createProxyFetch } from '../http/proxy.ts'
import { isRateLimited, sendWithRetries } from '../http/retry.ts'
import { CommandError } from '../terminal/exit.ts'
import { digest } from '../../plan/canonical.ts'
import type { Clock } from '../../run/runtime.ts'
import type { Annotation } from '../../views/annotation.ts'

export type ReviewingForge = 'github' | 'gitlab' | 'bitbucket' | 'azure' | 'gitea'
/** An account at a code hosting service such as GitHub: its name, or its numeric id. */
export type AccountName = string | number

export interface ExistingComment {
  readonly id: string
  readonly body: string
  /** The account that posted the comment, which is the owner of the CI job's API token. */
  readonly author: Account
  /** Time of the last edit, by the hosting service's clock. NaN if the service does not report it. */
  readonly editedMs: number
}

export interface Account {
  /** The account's user names and ids, any of which approvals.yml may use. The first name is shown in messages. */
  readonly names: readonly AccountName[]
  /** False for bots, apps and groups. */
  readonly isPerson: boolean
}

/** An approval that its reviewer has not withdrawn and that nobody has dismissed. */
export interface Review {
  readonly reviewer: Account
  /** Time of the approval, by the hosting service's clock. NaN if the service does not report it. */
  readonly atMs: number
  /** The pull request's head commit at the time of the approval. Empty if the hosting service does not report it. */
  readonly commit: string
}

export interface PullRequest {
  readonly number: string
  readonly author: Account
  readonly isMerged: boolean
  readonly head: string
  /** A commit of the target branch that contains none of the pull request's changes. */
  readonly base: string
  readonly reviews: readonly Review[]
}

export type JsonObject = { readonly [key: string]: unknown }

export interface CheckResult {
  readonly name: string
  readonly state: 'success' | 'neutral' | 'failure'
  readonly title: string
  readonly summary: string
  readonly annotations: readonly Annotation[]
}

/** Client for the current pull request on a code hosting service ("forge") such as GitHub or GitLab. */
export interface Forge {
  readonly name: ReviewingForge
  /** Maximum length of a pull request comment in characters, somewhat below the hosting service's limit. */
  readonly commentBudget: number
  /** True if the code hosting service renders HTML in pull request comments, such as `<details>`. */
  readonly rendersHtml: boolean
  readonly rendersMermaid: boolean
  /** Escapes lines of a comment that the hosting service would run as slash commands, as GitLab does. */
  escapeCommands?(text: string): string
  /**
   * Finds runbook's own comment on a pull request, by the `marker` text at the start of the comment.
   * @param pullNumber defaults to the pull request of the current CI job. Callers pass a number when they check approvals.
   */
  find(marker: string, pullNumber?: string): Promise<ExistingComment | undefined>
  /** Finds the pull request into `branch` that was merged as `commit`, or that is open with `commit` as its head. */
  findPullRequest(commit: string, branch: string): Promise<PullRequest | undefined>
  readBranchTip(branch: string): Promise<string>
  create(body: string, pullNumber?: string): Promise<void>
  update(comment: ExistingComment, body: string, pullNumber?: string): Promise<void>
  check(verdict: CheckResult): Promise<void>
}

export interface CiJob {
  readonly env: NodeJS.ProcessEnv
  readonly clock: Clock
}

/**
 * Sends one API request and returns the parsed JSON body.
 * @param isRepeatable whether a retry is safe; defaults to true for all methods except POST
 */
export type CallApi = (
  method: 'GET' | 'POST' | 'PUT' | 'PATCH',
  url: string,
  body?: object,
  isRepeatable?: boolean,
) => Promise<unknown>

/** Thrown if the CI job has no API token or the token lacks permission, as in pull requests from forks. */
export class NotAllowed extends CommandError {}
/** Thrown if an API request ends in a timeout, a server error, or a rate limit that lasts through all retries. */
export class Unanswered extends CommandError {}

const TIMEOUT_MS = 30_000
/** Total time to wait between retries of an API request. Longer than the minute that GitHub asks for when rate limiting. */
const TOTAL_RETRY_WAIT_MS = 150_000
const MAX_PAGES = 50

/** Creates a JSON API client with retries. Error messages include the request and response, but never the token. */
export function createApiClient(
  { env, clock }: CiJob,
  headers: { readonly [name: string]: string },
): CallApi {
  const fetch = createProxyFetch(env)
  return async (method, url, body, isRepeatable = method !== 'POST') => {
    const createError = (detail: string, kind = CommandError): CommandError =>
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
    const response = await sendWithRetries(clock, { isRepeatable, waitMs: TOTAL_RETRY_WAIT_MS }, send).catch(
      (error: unknown) => {
        throw createError(
          error instanceof Error ? `${error.message}${formatRootCauseSuffix(error)}` : String(error),
          Unanswered,
        )
      },
    )
    const { status, text } = response
    // GitHub may report its secondary rate limits without any rate limit headers, so check the response text too.
    if (isRateLimited(response) || (status === 403 && /rate limit/i.test(text)))
      throw new Unanswered(
        'unreachable',
        `${method} ${url}: the rate limit is reached: ${status} ${text.slice(0, 300)}`,
        'run the job again later; until then the pull request may show an earlier plan',
      )
    if (status < 200 || status > 299) {
      const kind = status >= 500 ? Unanswered : CommandError
      throw createError(`${status} ${text.slice(0, 300)}`, status === 403 ? NotAllowed : kind)
    }
    try {
      return text === '' ? null : (JSON.parse(text) as unknown)
    } catch {
      throw createError('the answer is not JSON')
    }
  }
}

/**
 * Returns a function that tells whether a pull request comment was written by the account that runbook's API token belongs to.
 * runbook must not put its plan into another user's comment, because that user could then edit the plan.
 */
export function createIsTokenOwnerCheck(
  callApi: CallApi,
  tokenAccountUrl: string,
  idField: string,
  ...accountPath: readonly string[]
): (author: unknown, resultIfUnknown: boolean) => Promise<boolean> {
  let tokenAccountId: Promise<string> | undefined
  return async (author, resultIfUnknown) => {
    // Look up the API token's account once. Some code hosting services refuse this, which leaves the id empty.
    tokenAccountId ??= callApi('GET', tokenAccountUrl).then(
      response => getStringField(response, ...accountPath, idField),
      () => '',
    )
    const ownId = await tokenAccountId
    return ownId === '' ? resultIfUnknown : getStringField(author, idField) === ownId
  }
}

/** Yields the items of a list whose pages are numbered from 1. @throws CommandError if the list is too long to read */
export async function* readPages(
  readPage: (page: number) => Promise<unknown>,
): AsyncGenerator<JsonObject, void> {
  let previous = ''
  for (let page = 1; page <= MAX_PAGES; page++) {
    const items = filterObjects(await readPage(page))
    // Stop if a page repeats: some endpoints, such as Gitea's comment list, ignore the page number.
    if (items.length === 0 || JSON.stringify(items) === previous) return
    previous = JSON.stringify(items)
    yield* items
  }
  // Fail rather than return a partial list, because an unread page of reviews might withdraw an approval.
  throw new CommandError(
    'refused',
    `a list from the Git server's API has more than ${MAX_PAGES} pages, so it was not read completely`,
  )
}

export function readAllPages(callApi: CallApi, url: string): Promise<readonly JsonObject[]> {
  return Array.fromAsync(readPages(page => callApi('GET', `${url}?per_page=100&page=${page}`)))
}

/** Returns the newest timestamp that the records have at a JSON path, or NaN if there are no records. */
export function findLatestTime(records: readonly unknown[], ...path: readonly string[]): number {
  return records.length === 0 ? NaN : Math.max(...records.map(record => getTimeField(record, ...path)))
}

/** Returns the commit that was last pushed to a pull request at the given time, such as the time of an approval. */
export function findHeadCommitAtTime(
  pushes: readonly { readonly atMs: number; readonly commit: string }[],
  timeMs: number,
): string {
  const [latestPush] = pushes.filter(push => push.atMs <= timeMs).sort((a, b) => b.atMs - a.atMs)
  return latestPush?.commit ?? ''
}

/** Compares two Git commit hashes by prefix, because Bitbucket abbreviates them to 12 digits. */
export function isSameCommit(a: string, b: string): boolean {
  return Math.min(a.length, b.length) >= 12 && (a.startsWith(b) || b.startsWith(a))
}

function formatRootCauseSuffix(error: Error): string {
  let reason = error
  while (reason.cause instanceof Error) reason = reason.cause
  return reason === error ? '' : ` (${reason.message})`
}

/** Returns the sanitized name. If sanitizing changed the name, appends a hash of the original to keep the result unique. */
export function toUniqueIdentifier(name: string, sanitized: string): string {
  return sanitized === name ? name : `${sanitized}.${digest(name).slice(0, 8)}`
}

export function filterObjects(list: unknown): readonly JsonObject[] {
  if (!Array.isArray(list)) return []
  return list.filter((item): item is JsonObject => typeof item === 'object' && item !== null)
}

export function getField(value: unknown, ...path: readonly string[]): unknown {
  return path.reduce((parent, key) => filterObjects([parent])[0]?.[key], value)
}

export function getStringField(value: unknown, ...path: readonly string[]): string {
  const field = getField(value, ...path)
  return typeof field === 'string' || typeof field === 'number' ? String(field) : ''
}

/** Returns a timestamp field in milliseconds, and NaN if it is missing. */
export function getTimeField(value: unknown, ...path: readonly string[]): number {
  return Date.parse(getStringField(value, ...path))
}

export function toReviewAccount(user: unknown, nameFields: readonly string[], isPerson: boolean): Account {
  const names = nameFields
    .map(field => getField(user, field))
    .filter(name => typeof name === 'string' || typeof name === 'number')
  return { names, isPerson }
}

/** Returns the values of required environment variables. @throws NotAllowed if only API tokens are missing */
export function requireEnvVars<const Names extends readonly string[]>(
  env: NodeJS.ProcessEnv,
  ...names: Names
) {
  const missing = names.filter(name => (env[name] ?? '') === '')
  if (missing.length === 0) return names.map(name => env[name]) as { readonly [index in keyof Names]: string }
  const ErrorClass = missing.every(name => name.endsWith('TOKEN')) ? NotAllowed : CommandError
  throw new ErrorClass(
    'usage',
    `${missing.join(', ')} ${missing.length === 1 ? 'is' : 'are'} not set`,
    'docs/ci.md lists the environment variables that each CI service needs',
  )
}
