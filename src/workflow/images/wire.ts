import type { Readable } from 'node:stream'
import { isIP } from 'node:net'
import { checkServerIdentity, rootCertificates } from 'node:tls'
import type { buildConnector, Dispatcher } from 'undici'
import { type OpenImageRegistry, RegistryError } from '../../run/images.ts'
import type { Clock } from '../../run/world.ts'
import { retried } from '../reach/http/retry.ts'

/** What is asked of a registry. */
export interface Call {
  readonly method: 'GET' | 'HEAD' | 'POST' | 'PUT' | 'DELETE'
  /** Address, or path on the registry. */
  readonly at: string
  readonly headers?: { readonly [name: string]: string }
  /** Text and buffers can be sent again. */
  readonly body?: string | Buffer | Readable
  /** How long the registry may take until it begins to answer. */
  readonly withinMs?: number
  /** Total time spent waiting between retries, if less than usual. */
  readonly waitMs?: number
}

/** An answer, whose body has to be read or dropped: its connection is not free before. */
export interface Reply {
  readonly status: number
  readonly headers: Headers
  readonly body: Dispatcher.ResponseData['body']
}

/** The connections to one registry. */
export interface Wire {
  /** @throws RegistryError when no member answers */
  readonly call: (call: Call) => Promise<Reply>
  readonly close: () => Promise<void>
}

export interface WireOptions {
  readonly clock: Clock
  /** So many connections. */
  readonly most: number
  readonly signal?: AbortSignal
  /** All waits between the tries of one call. */
  readonly waitMs?: number
}

const ANSWER_MS = 60_000
/** Nothing comes, and the connection stands. */
const SILENCE_MS = 120_000
const PATIENCE_MS = 60_000

/**
 * Connections that go to the members of a registry, whatever its name leads to. So it can be asked while the name leads elsewhere, and a member that
 * is down is passed over. What it sends us on to (an object store) is reached by its own name, and gets no login.
 */
export async function wireTo(
  { url, members, ca }: OpenImageRegistry,
  { clock, most, signal, waitMs = PATIENCE_MS }: WireOptions,
): Promise<Wire> {
  const { default: undici } = await import('undici')
  const own = new URL(url)
  const common = { headersTimeout: ANSWER_MS, bodyTimeout: SILENCE_MS }
  const connect = inTurn(members, own, undici.buildConnector(trusting(own, ca)))
  const agents = {
    own: new undici.Agent({ ...common, connections: most, connect }),
    others: new undici.EnvHttpProxyAgent({
      ...common,
      ...(ca !== undefined && { connect: { ca: [...rootCertificates, ca] } }),
    }),
  }
  const send = async ({ method, at, headers = {}, body, withinMs }: Call): Promise<Reply> => {
    const target = new URL(at, own)
    const answer = await undici.request(target, {
      method,
      headers,
      dispatcher: target.host === own.host ? agents.own : agents.others,
      ...(body !== undefined && { body }),
      ...(withinMs !== undefined && { headersTimeout: withinMs }),
      ...(signal !== undefined && { signal }),
    })
    return { status: answer.statusCode, headers: headersOf(answer.headers), body: answer.body }
  }
  return {
    async call(call) {
      let last: Reply | undefined
      try {
        // Whatever a registry is asked may be asked twice. Only a stream is gone when it was sent.
        const patience = isStream(call)
          ? { isRepeatable: false, waitMs: 0 }
          : { isRepeatable: true, waitMs: Math.min(waitMs, call.waitMs ?? waitMs) }
        return await retried(clock, patience, async () => {
          await last?.body.dump()
          last = await send(call)
          return last
        })
      } catch (error) {
        if (signal?.aborted === true) throw error
        throw unanswered(own, members, error, !isStream(call))
      }
    },
    async close() {
      await Promise.all([agents.own.destroy(), agents.others.destroy()])
    },
  }
}

/** Whether a call has a body that can be sent only once. */
export function isStream({ body }: Call): boolean {
  return body !== undefined && typeof body !== 'string' && !Buffer.isBuffer(body)
}

function trusting(own: URL, ca: string | undefined): buildConnector.BuildOptions {
  const name = own.hostname.replace(/^\[|\]$/g, '')
  return {
    timeout: 10_000,
    ...(ca !== undefined && { ca }),
    // Members are reached by their addresses, and show a certificate for the name that clients use.
    ...(isIP(name) === 0 && { servername: name }),
    checkServerIdentity: (_, certificate) => checkServerIdentity(name, certificate),
  }
}

/** The next member for each connection, and the one after it where that takes none. */
function inTurn(
  members: readonly string[],
  own: URL,
  connect: buildConnector.connector,
): buildConnector.connector {
  let turn = 0
  return (options, done) => {
    const first = turn++
    const attempt = (tried: number): void => {
      const member = members[(first + tried) % members.length]
      const { hostname, port } = member === undefined ? own : new URL(`${own.protocol}//${member}`)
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

function headersOf(given: Dispatcher.ResponseData['headers']): Headers {
  const headers = new Headers()
  for (const [name, value] of Object.entries(given))
    for (const one of Array.isArray(value) ? value : [value ?? '']) headers.append(name, one)
  return headers
}

/** @param isGeneral false: it may be only this one that breaks, as an upload that is too large for something on the way */
function unanswered(own: URL, members: readonly string[], error: unknown, isGeneral: boolean): RegistryError {
  const { message, code = '' } = error as NodeJS.ErrnoException
  const reason = message === '' ? code : message
  const isCertificate = /CERT|SELF_SIGNED|ALTNAME|UNABLE_TO/.test(code)
  return new RegistryError(
    `${own.host} does not answer (${members.join(', ')}): ${reason}`,
    isCertificate
      ? `its certificate has to be for ${own.hostname}, and signed by the 'ca' of its playbook`
      : 'this machine has to reach one of its members by these addresses: look at firewalls, and whether they run',
    { isGeneral, isDown: isDown(error) },
  )
}

/** Every member that was tried refused the connection, or cannot be reached. */
function isDown(error: unknown): boolean {
  const { code = '' } = error as NodeJS.ErrnoException
  return /^(ECONNREFUSED|EHOSTUNREACH|ENETUNREACH|ETIMEDOUT|UND_ERR_CONNECT_TIMEOUT)$/.test(code)
}
