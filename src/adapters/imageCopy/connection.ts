import { readFile } from 'node:fs/promises'
import { isIP } from 'node:net'
import type { Readable } from 'node:stream'
import { checkServerIdentity, createSecureContext, rootCertificates } from 'node:tls'
import type { buildConnector } from 'undici'
import { HTTP1_ONLY } from '../http/proxy.ts'
import { stripIpv6Brackets } from '../../plan/ip.ts'
import { type OpenImageRegistry, RegistryError } from '../../run/images.ts'
import { type Clock, monotonicMs } from '../../run/runtime.ts'
import { getRetryDelayMsFromHeaders, sendWithRetries } from '../http/retry.ts'
import { dispatchRequest, type RegistryResponse } from './response.ts'

export interface RegistryRequest {
  readonly method: 'GET' | 'HEAD' | 'POST' | 'PUT' | 'PATCH' | 'DELETE'
  /** Absolute URL, or a path on the registry. */
  readonly at: string
  readonly headers?: { readonly [name: string]: string }
  /** Request body. Strings and buffers can be retried, but streams cannot. */
  readonly body?: string | Buffer | Readable
  readonly json?: object
  /** True if the request must not be repeated after it may have taken effect. */
  readonly isUnsafeToRetry?: true
  /** Timeout for receiving the response headers. */
  readonly timeoutMs?: number
  /** Limit on the total wait between this request's retries. Ignored if the connection's own limit is lower. */
  readonly waitMs?: number
}

export interface RegistryConnection {
  /** Sends a request with retries. Throws `RegistryError` if no replica answers. */
  readonly call: (request: RegistryRequest) => Promise<RegistryResponse>
  readonly close: () => Promise<void>
}

export interface RegistryConnectionOptions {
  readonly clock: Clock
  readonly maxConnections: number
  readonly signal?: AbortSignal | undefined
  /** Maximum total time to wait between the retries of one request. */
  readonly waitMs?: number | undefined
  /** An extra CA certificate (PEM) to trust for servers that the registry redirects to, such as its storage bucket. */
  readonly storageCa?: string | undefined
  /** The file that NODE_EXTRA_CA_CERTS names. */
  readonly extraCaFile?: string | undefined
  /** The URL of the other registry in a migration. We must never send this registry's credentials to that URL. */
  readonly otherUrl?: string | undefined
}

const HEADERS_TIMEOUT_MS = 60_000
/** Timeout for an open connection on which no body data arrives. */
const BODY_TIMEOUT_MS = 120_000
const DEFAULT_RETRY_WAIT_MS = 60_000
/** If the registry answers 429 (rate limit), keep retrying this many times longer than usual: 15 minutes by default. */
const RATE_LIMIT_PATIENCE = 15

/**
 * Opens a connection pool to a registry. If its replicas are known, connects to them directly and skips those that are down.
 * Any other server is reached through DNS and the HTTP proxy.
 */
export async function connectToRegistry(
  registry: OpenImageRegistry,
  options: RegistryConnectionOptions,
): Promise<RegistryConnection> {
  const { clock, signal, waitMs = DEFAULT_RETRY_WAIT_MS } = options
  const { send, close } = await createSender(registry, options)
  const stoppableClock = {
    now: () => clock.now(),
    sleep: (ms: number) => sleepUnlessAborted(clock, ms, signal),
  }
  /** A `Retry-After` header pauses all requests to the registry, not only the request that received it. */
  let pausedUntilMs = 0
  return {
    async call(request) {
      let lastResponse: RegistryResponse | undefined
      const ownWaitMs = hasStreamBody(request) ? 0 : Math.min(waitMs, request.waitMs ?? waitMs)
      const isRepeatable = !hasStreamBody(request) && request.isUnsafeToRetry !== true
      const policy = { isRepeatable, waitMs: ownWaitMs, rateLimitWaitMs: ownWaitMs * RATE_LIMIT_PATIENCE }
      try {
        return await sendWithRetries(stoppableClock, policy, async () => {
          await lastResponse?.body.dump()
          await stoppableClock.sleep(pausedUntilMs - monotonicMs(clock))
          lastResponse = await send(request)
          const delayMs =
            lastResponse.status === 429 ? getRetryDelayMsFromHeaders(lastResponse, clock.now()) : 0
          if (delayMs <= waitMs * RATE_LIMIT_PATIENCE)
            pausedUntilMs = Math.max(pausedUntilMs, monotonicMs(clock) + delayMs)
          return lastResponse
        })
      } catch (error) {
        if (signal?.aborted === true) throw error
        throw noResponseError(registry, new URL(request.at, registry.url), error, isRepeatable)
      }
    },
    close,
  }
}

async function createSender(
  { url, members, ca }: OpenImageRegistry,
  { maxConnections: connections, signal, storageCa, extraCaFile }: RegistryConnectionOptions,
): Promise<{ readonly send: RegistryConnection['call']; readonly close: () => Promise<void> }> {
  const { default: undici } = await import('undici')
  const registryUrl = new URL(url)
  const common = { ...HTTP1_ONLY, headersTimeout: HEADERS_TIMEOUT_MS, bodyTimeout: BODY_TIMEOUT_MS }
  const connect = createRoundRobinConnector(
    members,
    registryUrl,
    undici.buildConnector({ ...HTTP1_ONLY, ...buildTlsOptions(registryUrl, ca) }),
  )
  // Share one TLS context between all connections, because parsing the public CA certificates takes far longer
  // than a handshake.
  const authorities = [ca, storageCa].filter(pem => pem !== undefined)
  const trust =
    authorities.length === 0
      ? undefined
      : {
          secureContext: createSecureContext({
            ca: [...(await listDefaultAuthorities(extraCaFile)), ...authorities],
          }),
        }
  const direct = new undici.Agent({ ...common, connections, connect })
  const byName = new undici.EnvHttpProxyAgent({
    ...common,
    connect: { ...HTTP1_ONLY, ...trust },
    requestTls: { ...HTTP1_ONLY, ...trust },
    proxyTunnel: true,
  })
  const close = async (): Promise<void> => {
    signal?.removeEventListener('abort', abort)
    await Promise.all([direct.destroy(), byName.destroy()])
  }
  const abort = (): void => void close()
  signal?.addEventListener('abort', abort)
  return {
    async send({ method, at, headers = {}, json, body = json && JSON.stringify(json), timeoutMs }) {
      signal?.throwIfAborted()
      const { origin, host, pathname, search } = new URL(at, url)
      return dispatchRequest(members.length > 0 && host === registryUrl.host ? direct : byName, {
        origin,
        path: pathname + search,
        method,
        headers: json ? { ...headers, 'content-type': 'application/json' } : headers,
        body: body ?? null,
        headersTimeout: timeoutMs ?? HEADERS_TIMEOUT_MS,
        // Keep the connection open. By default undici closes it after a HEAD request, and half of our requests are HEAD.
        ...(method === 'HEAD' && { reset: false }),
      })
    },
    close,
  }
}

/**
 * Lists the CA certificates that Node.js trusts by default. Passing a custom `ca` to a TLS context replaces these defaults, so
 * the caller has to add them back.
 */
async function listDefaultAuthorities(extraCaFile: string | undefined): Promise<readonly string[]> {
  // Ignore read errors, because Node.js has already printed a warning if the NODE_EXTRA_CA_CERTS file is unreadable.
  const extra = extraCaFile ? await readFile(extraCaFile, 'utf8').catch(() => undefined) : undefined
  return [...rootCertificates, ...(extra === undefined ? [] : [extra])]
}

/**
 * Describes the server that a request went to, for error messages. It is either the registry itself or a server that the
 * registry sent us to, such as its storage bucket or token service.
 */
export function describeServer(asked: URL, registryUrl: string): string {
  const { host } = new URL(registryUrl)
  return asked.host === host ? host : `${asked.host}, to which ${host} redirects its clients,`
}

/** Sleeps a second at a time, so that Ctrl-C ends a long wait. */
export async function sleepUnlessAborted(clock: Clock, ms: number, signal?: AbortSignal): Promise<void> {
  for (let leftMs = ms; leftMs > 0; leftMs -= 1000) {
    signal?.throwIfAborted()
    await clock.sleep(Math.min(leftMs, 1000))
  }
}

export function hasStreamBody({ body }: RegistryRequest): boolean {
  return body !== undefined && typeof body !== 'string' && !Buffer.isBuffer(body)
}

function buildTlsOptions(registryUrl: URL, ca: string | undefined): buildConnector.BuildOptions {
  const name = stripIpv6Brackets(registryUrl.hostname)
  return {
    timeout: 10_000,
    ...(ca !== undefined && { ca }),
    // Replicas are reached by address, but their certificate is issued for the registry's public name.
    ...(isIP(name) === 0 && { servername: name }),
    checkServerIdentity: (_, certificate) => checkServerIdentity(name, certificate),
  }
}

/** Creates a connector that picks replicas round-robin and tries the next one if a connection fails. */
function createRoundRobinConnector(
  members: readonly string[],
  registryUrl: URL,
  connect: buildConnector.connector,
): buildConnector.connector {
  let turn = 0
  return (options, done) => {
    const first = turn++
    const attempt = (tried: number): void => {
      const member = members[(first + tried) % members.length]
      const { hostname, port } =
        member === undefined ? registryUrl : new URL(`${registryUrl.protocol}//${member}`)
      const at = { hostname: stripIpv6Brackets(hostname), port }
      connect({ ...options, ...at }, (error, socket) => {
        if (error === null) done(null, socket)
        else if (tried + 1 < members.length) attempt(tried + 1)
        else done(error, null)
      })
    }
    attempt(0)
  }
}

/**
 * Creates the error for a request that got no response.
 * @param isGeneral false if other requests may still succeed, for example because this upload was too large for a proxy
 */
function noResponseError(
  { url, members }: OpenImageRegistry,
  asked: URL,
  error: unknown,
  isGeneral: boolean,
): RegistryError {
  const { message, code = '' } = error as NodeJS.ErrnoException
  const isByName = members.length === 0 || asked.host !== new URL(url).host
  const signer = isByName ? 'a public CA or the CA in --ca FILE' : "the 'ca' of its playbook"
  const certificateHelp = `the server's certificate has to be for ${asked.hostname}, and signed by ${signer}`
  const networkHelp = isByName
    ? 'check the URL, DNS, firewalls and the variables https_proxy and no_proxy'
    : "check that the registry's hosts are running, and that no firewall blocks these addresses from this machine"
  const addresses = isByName ? '' : ` (${members.join(', ')})`
  const isCertificateError = /CERT|SELF_SIGNED|ALTNAME|UNABLE_TO/.test(code)
  const isDown = /^(ECONNREFUSED|EHOSTUNREACH|ENETUNREACH|ETIMEDOUT|UND_ERR_CONNECT_TIMEOUT)$/.test(code)
  return new RegistryError(
    `${describeServer(asked, url)} does not answer${addresses}: ${message === '' ? code : message}`,
    isCertificateError ? certificateHelp : networkHelp,
    { isGeneral, isDown },
  )
}
