import { type OpenImageRegistry, RegistryError } from '../../run/images.ts'
import type { Clock } from '../../run/world.ts'
import {
  type RegistryRequest,
  hasStreamBody,
  type RegistryResponse,
  type RegistryConnection,
} from './connection.ts'

/** Marks requests to DTR's own API, which always uses basic authentication instead of tokens. */
export const OWN_API = 'own'

/** Minimum token lifetime, also assumed for tokens without `expires_in`. */
const MIN_TOKEN_SECONDS = 60

interface Token {
  readonly text: string
  readonly untilMs: number
}

/** An authentication challenge from a registry's `WWW-Authenticate` header. */
export interface Challenge {
  readonly scheme: 'basic' | 'bearer'
  readonly realm: string
  readonly service: string
  /** Space-separated scopes such as 'repository:team/app:pull'. */
  readonly scope: string
}

/** Parses a `WWW-Authenticate` header. Returns undefined for schemes other than Basic and Bearer. */
export function parseAuthChallenge(header: string | null): Challenge | undefined {
  const [, scheme = '', rest = ''] = /^\s*(basic|bearer)\b(.*)$/i.exec(header ?? '') ?? []
  if (scheme === '') return undefined
  const parameters = new Map(
    [...rest.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)].map(([, name = '', value = '']) => [name, value]),
  )
  return {
    scheme: scheme.toLowerCase() === 'basic' ? 'basic' : 'bearer',
    realm: parameters.get('realm') ?? '',
    service: parameters.get('service') ?? '',
    scope: parameters.get('scope') ?? '',
  }
}

/** A registry client that authenticates its requests. */
export interface AuthenticatedClient {
  /**
   * Sends an authenticated request. Throws `RegistryError` if the login is rejected.
   * @param purpose cache key for the token, such as 'team/app pull'
   */
  readonly call: (purpose: string, call: RegistryRequest) => Promise<RegistryResponse>
}

/**
 * Creates a client that uses basic authentication or bearer tokens, as the registry demands. A streamed upload cannot
 * be retried, so an earlier request must have fetched its token.
 */
export function createAuthenticatedClient(
  wire: RegistryConnection,
  { url, login }: OpenImageRegistry,
  clock: Clock,
): AuthenticatedClient {
  const registryUrl = new URL(url)
  const basic = login && `Basic ${Buffer.from(`${login.username}:${login.password}`).toString('base64')}`
  const tokens = new Map<string, Token>()
  /** Set once the registry asks for bearer tokens. Basic authentication is no longer sent after that. */
  let isBearer = false

  const getAuthorization = (purpose: string): string | undefined => {
    if (purpose === OWN_API) return basic
    const token = tokens.get(purpose)
    if (token !== undefined && token.untilMs > clock.now()) return `Bearer ${token.text}`
    return isBearer ? undefined : basic
  }
  const send = (purpose: string, call: RegistryRequest): Promise<RegistryResponse> => {
    const key = isRegistryHost(call.at, registryUrl) ? getAuthorization(purpose) : undefined
    return wire.call({
      ...call,
      headers: { ...call.headers, ...(key !== undefined && { authorization: key }) },
    })
  }
  const fetchToken = async ({ realm, service, scope }: Challenge): Promise<Token> => {
    if (!URL.canParse(realm) || (registryUrl.protocol === 'https:' && !realm.startsWith('https:')))
      throw new RegistryError(
        `${registryUrl.host} sends logins to '${realm}', which is no https address`,
        'nothing was sent there; look at its settings',
        { isGeneral: true },
      )
    const at = new URL(realm)
    if (service !== '') at.searchParams.set('service', service)
    for (const scopeName of scope.split(' ').filter(Boolean)) at.searchParams.append('scope', scopeName)
    if (login) at.searchParams.set('account', login.username)
    const headers = basic === undefined ? {} : { authorization: basic }
    const reply = await wire.call({ method: 'GET', at: at.href, headers })
    const text = await reply.body.text()
    const token = reply.status === 200 ? parseTokenResponse(text, clock.now()) : undefined
    if (token === undefined) throw loginRejectedError(registryUrl, login?.username, reply.status, text)
    return token
  }
  return {
    async call(purpose, call) {
      const reply = await send(purpose, call)
      if (reply.status !== 401 || !isRegistryHost(call.at, registryUrl)) return reply
      const challenge = parseAuthChallenge(reply.headers.get('www-authenticate'))
      const body = await reply.body.text()
      if (challenge?.scheme !== 'bearer')
        throw loginRejectedError(registryUrl, login?.username, reply.status, body)
      isBearer = true
      tokens.set(purpose, await fetchToken(challenge))
      if (hasStreamBody(call))
        throw new RegistryError(
          `${registryUrl.host} wanted another login in the middle of an upload`,
          'the upload is begun again',
          { status: reply.status },
        )
      return send(purpose, call)
    },
  }
}

function isRegistryHost(target: string, registryUrl: URL): boolean {
  return new URL(target, registryUrl).host === registryUrl.host
}

function parseTokenResponse(text: string, nowMs: number): Token | undefined {
  try {
    const response = JSON.parse(text) as {
      readonly token?: string
      readonly access_token?: string
      readonly expires_in?: number
    }
    const token = response.token ?? response.access_token
    if (typeof token !== 'string' || token === '') return undefined
    const seconds = Math.max(MIN_TOKEN_SECONDS, response.expires_in ?? 0)
    // Treat the token as expired after 90% of its lifetime, so that it cannot expire in transit.
    return { text: token, untilMs: nowMs + seconds * 900 }
  } catch {
    return undefined
  }
}

function loginRejectedError(
  registryUrl: URL,
  username: string | undefined,
  status: number,
  body: string,
): RegistryError {
  return new RegistryError(
    `${registryUrl.host} does not let ${username === undefined ? 'us in without a login' : `'${username}' in`}: it answers ${String(status)} ${extractErrorMessage(body)}`.trimEnd(),
    username === undefined
      ? 'its playbook has to name a user'
      : 'see whether the password of the playbook is still the right one',
    { isGeneral: true, status },
  )
}

/** Extracts a short, single-line error message from a registry's response body. */
export function extractErrorMessage(body: string): string {
  try {
    const { errors } = JSON.parse(body) as {
      readonly errors?: readonly {
        readonly code?: string
        readonly message?: string
        readonly detail?: unknown
      }[]
    }
    const [first] = errors ?? []
    if (first?.code !== undefined)
      return `${first.code}${first.message === undefined ? '' : `: ${first.message}`}`.slice(0, 300)
  } catch {
    // The body is not a JSON error document, so fall back to its plain text.
  }
  return body
    .replaceAll(/<[^>]*>|\s+/g, ' ')
    .trim()
    .slice(0, 200)
}
