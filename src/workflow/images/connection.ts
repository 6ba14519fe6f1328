import type { Readable } from 'node:stream'
import { isIP } from 'node:net'
import { checkServerIdentity, rootCertificates } from 'node:tls'
import type { buildConnector, Dispatcher } from 'undici'
import { type OpenImageRegistry, RegistryError } from '../../run/images.ts'
import type { Clock } from '../../run/world.ts'
import { sendWithRetries } from '../reach/http/retry.ts'

/** An HTTP request to a registry. */
export interface RegistryRequest {
  readonly method: 'GET' | 'HEAD' | 'POST' | 'PUT' | 'DELETE'
  /** Absolute URL, or a path on the registry. */
  readonly at: string
  readonly headers?: { readonly [name: string]: string }
  /** Request body. Strings and buffers can be retried, but streams cannot. */
  readonly body?: string | Buffer | Readable
  /** Timeout for receiving the response headers. */
  readonly withinMs?: number
  /** Lowers the total time spent waiting between retries for this request. */
  readonly waitMs?: number
}

/** An HTTP response. The body must be read or discarded to free the connection. */
export interface RegistryResponse {
  readonly status: number
  readonly headers: Headers
  readonly body: Dispatcher.ResponseData['body']
}

/** A connection pool for one registry. */
export interface RegistryConnection {
  /** Sends a request with retries. Throws `RegistryError` if no replica answers. */
  readonly call: (call: RegistryRequest) => Promise<RegistryResponse>
  readonly close: () => Promise<void>
}

export interface RegistryConnectionOptions {
  readonly clock: Clock
  /** Maximum number of concurrent connections. */
  readonly most: number
  readonly signal?: AbortSignal
  /** Total time spent waiting between the retries of one request. */
  readonly waitMs?: number
}

const HEADERS_TIMEOUT_MS = 60_000
/** Timeout for an open connection on which no body data arrives. */
const BODY_TIMEOUT_MS = 120_000
const DEFAULT_RETRY_WAIT_MS = 60_000

/**
 * Opens a pool that connects directly to the registry's replicas, bypassing its DNS name and skipping replicas that are
 * down. Redirect targets such as object stores are reached normally.
 */
export async function connectToRegistry(
  { url, members, ca }: OpenImageRegistry,
  { clock, most, signal, waitMs = DEFAULT_RETRY_WAIT_MS }: RegistryConnectionOptions,
): Promise<RegistryConnection> {
  const { default: undici } = await import('undici')
  const registryUrl = new URL(url)
  const common = { headersTimeout: HEADERS_TIMEOUT_MS, bodyTimeout: BODY_TIMEOUT_MS }
  const connect = createRoundRobinConnector(
    members,
    registryUrl,
    undici.buildConnector(buildTlsOptions(registryUrl, ca)),
  )
  const agents = {
    own: new undici.Agent({ ...common, connections: most, connect }),
    others: new undici.EnvHttpProxyAgent({
      ...common,
      ...(ca !== undefined && { connect: { ca: [...rootCertificates, ca] } }),
    }),
  }
  const send = async ({
    method,
    at,
    headers = {},
    body,
    withinMs,
  }: RegistryRequest): Promise<RegistryResponse> => {
    const target = new URL(at, registryUrl)
    const answer = await undici.request(target, {
      method,
      headers,
      dispatcher: target.host === registryUrl.host ? agents.own : agents.others,
      ...(body !== undefined && { body }),
      ...(withinMs !== undefined && { headersTimeout: withinMs }),
      ...(signal !== undefined && { signal }),
    })
    return { status: answer.statusCode, headers: toHeaders(answer.headers), body: answer.body }
  }
  return {
    async call(call) {
      let last: RegistryResponse | undefined
      try {
        // Registry requests are safe to retry, unless the body is a stream that has been consumed.
        const patience = hasStreamBody(call)
          ? { isRepeatable: false, waitMs: 0 }
          : { isRepeatable: true, waitMs: Math.min(waitMs, call.waitMs ?? waitMs) }
        return await sendWithRetries(clock, patience, async () => {
          await last?.body.dump()
          last = await send(call)
          return last
        })
      } catch (error) {
        if (signal?.aborted === true) throw error
        throw noResponseError(registryUrl, members, error, !hasStreamBody(call))
      }
    },
    async close() {
      await Promise.all([agents.own.destroy(), agents.others.destroy()])
    },
  }
}

/** True if the request body is a stream, which can be sent only once. */
export function hasStreamBody({ body }: RegistryRequest): boolean {
  return body !== undefined && typeof body !== 'string' && !Buffer.isBuffer(body)
}

function buildTlsOptions(registryUrl: URL, ca: string | undefined): buildConnector.BuildOptions {
  const name = registryUrl.hostname.replace(/^\[|\]$/g, '')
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
      const at = { hostname: hostname.replace(/^\[|\]$/g, ''), port }
      connect({ ...options, ...at }, (error, socket) => {
        if (error === null) done(null, socket)
        else if (tried + 1 < members.length) attempt(tried + 1)
        else done(error, null)
      })
    }
    attempt(0)
  }
}

function toHeaders(raw: Dispatcher.ResponseData['headers']): Headers {
  const headers = new Headers()
  for (const [name, value] of Object.entries(raw))
    for (const item of Array.isArray(value) ? value : [value ?? '']) headers.append(name, item)
  return headers
}

/**
 * Creates the error for a request that got no response.
 * @param isGeneral false if the failure may be specific to this request, such as an upload too large for a proxy
 */
function noResponseError(
  registryUrl: URL,
  members: readonly string[],
  error: unknown,
  isGeneral: boolean,
): RegistryError {
  const { message, code = '' } = error as NodeJS.ErrnoException
  const reason = message === '' ? code : message
  const isCertificate = /CERT|SELF_SIGNED|ALTNAME|UNABLE_TO/.test(code)
  return new RegistryError(
    `${registryUrl.host} does not answer (${members.join(', ')}): ${reason}`,
    isCertificate
      ? `its certificate has to be for ${registryUrl.hostname}, and signed by the 'ca' of its playbook`
      : 'this machine has to reach one of its members by these addresses: look at firewalls, and whether they run',
    { isGeneral, isDown: isConnectionFailure(error) },
  )
}

/** True if the error means that the connection was refused or the host is unreachable. */
function isConnectionFailure(error: unknown): boolean {
  const { code = '' } = error as NodeJS.ErrnoException
  return /^(ECONNREFUSED|EHOSTUNREACH|ENETUNREACH|ETIMEDOUT|UND_ERR_CONNECT_TIMEOUT)$/.test(code)
}
