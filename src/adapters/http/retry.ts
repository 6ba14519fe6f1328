import type { Clock } from '../../run/runtime.ts'

export interface RetryPolicy {
  /** True if the request is idempotent. */
  readonly isRepeatable: boolean
  /** Maximum total time spent waiting between retries. */
  readonly waitMs: number
  /** Maximum total wait while the server reports a rate limit. Defaults to `waitMs`. */
  readonly rateLimitWaitMs?: number
  /** Detects transient errors that the status code alone does not reveal. */
  readonly hasTransientError?: (answer: object) => boolean
}

const FIRST_WAIT_MS = 1000
const LONGEST_WAIT_MS = 30_000
const TRANSIENT_STATUSES = [408, 500, 502, 503, 504]
/** Errors that mean the request was never sent. An unknown host name is not listed, because a retry cannot fix it. */
const CONNECT_FAILURE = /^(ECONNREFUSED|EAI_AGAIN|EHOSTUNREACH|ENETUNREACH|ENETDOWN|UND_ERR_CONNECT_TIMEOUT)$/
/** Errors that mean the connection broke or timed out, so the server may have processed the request. */
const CONNECTION_LOST =
  /^(ECONNRESET|EPIPE|ETIMEDOUT|UND_ERR_(SOCKET|HEADERS_TIMEOUT|BODY_TIMEOUT)|TimeoutError)$/

/**
 * Sends a request with exponential backoff on rate limits, server errors and lost connections. A request that may
 * have taken effect is retried only if it is idempotent.
 * @returns the last response, even an error response
 * @throws the error of the last attempt
 */
export async function sendWithRetries<Answer extends ResponseHead>(
  clock: Clock,
  { isRepeatable, waitMs, rateLimitWaitMs = waitMs, hasTransientError }: RetryPolicy,
  send: () => Promise<Answer>,
): Promise<Answer> {
  const isRetryableError = (error: unknown): boolean =>
    listErrorCodes(error).some(
      code => CONNECT_FAILURE.test(code) || (isRepeatable && CONNECTION_LOST.test(code)),
    )
  const isTransient = (answer: Answer): boolean =>
    TRANSIENT_STATUSES.includes(answer.status) || hasTransientError?.(answer) === true
  let waitedMs = 0
  for (let backoffMs = FIRST_WAIT_MS; ; backoffMs = Math.min(2 * backoffMs, LONGEST_WAIT_MS)) {
    const result = await send().then(
      answer => ({ answer }),
      (error: unknown) => ({ error }),
    )
    const mayRetry =
      'error' in result
        ? isRetryableError(result.error)
        : isRateLimited(result.answer) || (isRepeatable && isTransient(result.answer))
    // Add jitter, so that clients that failed together do not retry together.
    const jitteredMs = backoffMs * (0.75 + Math.random() / 2)
    const wait = Math.max(
      jitteredMs,
      'answer' in result ? getRetryDelayMsFromHeaders(result.answer, clock.now()) : 0,
    )
    const limitMs = 'answer' in result && isRateLimited(result.answer) ? rateLimitWaitMs : waitMs
    if (!mayRetry || waitedMs + wait > limitMs) {
      if ('error' in result) throw result.error
      return result.answer
    }
    waitedMs += wait
    await clock.sleep(wait)
  }
}

interface ResponseHead {
  readonly status: number
  readonly headers: Pick<Headers, 'get' | 'has'>
}

/** GitHub reports a rate limit with 403 as well as 429: https://docs.github.com/en/rest/using-the-rest-api/rate-limits-for-the-rest-api */
export function isRateLimited({ status, headers }: ResponseHead): boolean {
  const hasLimitHeaders = headers.has('retry-after') || headers.get('x-ratelimit-remaining') === '0'
  return status === 429 || (status === 403 && hasLimitHeaders)
}

export function getRetryDelayMsFromHeaders({ headers }: ResponseHead, now: number): number {
  const retryAfter = headers.get('retry-after') ?? ''
  if (/^\d+$/.test(retryAfter)) return Number(retryAfter) * 1000
  const retryAtMs = Date.parse(retryAfter)
  if (!Number.isNaN(retryAtMs)) return retryAtMs - now
  const reset = headers.get('x-ratelimit-remaining') === '0' ? Number(headers.get('x-ratelimit-reset')) : 0
  return reset > 0 ? reset * 1000 - now : 0
}

/** Collects the codes and names of an error and its causes. `fetch` reports the real reason only in `cause`. */
function listErrorCodes(error: unknown): readonly string[] {
  if (!(error instanceof Error)) return []
  const { code } = error as NodeJS.ErrnoException
  return [...(typeof code === 'string' ? [code] : []), error.name, ...listErrorCodes(error.cause)]
}
