import type { Exit } from '../../plan/fact.ts'
import type { HttpResponse } from '../../plan/shortcut.ts'
import type { CommandLine } from '../session.ts'

/**
 * Time limit for all HTTP requests of one combined curl call.
 * After a timeout, each query runs its own command with its own limit.
 */
export const SHORTCUT_SECONDS = 5

/** Separator printed after each HTTP response. This control character cannot occur in a header or in JSON. */
const END_MARK = '\n\u0002'

/** Several host queries whose HTTP requests are combined into one curl call. */
export interface JointRequest {
  readonly line: CommandLine
  readonly urls: readonly string[]
  readonly members: readonly CommandLine[]
}

/**
 * Groups the queries that can be answered over HTTP by server and login.
 * A URL that several queries need is requested once.
 */
export function joinShortcuts(lines: readonly CommandLine[]): readonly JointRequest[] {
  const groups = new Map<string, CommandLine[]>()
  for (const line of lines) {
    if (line.shortcut === undefined) continue
    const key = JSON.stringify([line.shortcut.curl, line.stdin, line.env])
    groups.set(key, [...(groups.get(key) ?? []), line])
  }
  const worthwhile = [...groups.values()].filter(
    members => members.length > 1 || !members[0]?.shortcut?.onlyIfShared,
  )
  return worthwhile.map(members => {
    const [{ shortcut, stdin, env }] = members as [CommandLine]
    const urls = [...new Set(members.flatMap(member => member.shortcut?.urls ?? []))]
    const argv = [
      ...(shortcut?.curl ?? []),
      ...['--silent', '--show-error', '--globoff', '--include', '--max-time', String(SHORTCUT_SECONDS)],
      ...['--write-out', `${END_MARK}%{url_effective}\n`, ...urls],
    ]
    return { line: { argv, env, ...(stdin !== undefined && { stdin }) }, urls, members }
  })
}

/**
 * Splits the output of a combined curl call into one result per query.
 * An undefined result means that the query must run its own command.
 */
export function splitJointResult({ urls, members }: JointRequest, exit: Exit): readonly (Exit | undefined)[] {
  // curl's exit code is that of the last URL. A failure of an earlier URL shows only on stderr.
  const responses = exit.code === 0 && exit.stderr === '' ? parseResponses(urls, exit.stdout) : undefined
  return members.map(({ shortcut }) => {
    const own = shortcut?.urls.flatMap(url => responses?.get(url) ?? []) ?? []
    return own.length === shortcut?.urls.length
      ? shortcut.toExit(own)
      : shortcut?.toExitWithoutResponses?.(exit.stdout)
  })
}

/** Returns the responses by URL, up to the first one that is incomplete. */
function parseResponses(urls: readonly string[], stdout: string): ReadonlyMap<string, HttpResponse> {
  const responses = new Map<string, HttpResponse>()
  let from = 0
  for (const url of urls) {
    const end = stdout.indexOf(END_MARK, from)
    const trailer = `${END_MARK}${url}\n`
    const response = end >= 0 && stdout.startsWith(trailer, end) && parseResponse(stdout.slice(from, end))
    if (!response) break
    responses.set(url, response)
    from = end + trailer.length
  }
  return responses
}

function parseResponse(text: string): HttpResponse | undefined {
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
