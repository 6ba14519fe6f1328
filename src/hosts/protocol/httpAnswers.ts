import type { Exit } from '../../plan/exit.ts'
import type { HttpResponse } from '../../plan/shortcut.ts'
import type { CommandLine } from '../commandLine.ts'

/**
 * A curl call that combines several queries gets this much time for every `URLS_PER_TIMEOUT` URLs. If the call times out, each
 * query is run separately.
 */
const SHORTCUT_SECONDS = 5
const URLS_PER_TIMEOUT = 50

/** Separator printed after each HTTP response. This control character cannot occur in a header or in JSON. */
const END_MARK = '\n\u0002'

/** Several host queries whose HTTP requests are combined into one curl call. */
export interface CombinedCurlRequest {
  readonly line: CommandLine
  readonly urls: readonly string[]
  readonly members: readonly CommandLine[]
  readonly seconds: number
}

/** Combines HTTP queries to the same server, with the same credentials, into one curl call. */
export function combineHttpQueries(lines: readonly CommandLine[]): readonly CombinedCurlRequest[] {
  const httpQueries = lines.filter(line => line.shortcut !== undefined)
  const formatKey = (line: CommandLine) => JSON.stringify([line.shortcut?.curl, line.stdin, getCurlEnv(line)])
  const groups = Map.groupBy(httpQueries, formatKey)
  const worthwhile = [...groups.values()].filter(
    members => members.length >= (members[0]?.shortcut?.minQueriesPerBatch ?? 1),
  )
  return worthwhile.map(members => {
    const [first] = members as [CommandLine]
    const { shortcut, stdin } = first
    const urls = [...new Set(members.flatMap(member => member.shortcut?.urls ?? []))]
    const argv = [
      ...(shortcut?.curl ?? []),
      ...['--silent', '--show-error', '--globoff', '--include', '--max-time', String(SHORTCUT_SECONDS)],
      ...['--write-out', `${END_MARK}%{url_effective}\n`, ...urls],
    ]
    const seconds = SHORTCUT_SECONDS * Math.max(1, Math.ceil(urls.length / URLS_PER_TIMEOUT))
    const line = { argv, env: getCurlEnv(first), ...(stdin !== undefined && { stdin }) }
    return { line, urls, members, seconds }
  })
}

const getCurlEnv = ({ shortcut: httpQuery, env }: CommandLine): CommandLine['env'] =>
  httpQuery?.canBatchAcrossEnvs ? {} : env

/** Splits the output of a multi-URL curl call into a result per query. An unanswered query gets undefined. */
export function splitCurlOutputIntoQueryResults(
  { members: queries }: CombinedCurlRequest,
  exit: Exit,
): readonly (Exit | undefined)[] {
  const firstResponseOffset = Math.max(0, exit.stdout.search(/^HTTP\//m))
  const textBeforeResponses = exit.stdout.slice(0, firstResponseOffset)
  // Require an empty stderr as well as exit code 0. With several URLs, curl's exit code reflects only the last URL.
  const hasSucceeded = exit.code === 0 && exit.stderr === ''
  const allResponses = hasSucceeded ? parseCurlResponses(exit.stdout.slice(firstResponseOffset)) : undefined
  const findResponse = (url: string) => allResponses?.find(response => response.url === url)
  return queries.map(({ shortcut: httpQuery, env }) => {
    if (!httpQuery) return undefined
    const areUrlsKnownOnlyOnHost = httpQuery.urls.length === 0
    const responses = areUrlsKnownOnlyOnHost ? allResponses : httpQuery.urls.map(findResponse)
    if (responses?.every(response => response !== undefined))
      return httpQuery.convertResponsesToExit(responses, { preface: textBeforeResponses, env })
    return httpQuery.convertPlainOutputToExit?.(exit.stdout)
  })
}

/** Returns undefined if there is no response, or if one is incomplete. */
function parseCurlResponses(curlOutput: string): readonly HttpResponse[] | undefined {
  const responses: HttpResponse[] = []
  let offset = 0
  do {
    const end = curlOutput.indexOf(END_MARK, offset)
    const urlEnd = curlOutput.indexOf('\n', end + END_MARK.length)
    const response = end >= 0 && urlEnd >= 0 && parseResponse(curlOutput.slice(offset, end))
    if (!response) return undefined
    responses.push({ ...response, url: curlOutput.slice(end + END_MARK.length, urlEnd) })
    offset = urlEnd + 1
  } while (offset < curlOutput.length)
  return responses
}

function parseResponse(text: string): Omit<HttpResponse, 'url'> | undefined {
  const headEnd = text.indexOf('\r\n\r\n')
  const [statusLine = '', ...headerLines] = text.slice(0, Math.max(0, headEnd)).split('\r\n')
  const status = /^HTTP\/[\d.]+ ([2-5]\d\d)\b/.exec(statusLine)?.[1]
  if (status === undefined) return undefined
  const headers = headerLines.map((line): [string, string] => {
    const colon = line.indexOf(':')
    return [line.slice(0, colon).toLowerCase(), line.slice(colon + 1).trim()]
  })
  return { status: Number(status), headers: new Map(headers), body: text.slice(headEnd + 4) }
}
