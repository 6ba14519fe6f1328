/** Helpers for the request of an `http` step. They apply whether a host or runbook's own machine sends the request. */
import type { Op, Value } from './step.ts'

export type RequestOp = Extract<Op, { request: unknown }>
export type HttpRequest = RequestOp['request']

export const MAX_ANSWER_BYTES = 1024 * 1024
/** Maximum number of characters of an unexpected HTTP response that an error message shows. */
export const MAX_SHOWN_CHARS = 2000

/** Exit codes of a failed HTTP request. Only `notSent` guarantees that the request had no effect. */
export const REQUEST_EXITS = { unknown: 1, notSent: 75 } as const

/** True for a request that is not safe to repeat, such as a POST. */
export const isSentOnce = (op: Op): boolean => 'isSentOnce' in op

export function mayHaveTakenEffect(op: Op, code: number): boolean {
  return isSentOnce(op) && code !== 0 && code !== REQUEST_EXITS.notSent
}

export function isExpectedStatus({ statuses }: Pick<HttpRequest, 'statuses'>, status: number): boolean {
  return statuses.length === 0 ? status >= 200 && status < 300 : statuses.includes(status)
}

export const URL_RULE = 'http:// or https://, without spaces, user and password'

export function isHttpUrl(text: string): boolean {
  return /^https?:\/\/[^\s/?#@\\]+(?:[/?#]\S*)?$/.test(text) && URL.canParse(text)
}

/** True if a URL starts with a secret, as a webhook URL does. The whole URL is then treated as secret. */
export function beginsWithSecret(url: Value): boolean {
  if (typeof url === 'string') return false
  return 'join' in url ? beginsWithSecret(url.join[0] ?? '') : 'secret' in url
}

/**
 * Splits a URL into its server part and its path, so that the path can be validated like a file path. For example, an empty id
 * must not turn `/items/ID` into `/items/`.
 */
export function splitUrl(url: Value): readonly [start: Value, rest: Value] {
  if (typeof url === 'string' || !('join' in url)) return [url, '']
  const [first = '', ...others] = url.join
  if (typeof first !== 'string') return [first, { join: others }]
  const [start = ''] = /^https?:\/\/[^/]*/.exec(first) ?? []
  return [start, { join: [first.slice(start.length), ...others] }]
}
