import { createHash, hash, createHmac } from 'node:crypto'
import { Readable } from 'node:stream'
import { AwsV4Signer } from 'aws4fetch'
import { countBytes, readLimitedText } from '../../run/bytes.ts'
import { type Bytes, MAX_TEXT_BYTES, StoreError, type StoreWatcher, streamText } from '../../run/store.ts'
import type { Clock } from '../../run/runtime.ts'
import { createProxyFetch, createProxyRequest } from '../http/proxy.ts'
import { sendWithRetries } from '../http/retry.ts'
import { createSteadyClock } from '../terminal/steadyClock.ts'

export interface S3Access {
  readonly region: string
  readonly accessKeyId: string
  readonly secretAccessKey: string
  readonly sessionToken?: string
  readonly ca?: string
  readonly env?: NodeJS.ProcessEnv
  readonly clock?: Clock
  readonly watcher?: StoreWatcher
}

export interface S3Request {
  readonly method: 'GET' | 'HEAD' | 'POST' | 'PUT' | 'DELETE'
  readonly url: string
  readonly headers?: { readonly [name: string]: string }
  readonly body?: readonly Uint8Array[] | string
  readonly limitMs?: number
  /** The XML element that a complete response contains. A response with status 200 that lacks this element was truncated. */
  readonly resultElement?: string
}

export interface S3Answer {
  readonly status: number
  readonly headers: Headers
  readonly text: string
  /** True if the body was too large to be read. `text` is empty then. */
  readonly isTooLarge?: boolean
  /** True if a modifying request may have taken effect although no response confirmed it. */
  readonly mayBeDone: boolean
}

type StreamedAnswer = Pick<S3Answer, 'status' | 'headers'> & { readonly body: Bytes }

const TIMEOUT_MS = 120_000
/**
 * Largest request body for which we follow a redirect. Following needs `fetch`, which makes three copies of the body in memory.
 */
const MAX_REDIRECTED_BYTES = 8 * 1024 * 1024
/** An upload with a stall timeout reports progress each time it has sent this many bytes. */
const WATCHED_PIECE_BYTES = 256 * 1024
/** Slowest upload rate that the timeout allows for. */
const SLOWEST_BYTES_PER_MS = 50
/** Short retry limit that applies until the first S3 request succeeds, so that a wrong endpoint address fails quickly. */
const FIRST_WAIT_MS = 6_000
const WAIT_MS = 300_000
/** Connection and TLS errors, which mean that the request was never sent. */
const NEVER_SENT =
  /^(ECONNREFUSED|ENOTFOUND|EAI_|EHOSTUNREACH|ENETUNREACH|CERT_|ERR_TLS|DEPTH_ZERO|SELF_SIGNED|UNABLE_TO)/
/** Statuses after which a request may or may not have taken effect. */
const AMBIGUOUS_STATUSES = new Set([500, 502, 504])
/** Transient S3 error codes. Some of them arrive with status 200. */
const TRANSIENT_ERROR =
  /<Code>(BadDigest|RequestTimeout|OperationAborted|InternalError|ServiceUnavailable|SlowDown)<\/Code>/

/** The codes with which Alibaba OSS, Tencent COS, Huawei OBS and Volcengine TOS refuse a bucket's name in the path. */
const PATH_STYLE_REFUSED =
  /<Code>(SecondLevelDomainForbidden|PathStyleDomainForbidden|VirtualHostDomainRequired|InvalidPathAccess)<\/Code>/
/** Used in place of a response that has status 200 but is truncated. Amazon's own clients also treat that case as status 500. */
const CUT_OFF_ANSWER = {
  status: 500,
  text: '<Error><Code>IncompleteAnswer</Code><Message>the store did not confirm the request</Message></Error>',
}

/**
 * Computes request signatures with Node's HMAC. The signing library uses WebCrypto, which takes longer than all the other work
 * for a small request.
 * @see https://docs.aws.amazon.com/IAM/latest/UserGuide/reference_sigv-create-signed-request.html
 */
class Signer extends AwsV4Signer {
  override async signature(): Promise<string> {
    const { secretAccessKey, datetime, credentialString } = this
    const digest = hash('sha256', await this.canonicalString())
    const stringToSign = ['AWS4-HMAC-SHA256', datetime, credentialString, digest].join('\n')
    return [datetime.slice(0, 8), this.region, this.service, 'aws4_request', stringToSign]
      .reduce(
        (key, text) => createHmac('sha256', key).update(text).digest(),
        Buffer.from(`AWS4${secretAccessKey}`),
      )
      .toString('hex')
  }
}

/**
 * Creates a client that signs S3 requests and retries them. All requests are idempotent. Methods throw StoreError. Callers pass
 * path-style URLs (`ENDPOINT/BUCKET`), which most S3 providers accept. If the provider rejects that style, the client switches
 * to `BUCKET.ENDPOINT`.
 */
export function createS3Client({ env = {}, clock = createSteadyClock(), ca, watcher, ...access }: S3Access) {
  const fetch = createProxyFetch(env, ca)
  const sendPlainRequest = createProxyRequest(env, ca)
  let hasAnswered = false
  let needsBucketInHost = false

  /** Each attempt is signed again, because signatures expire after a few minutes. */
  const sign = async ({ method, url, headers, body }: S3Request) => {
    const md5 = createHash('md5')
    for (const piece of listPieces(body)) md5.update(piece)
    const digest = body === undefined ? {} : { 'Content-MD5': md5.digest('base64') }
    const signer = new Signer({
      ...access,
      method,
      url: needsBucketInHost ? withBucketInHost(url) : url,
      service: 's3',
      // Buckets with Object Lock require a checksum: https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutObject.html
      headers: { ...headers, ...digest },
    })
    const signed = await signer.sign()
    return { url: signed.url.toString(), headers: Object.fromEntries(signed.headers) }
  }
  const send = async (request: S3Request, signal: AbortSignal | null): Promise<StreamedAnswer> => {
    const { method, body } = request
    const { url, headers } = await sign(request)
    const pieces = listPieces(body)
    const length = countBytes(pieces)
    const answer = await sendPlainRequest(url, {
      method,
      headers,
      signal,
      ...(body !== undefined && {
        headers: { ...headers, 'content-length': String(length) },
        body: Readable.from(watcher ? reportProgress(request, watcher) : pieces, { highWaterMark: 1 }),
      }),
    })
    const isRedirect = answer.status >= 300 && answer.status < 400
    if (!isRedirect || length > MAX_REDIRECTED_BYTES) return answer
    await readLimitedText(answer.body, MAX_TEXT_BYTES)
    const copied = body === undefined ? {} : { body: Buffer.concat(pieces) }
    const followed = await fetch(url, { method, headers, signal, ...copied })
    return { status: followed.status, headers: followed.headers, body: followed.body ?? streamText('') }
  }
  const sendRetrying = async <Answer extends Pick<Response, 'status' | 'headers'>>(
    request: S3Request,
    attempt: () => Promise<Answer>,
  ): Promise<Answer & { readonly mayBeDone: boolean }> => {
    // Set once any attempt may have taken effect on the server. A later rejected attempt does not reset it.
    let mayBeDone = false
    const trackedAttempt = async (): Promise<Answer> => {
      try {
        const response = await attempt()
        if (isModifying(request) && AMBIGUOUS_STATUSES.has(response.status)) mayBeDone = true
        if (response.status >= 500 || response.status === 429)
          watcher?.onError(`the bucket answers with ${response.status}`)
        return response
      } catch (error) {
        if (isModifying(request) && !NEVER_SENT.test(causeCodeOf(error))) mayBeDone = true
        watcher?.onError(`the bucket does not answer: ${rootCauseMessage(error)}`)
        throw error
      }
    }
    const waitMs = hasAnswered ? WAIT_MS : FIRST_WAIT_MS
    const policy = { isRepeatable: true, waitMs, hasTransientError }
    try {
      const answer = await sendWithRetries(clock, policy, trackedAttempt)
      hasAnswered ||= answer.status < 400
      return Object.assign(answer, { mayBeDone })
    } catch (error) {
      const failure = `${request.method} ${request.url} was not answered`
      throw createS3Error(failure, rootCauseMessage(error), mayBeDone)
    }
  }
  const sendForText = async (request: S3Request, signal: AbortSignal) => {
    const answer = await send(request, signal)
    const isWatched = watcher && isModifying(request) && isSuccess(answer)
    return readAnswer(answer, isWatched ? reportEachPiece(answer.body, watcher) : answer.body)
  }
  const askRetrying = (request: S3Request): Promise<S3Answer> => {
    const length = countBytes(listPieces(request.body))
    const limitMs = (request.limitMs ?? TIMEOUT_MS) + Math.ceil(length / SLOWEST_BYTES_PER_MS)
    return sendRetrying(request, async () => {
      const timeout = AbortSignal.timeout(limitMs)
      const answer = await sendForText(
        request,
        watcher ? AbortSignal.any([timeout, watcher.signal]) : timeout,
      )
      return isCutOff(request, answer) ? { ...answer, ...CUT_OFF_ANSWER } : answer
    })
  }
  /**
   * Sends a request. If the provider rejects the bucket name in the URL's path, retries with the bucket name in the host name.
   */
  const inEitherStyle = async <Answer>(
    sendOnce: () => Promise<Answer>,
    readError: (answer: Answer) => string,
  ) => {
    const wasBucketInHost = needsBucketInHost
    const answer = await sendOnce()
    if (wasBucketInHost || !PATH_STYLE_REFUSED.test(readError(answer))) return answer
    needsBucketInHost = true
    return sendOnce()
  }
  const openRetrying = async (request: S3Request): Promise<S3Answer & { readonly body: Bytes }> => {
    const response = await sendRetrying(request, () => send(request, null))
    const { status, headers, mayBeDone, body } = response
    const text = isSuccess(response) ? '' : await readLimitedText(body, MAX_TEXT_BYTES).catch(() => '')
    return { status, headers, mayBeDone, body, text: text ?? '' }
  }
  const readError = ({ status, text }: S3Answer): string => (status >= 400 ? text : '')
  return {
    clock,
    ask: (request: S3Request) => inEitherStyle(() => askRetrying(request), readError),
    /** Sends a request. The body of a successful answer is left unread. */
    open: (request: S3Request) => inEitherStyle(() => openRetrying(request), readError),
  }
}

function withBucketInHost(pathStyleUrl: string): string {
  return pathStyleUrl.replace(/^(\w+:\/\/)([^/]+)\/([^/?]+)\/?/, '$1$3.$2/')
}

async function readAnswer({ status, headers }: Pick<S3Answer, 'status' | 'headers'>, body: Bytes) {
  const text = await readLimitedText(body, MAX_TEXT_BYTES)
  return { status, headers, text: text ?? '', isTooLarge: text === undefined }
}

function isCutOff(
  { resultElement }: S3Request,
  { status, text }: Pick<S3Answer, 'status' | 'text'>,
): boolean {
  return (
    resultElement !== undefined &&
    status === 200 &&
    !text.includes(resultElement) &&
    !text.includes('<Error>')
  )
}

const furthestSentBytes = new WeakMap<S3Request, number>()

/** Yields a request body in small slices and reports progress. Bytes that a retry sends again do not count as progress. */
function* reportProgress(request: S3Request, { onProgress }: StoreWatcher): Iterable<Uint8Array> {
  let sentBytes = 0
  for (const piece of listPieces(request.body))
    for (let from = 0; from < piece.length; from += WATCHED_PIECE_BYTES) {
      const slice = piece.subarray(from, from + WATCHED_PIECE_BYTES)
      yield slice
      sentBytes += slice.length
      if (sentBytes <= (furthestSentBytes.get(request) ?? 0)) continue
      furthestSentBytes.set(request, sentBytes)
      onProgress()
    }
}

/** Reports progress for each chunk of a response. S3 sends whitespace while it is still completing a multipart upload. */
async function* reportEachPiece(body: Bytes, { onProgress }: StoreWatcher): Bytes {
  for await (const piece of body) {
    onProgress()
    yield piece
  }
}

function listPieces(body: S3Request['body'] = []): readonly Uint8Array[] {
  return typeof body === 'string' ? [Buffer.from(body)] : body
}

function hasTransientError(answer: object): boolean {
  return 'text' in answer && typeof answer.text === 'string' && TRANSIENT_ERROR.test(answer.text)
}

function isSuccess({ status }: StreamedAnswer): boolean {
  return status >= 200 && status < 300
}

function isModifying({ method }: S3Request): boolean {
  return method !== 'GET' && method !== 'HEAD'
}

/** Advice by the store's error code or Node's message. More specific patterns come first. */
const HELP_BY_REASON: readonly (readonly [RegExp, string])[] = [
  [
    /certificate has expired|not yet valid/i,
    "the store's certificate is not valid now: renew it, or set this machine's clock",
  ],
  [/altnames/, "the store's certificate is for another name: write that name in 'endpoint'"],
  [/certificate/i, "name the CA of the store's certificate in the playbook, beside 'bucket': `ca: FILE`"],
  [
    /wrong version number|HTTP request to an HTTPS/i,
    "'endpoint' has the wrong scheme: switch between http:// and https://",
  ],
  [/ExpiredToken|token.* expired/i, 'the temporary keys have expired: fetch new ones'],
  [
    /InvalidAccessKeyId|InvalidToken/,
    "the store does not know these keys: check 'accessKey'. Temporary keys also need 'sessionToken', and expire",
  ],
  [/SignatureDoesNotMatch/, "'secretKey' does not belong to 'accessKey'"],
  [/RequestTimeTooSkewed/, "this machine's clock differs from the store's: check NTP"],
  [
    /AuthorizationHeaderMalformed|PermanentRedirect|InvalidRegion/,
    "the bucket is in another region: correct 'region' and 'endpoint'",
  ],
  [/NoSuchBucket/, "runbook does not create buckets: check 'bucket' and 'endpoint'"],
  [
    /InvalidObjectState/,
    "the store has archived the file: restore the backup's objects there, as with `aws s3api restore-object`, and wait until they are back",
  ],
  [
    /\bkms[:.]/i,
    "the bucket is encrypted with a KMS key: it must be enabled, and the store's keys need kms:GenerateDataKey and kms:Decrypt for it",
  ],
  [
    /cap exceeded|cap_exceeded/i,
    'the account has reached a cap on its storage or traffic: raise the cap at the provider',
  ],
  [/Quota|StorageFull/i, 'the bucket is full: free space, for example by expiring old versions'],
  [
    /explicit deny/i,
    'a policy forbids this request, whatever rights the keys have: change the policy that the message names',
  ],
  [/not authorized to perform/i, 'give the access key the permission that the message names'],
  [
    /not an S3 response/,
    "'endpoint' must be the address of the store's S3 API, and not that of its console or of a login page",
  ],
  [
    /listing is incomplete/,
    "the store, or a proxy in front of it, does not paginate listings as S3's ListObjectsV2 does: update it, or use another store",
  ],
  [
    /AccessDenied/,
    'the access key is missing a permission: s3:ListBucket, s3:GetObject, s3:PutObject and s3:AbortMultipartUpload are needed, and s3:DeleteObject for `keep`',
  ],
  [
    /ECONNREFUSED|ENOTFOUND|EAI_AGAIN|UNREACH|timeout/i,
    "check 'endpoint', DNS, firewalls and the variables https_proxy and no_proxy",
  ],
]

export function createS3Error(failure: string, reason: string, mayBeDone = false): StoreError {
  const [, advice = 'check endpoint, bucket and keys in the playbook'] =
    HELP_BY_REASON.find(([pattern]) => pattern.test(reason)) ?? []
  const help = `${advice}; then resume or run the command again`
  return new StoreError(`${failure}: ${reason}`, help, mayBeDone)
}

function causeCodeOf(error: unknown): string {
  const { cause, code = cause?.code } = error as { code?: unknown; cause?: { code?: unknown } }
  return typeof code === 'string' ? code : ''
}

export function rootCauseMessage(error: unknown): string {
  if (!(error instanceof Error)) return String(error)
  return error.cause instanceof Error ? rootCauseMessage(error.cause) : error.message
}
