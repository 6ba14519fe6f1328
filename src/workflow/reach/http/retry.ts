import type { Clock } from '../../../run/world.ts'

export interface RetryPolicy {
  /** True if the request is idempotent. */
  readonly isRepeatable: boolean
  /** Maximum total time spent waiting between retries. */
  readonly waitMs: number
  /** Replaces `waitMs` while the server reports a rate limit. */
  readonly rateLimitWaitMs?: number
  /** Detects transient errors that the status code alone does not reveal. */
  readonly isPassing?: (answer: object) => boolean
}

const FIRST_WAIT_MS = 1000
const LONGEST_WAIT_MS = 30_000

/**
 * Sends a request with exponential backoff on rate limits, server errors and lost connections. A request that may
 * have taken effect is retried only if it is idempotent.
 * @returns the last response, even an error response
 * @throws the error of the last attempt
 */
export async function sendWithRetries<Answer extends Pick<Response, 'status' | 'headers'>>(
  clock: Clock,
  { isRepeatable, waitMs, rateLimitWaitMs = waitMs, isPassing }: RetryPolicy,
  send: () => Promise<Answer>,
): Promise<Answer> {
  let waitedMs = 0
  for (let backoffMs = FIRST_WAIT_MS; ; backoffMs = Math.min(2 * backoffMs, LONGEST_WAIT_MS)) {
    const result = await send().then(
      answer => ({ answer }),
      (error: unknown) => ({ error }),
    )
    const mayRetry =
      'error' in result
        ? isConnectFailure(result.error) || (isRepeatable && isConnectionLost(result.error))
        : isRateLimited(result.answer) ||
          (isRepeatable &&
            (/^(408|500|502|503|504)$/.test(String(result.answer.status)) ||
              isPassing?.(result.answer) === true))
    // Add jitter, so that clients that failed together do not retry together.
    const jitteredMs = backoffMs * (0.75 + Math.random() / 2)
    const wait = Math.max(jitteredMs, 'answer' in result ? requestedDelayMs(result.answer, clock.now()) : 0)
    const limitMs = 'answer' in result && isRateLimited(result.answer) ? rateLimitWaitMs : waitMs
    if (!mayRetry || waitedMs + wait > limitMs) {
      if ('error' in result) throw result.error
      return result.answer
    }
    waitedMs += wait
    await clock.sleep(wait)
  }
}

type ResponseHead = Pick<Response, 'status' | 'headers'>

/**
 * True if the request was rejected by a rate limit. GitHub also uses 403 for that. @see
 * https://docs.github.com/en/rest/using-the-rest-api/rate-limits-for-the-rest-api
 */
function isRateLimited({ status, headers }: ResponseHead): boolean {
  return (
    status === 429 ||
    (status === 403 && (headers.has('retry-after') || headers.get('x-ratelimit-remaining') === '0'))
  )
}

/** Returns the delay that the server requests, or 0 if there is none. */
export function requestedDelayMs({ headers }: ResponseHead, now: number): number {
  const after = headers.get('retry-after') ?? ''
  if (/^\d+$/.test(after)) return Number(after) * 1000
  const until = Date.parse(after)
  if (!Number.isNaN(until)) return until - now
  const reset = headers.get('x-ratelimit-remaining') === '0' ? Number(headers.get('x-ratelimit-reset')) : 0
  return reset > 0 ? reset * 1000 - now : 0
}

/** True if connecting failed, so the request was never sent. Excludes unknown host names, which a retry cannot fix. */
function isConnectFailure(error: unknown): boolean {
  return listErrorCodes(error).some(code =>
    /^(ECONNREFUSED|EAI_AGAIN|EHOSTUNREACH|ENETUNREACH|ENETDOWN|UND_ERR_CONNECT_TIMEOUT)$/.test(code),
  )
}

/** True if the connection broke or timed out, so the request may have been processed. */
function isConnectionLost(error: unknown): boolean {
  return listErrorCodes(error).some(code =>
    /^(ECONNRESET|EPIPE|ETIMEDOUT|UND_ERR_(SOCKET|HEADERS_TIMEOUT|BODY_TIMEOUT)|TimeoutError)$/.test(code),
  )
}

/** Collects the codes and names of an error and its causes. `fetch` reports the real reason only in `cause`. */
function listErrorCodes(error: unknown): readonly string[] {
  if (!(error instanceof Error)) return []
  const { code } = error as NodeJS.ErrnoException
  return [...(typeof code === 'string' ? [code] : []), error.name, ...listErrorCodes(error.cause)]
}
