import { getProperty, parseJson, stringOrEmpty } from '../../os/text.ts'
import type { Json } from '../../plan/step.ts'
import { RegistryError } from '../../run/images.ts'
import type { RegistryRequest, RegistryResponse } from './connection.ts'
import { type AuthenticatedClient, extractErrorMessage } from './login.ts'

/** Placeholder origin, needed to parse a bare path with `new URL`. No request is sent to it. */
export const PATH_BASE = 'http://registry'

/** Sends a request, and throws the registry's error message unless the status is one of the expected codes. */
export type CheckedRequest = (
  purpose: string,
  call: RegistryRequest,
  expectedStatuses: readonly number[],
) => Promise<RegistryResponse>

export function createStatusCheckingRequester(client: AuthenticatedClient, host: string): CheckedRequest {
  return async (purpose, call, expectedStatuses) => {
    const reply = await client.call(purpose, call)
    if (expectedStatuses.includes(reply.status)) return reply
    const detail = extractErrorMessage(await reply.body.text())
    const { pathname } = new URL(call.at, PATH_BASE)
    throw new RegistryError(
      `${host} answers ${String(reply.status)} to ${call.method} ${pathname}${detail === '' ? '' : `: ${detail}`}`,
      helpForHttpStatus(reply.status),
      { status: reply.status },
    )
  }
}

function helpForHttpStatus(status: number): string {
  if (status === 401 || status === 403)
    return 'grant this permission to the account that runbook logs in with'
  if (status === 405) return 'the registry is read-only and refuses pushes'
  return "find the cause in the registry's log, then run the same command again"
}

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

/** Fetches all pages of a list. Stops if a page URL repeats. */
export async function* fetchAllPages(
  get: (path: string) => Promise<RegistryResponse>,
  first: string,
): AsyncIterable<Page> {
  const visited = new Set<string>()
  for (let at: string | undefined = first; at !== undefined && !visited.has(at);) {
    visited.add(at)
    const reply: RegistryResponse = await get(at)
    const body = parseJson(await reply.body.text())
    yield { status: reply.status, body }
    at = getNextPagePath(reply.headers, body, at)
  }
}

/** Returns the path of a list's next page, from the standard `Link` header or from the paging fields of DTR and UCP. */
function getNextPagePath(headers: Headers, body: Json | undefined, currentPath: string): string | undefined {
  const [, link] = /<([^>]+)>\s*;[^,]*\brel="?next\b/i.exec(headers.get('link') ?? '') ?? []
  const url = new URL(currentPath, PATH_BASE)
  // Use only the path of the next-page link, because a registry behind a TLS proxy reports the wrong scheme and host.
  if (link !== undefined) {
    const { pathname, search } = new URL(link, url)
    return `${pathname}${search}`
  }
  const inHeader = headers.get('x-next-page-start') ?? ''
  const inBody = stringOrEmpty(getProperty(body, 'nextPageStart'))
  if (inHeader !== '') url.searchParams.set('pageStart', inHeader)
  else if (inBody !== '') url.searchParams.set('start', inBody)
  else return undefined
  return `${url.pathname}${url.search}`
}

/**
 * Yields the entries of a paginated JSON list.
 * @param member the JSON key that holds the entries of a page; omit it if each page is a plain array
 */
export async function* listEntries(
  request: CheckedRequest,
  purpose: string,
  first: string,
  member?: string,
): AsyncIterable<Json> {
  const get = (at: string): Promise<RegistryResponse> => request(purpose, { method: 'GET', at }, [200])
  for await (const { body } of fetchAllPages(get, first)) {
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
