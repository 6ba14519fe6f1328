import { getProperty, parseJson, stringOrEmpty } from '../../os/text.ts'
import type { Json } from '../../plan/step.ts'
import { RegistryError } from '../../run/images.ts'
import { describeServer, hasStreamBody, type RegistryRequest } from './connection.ts'
import { type AuthenticatedClient, extractErrorMessage } from './login.ts'
import type { RegistryResponse } from './response.ts'

/** Placeholder origin, needed to parse a bare path with `new URL`. No request is sent to it. */
export const PATH_BASE = 'http://registry'

/** Sends a request, and throws the registry's error message unless the status is one of the expected codes. */
export type CheckedRequest = (
  scope: string,
  call: RegistryRequest,
  expectedStatuses: readonly number[],
) => Promise<RegistryResponse>

const MAX_REDIRECTS = 5

/** @param warn gets the text of each `Warning` header */
export function createStatusCheckingRequester(
  client: AuthenticatedClient,
  url: string,
  warn: (text: string) => void,
): CheckedRequest {
  const { host } = new URL(url)
  return async (scope, first, expectedStatuses) => {
    for (let [call, redirects] = [first, 0]; ; redirects++) {
      const reply = await client.call(scope, call)
      for (const [, text = ''] of reply.headers.get('warning')?.matchAll(/299 - "([^"]*)"/g) ?? [])
        warn(`${host} says: ${text}`)
      if (expectedStatuses.includes(reply.status)) return reply
      const detail = extractErrorMessage(await reply.body.text())
      const asked = new URL(call.at, url)
      const at = redirects < MAX_REDIRECTS ? findRedirect(first, asked, reply) : undefined
      if (at === undefined)
        throw new RegistryError(
          `${describeServer(asked, url)} answers ${String(reply.status)} to ${first.method} ${new URL(first.at, url).pathname}${detail === '' ? '' : `: ${detail}`}`,
          helpForHttpStatus(reply.status),
          { status: reply.status },
        )
      call = { ...call, at }
    }
  }
}

/**
 * Returns the URL to which a response redirects, or undefined if we should not follow it. Only blob downloads may be redirected
 * from HTTPS to HTTP, because we verify a blob's digest.
 */
function findRedirect(request: RegistryRequest, from: URL, reply: RegistryResponse): string | undefined {
  const isRead = request.method === 'GET' || request.method === 'HEAD'
  if (!isRead && hasStreamBody(request)) return undefined
  const statuses = isRead ? [301, 302, 303, 307, 308] : [307, 308]
  const location = reply.headers.get('location')
  if (!statuses.includes(reply.status) || location === null || !URL.canParse(location, from.href))
    return undefined
  const to = new URL(location, from)
  const isVerifiedByDigest = isRead && /\/blobs\/\w+:/.test(request.at)
  const mayLeaveTls = from.protocol === 'http:' || isVerifiedByDigest
  return to.protocol === 'https:' || mayLeaveTls ? to.href : undefined
}

function helpForHttpStatus(status: number): string {
  if (status === 401 || status === 403)
    return 'grant this permission to the account that runbook logs in with'
  if (status === 405) return 'the registry is read-only and refuses pushes'
  return "find the cause in the registry's log, then run the same command again"
}

export const readContentType = ({ headers }: RegistryResponse): string =>
  headers.get('content-type')?.split(';')[0]?.trim() ?? ''

/** Frees the connection of a response whose body is not needed. */
export async function discardBody(response: Promise<RegistryResponse>): Promise<RegistryResponse> {
  const reply = await response
  await reply.body.dump()
  return reply
}

interface Page {
  readonly status: number
  /** The parsed response body. Undefined if the response is not JSON. */
  readonly body: Json | undefined
}

/**
 * Yields each page of a paginated list. Stops if the server links to a page that we have already fetched.
 * @param member the JSON key that holds the entries of a page
 */
export async function* fetchAllPages(
  get: (path: string) => Promise<RegistryResponse>,
  first: string,
  member?: string,
): AsyncIterable<Page> {
  const visited = new Set<string>()
  for (let at: string | undefined = first; at !== undefined && !visited.has(at);) {
    visited.add(at)
    const reply: RegistryResponse = await get(at)
    const body = parseJson(await reply.body.text())
    yield { status: reply.status, body }
    at = getNextPagePath(reply, body, at, member)
  }
}

/**
 * Returns the path of a list's next page. Supports the standard `Link` header and the paging fields of DTR and UCP. As a last
 * resort, a full page is continued from its last entry.
 */
function getNextPagePath(
  { headers }: RegistryResponse,
  body: Json | undefined,
  currentPath: string,
  member = '',
): string | undefined {
  const [, link] = /<([^>]+)>\s*;[^,]*\brel="?next\b/i.exec(headers.get('link') ?? '') ?? []
  const url = new URL(currentPath, PATH_BASE)
  // Use only the path of the next-page link, because a registry behind a TLS proxy reports the wrong scheme and host.
  if (link !== undefined) {
    const { pathname, search } = new URL(link, url)
    return `${pathname}${search}`
  }
  const inHeader = headers.get('x-next-page-start') ?? ''
  const inBody = stringOrEmpty(getProperty(body, 'nextPageStart'))
  const entries = getProperty(body, member)
  const isFull = Array.isArray(entries) && String(entries.length) === url.searchParams.get('n')
  // DTR forwards /enzi/ requests to UCP's account service, which calls the paging parameter `start` instead of `pageStart`.
  if (inHeader !== '')
    url.searchParams.set(url.pathname.startsWith('/enzi/') ? 'start' : 'pageStart', inHeader)
  else if (inBody !== '') url.searchParams.set('start', inBody)
  else if (isFull) url.searchParams.set('last', stringOrEmpty((entries as readonly Json[]).at(-1)))
  else return undefined
  return `${url.pathname}${url.search}`
}

/** @param member the JSON key that holds the entries of a page; omit it if each page is a plain array */
export async function* listEntries(
  request: CheckedRequest,
  scope: string,
  first: string,
  member?: string,
): AsyncIterable<Json> {
  const get = (at: string): Promise<RegistryResponse> =>
    request(scope, { method: 'GET', at }, [200]).catch((error: unknown) => {
      // CNCF Distribution rejects a page size (`n`) above its `catalog.maxentries` setting. Retry without a size, so that the
      // registry picks its own size and sends a link to the next page.
      const url = new URL(at, PATH_BASE)
      if (!hasStatus(error, 400) || !url.searchParams.has('n')) throw error
      url.searchParams.delete('n')
      return get(url.pathname + url.search)
    })
  for await (const { body } of fetchAllPages(get, first, member)) {
    const list = member === undefined ? body : getProperty(body, member)
    // Servers written in Go return null for an empty list.
    if (list === null) continue
    if (!Array.isArray(list))
      throw new RegistryError(
        `the answer to GET ${first} is not a list of ${member ?? 'entries'}`,
        'check that the URL names the registry',
        { isGeneral: true, status: 200 },
      )
    yield* list as readonly Json[]
  }
}

export function hasStatus(error: unknown, ...statuses: readonly number[]): error is RegistryError {
  return error instanceof RegistryError && error.status !== undefined && statuses.includes(error.status)
}

export function fallBackOnStatus<T>(statuses: readonly number[], fallback: T): (error: unknown) => T {
  return error => {
    if (hasStatus(error, ...statuses)) return fallback
    throw error
  }
}
