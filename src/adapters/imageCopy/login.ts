import { objectOrEmpty, parseJson } from '../../os/text.ts'
import { type OpenImageRegistry, RegistryError } from '../../run/images.ts'
import type { Clock } from '../../run/runtime.ts'
import {
  type RegistryRequest,
  hasStreamBody,
  type RegistryConnection,
  type RegistryConnectionOptions,
} from './connection.ts'
import { askCredentialHelper } from './credentialHelper.ts'
import type { RegistryResponse } from './response.ts'

/** Pass this instead of a token scope to call the management API of DTR or Harbor. These APIs use basic authentication. */
export const VENDOR_API = 'own'
export const HARBOR_API = '/api/v2.0'
const HARBOR_SERVICE = 'harbor-registry'
export const HARBOR_LOGIN_HELP =
  "Harbor's API does not accept --token, and accepts an OIDC user's CLI secret only for a few requests: give --username and --password of a robot account or a local user"

/** The token scope for requests that are not about a specific repository. */
export const NO_SCOPE = ''
export const formatPullScope = (repository: string): string => `repository:${repository}:pull`
export const formatPushScope = (repository: string): string => `repository:${repository}:pull,push`

/** Minimum lifetime of a registry's bearer token. Also assumed if the token response has no `expires_in`. */
const MIN_TOKEN_SECONDS = 60

/** A Docker credential helper returns this user name if its secret is an OAuth refresh token. */
const REFRESH_TOKEN_USER = '<token>'

type Login = OpenImageRegistry['login']

interface Token {
  readonly text: string
  readonly untilMs: number
}

/** An authentication challenge from a registry's `WWW-Authenticate` header. */
export interface Challenge {
  readonly scheme: 'basic' | 'bearer'
  readonly realm: string
  /**
   * The token URL that the registry originally sent. Set only if we replaced its host with the registry's own host in `realm`.
   */
  readonly foreignRealm?: string
  readonly service: string
  /** Space-separated scopes such as 'repository:team/app:pull'. */
  readonly scope: string
}

const NAME_WITH_OPTIONAL_VALUE = /([\w-]+)(?:\s*=\s*(?:"((?:[^"\\]|\\.)*)"|([^\s,]*)))?/g

/** Parses a `WWW-Authenticate` header, which may offer several schemes. Prefers Bearer to Basic, and knows no other. */
export function parseAuthChallenge(header: string | null): Challenge | undefined {
  const schemes = new Map<string, Map<string, string>>()
  let parameters = new Map<string, string>()
  for (const [, name = '', quotedValue, bareValue] of (header ?? '').matchAll(NAME_WITH_OPTIONAL_VALUE)) {
    const value = bareValue ?? quotedValue
    const startsNewScheme = value === undefined
    if (startsNewScheme) {
      parameters = new Map()
      schemes.set(name.toLowerCase(), parameters)
    } else parameters.set(name.toLowerCase(), value)
  }
  const scheme = (['bearer', 'basic'] as const).find(name => schemes.has(name))
  if (scheme === undefined) return undefined
  const read = (name: string): string => schemes.get(scheme)?.get(name) ?? ''
  return { scheme, realm: read('realm'), service: read('service'), scope: read('scope') }
}

export interface AuthenticatedClient {
  /**
   * Sends an authenticated request. Throws `RegistryError` if the login is rejected.
   * @param scope the scopes that the request's token needs, separated by spaces, or `VENDOR_API`
   */
  readonly call: (scope: string, request: RegistryRequest) => Promise<RegistryResponse>
  /**
   * Where to get a bearer token, according to the registry's response to an anonymous request. Undefined if it uses no tokens.
   */
  readonly tokenService: Challenge | undefined
}

/**
 * Creates a registry client that logs in with basic authentication or bearer tokens, whichever the registry asks for.
 * Before a streamed upload, send an ordinary request to obtain the token: a stream cannot be sent again after a 401.
 */
export async function createTokenHandlingClient(
  connection: RegistryConnection,
  registry: OpenImageRegistry,
  { clock, otherUrl }: RegistryConnectionOptions,
): Promise<AuthenticatedClient> {
  const registryUrl = new URL(registry.url)
  const { helper } = registry
  let login = helper === undefined ? registry.login : await askCredentialHelper(helper, registryUrl.host)
  let renewal: Promise<Login> | undefined
  const tokens = new Map<string, Promise<Token>>()
  // Send the first request without credentials, because Gitea reveals the URL of its token service only to anonymous clients.
  const greeting = await connection.call({ method: 'GET', at: '/v2/' })
  await greeting.body.dump()
  let tokenService = findTokenService(greeting, registryUrl, otherUrl)

  const renewToken = (scope: string, service: Challenge, demanded = ''): Promise<Token> => {
    const account = { ...registry, ...(login && { login }) }
    const token = fetchToken(connection, account, { ...service, scope: `${demanded} ${scope}` }, clock)
    tokens.set(scope, token)
    token.catch(() => tokens.delete(scope))
    return token
  }
  const getAuthorization = async (scope: string): Promise<string | undefined> => {
    if (registry.token !== undefined) return `Bearer ${registry.token}`
    if (scope === VENDOR_API || tokenService === undefined) return formatBasicLogin(login)
    const token = await (tokens.get(scope) ?? renewToken(scope, tokenService))
    return `Bearer ${(token.untilMs > clock.now() ? token : await renewToken(scope, tokenService)).text}`
  }
  const send = async (scope: string, request: RegistryRequest): Promise<RegistryResponse> => {
    const authorization = await getAuthorization(scope)
    return connection.call(
      authorization === undefined ? request : { ...request, headers: { ...request.headers, authorization } },
    )
  }
  const sendWithToken = async (scope: string, request: RegistryRequest): Promise<RegistryResponse> => {
    const reply = await send(scope, request)
    if (reply.status !== 401) return reply
    const body = await reply.body.text()
    // Harbor responds to an expired token with a Basic challenge, which has no token URL. Then reuse the previous token URL.
    const demand = findTokenService(reply, registryUrl, otherUrl)
    tokenService = demand ?? tokenService
    if (tokenService === undefined || scope === VENDOR_API || registry.token !== undefined)
      throw createLoginRejectedError({ ...registry, ...(login && { login }) }, reply.status, body, request.at)
    await renewToken(scope, tokenService, demand?.scope)
    if (hasStreamBody(request)) throw createInterruptedUploadError(registryUrl)
    return send(scope, request)
  }
  return {
    tokenService,
    async call(scope, request) {
      const isToRegistry =
        request.at.startsWith('/v2/') || new URL(request.at, registryUrl).origin === registryUrl.origin
      if (!isToRegistry) return connection.call(request)
      if (helper === undefined) return sendWithToken(scope, request)
      // A login from a Docker credential helper expires within hours. If the registry rejects it, ask the helper for a new
      // login and retry. Status 403 counts as a rejection too, because Amazon ECR uses it for expired logins.
      const usedLogin = login
      const result = await sendWithToken(scope, request).catch((error: unknown) => {
        if (error instanceof RegistryError && [400, 401, 403].includes(error.status ?? 0)) return error
        throw error
      })
      if (!(result instanceof RegistryError) && result.status !== 403) return result
      if (login === usedLogin) {
        renewal ??= askCredentialHelper(helper, registryUrl.host).finally(() => (renewal = undefined))
        login = await renewal
      }
      if (!(result instanceof RegistryError)) await result.body.dump()
      if (hasStreamBody(request)) throw createInterruptedUploadError(registryUrl)
      tokens.delete(scope)
      return sendWithToken(scope, request)
    },
  }
}

/**
 * Reads the URL for requesting a token from a 401 response. We send our credentials to that URL, so it must not lead to the
 * other registry of the migration. In two cases, we therefore replace the URL's host with the registry's own host:
 * - The URL names the other registry.
 * - The registry is Harbor. Harbor 2.13 sends its configured external URL, which may still resolve to DTR, but it issues tokens
 *   under any of its host names.
 * @see https://github.com/goharbor/harbor/blob/v2.13.5/src/server/middleware/v2auth/auth.go
 */
function findTokenService(
  { status, headers }: RegistryResponse,
  registryUrl: URL,
  otherRegistryUrl?: string,
): Challenge | undefined {
  const challenge = status === 401 ? parseAuthChallenge(headers.get('www-authenticate')) : undefined
  if (challenge?.scheme !== 'bearer') return undefined
  if (!URL.canParse(challenge.realm)) return challenge
  const { host, pathname, search } = new URL(challenge.realm)
  const pointsAtOtherRegistry = otherRegistryUrl !== undefined && host === new URL(otherRegistryUrl).host
  const mayLeakLoginToOtherRegistry = pointsAtOtherRegistry || challenge.service === HARBOR_SERVICE
  if (host === registryUrl.host || !mayLeakLoginToOtherRegistry) return challenge
  const samePathAtOwnAddress = `${registryUrl.origin}${pathname}${search}`
  return { ...challenge, realm: samePathAtOwnAddress, foreignRealm: challenge.realm }
}

function formatBasicLogin(login: Login): string | undefined {
  if (login === undefined || login.username === REFRESH_TOKEN_USER) return undefined
  return `Basic ${Buffer.from(`${login.username}:${login.password}`).toString('base64')}`
}

function createInterruptedUploadError({ host }: URL): RegistryError {
  const message = `${host} asked for a new login in the middle of an upload`
  return new RegistryError(message, 'run the same command again', { status: 401 })
}

/** @see https://distribution.github.io/distribution/spec/auth/token/ and …/spec/auth/oauth/ */
async function fetchToken(
  connection: RegistryConnection,
  registry: OpenImageRegistry,
  challenge: Challenge,
  clock: Clock,
): Promise<Token> {
  const { url, login } = registry
  const { realm, foreignRealm } = challenge
  if (!URL.canParse(realm) || (url.startsWith('https:') && !realm.startsWith('https:')))
    throw new RegistryError(
      `${new URL(url).host} asks for the login to be sent to '${realm}', which is not an https URL`,
      "no credentials were sent; check the registry's token service settings",
      { isGeneral: true },
    )
  const reply = await connection.call(buildTokenRequest(challenge, login))
  const text = await reply.body.text()
  const token = reply.status === 200 ? parseTokenResponse(text, clock.now()) : undefined
  if (token !== undefined) return token
  if (foreignRealm === undefined || [401, 403].includes(reply.status))
    throw createLoginRejectedError(registry, reply.status, text)
  throw new RegistryError(
    `${new URL(url).host} names ${foreignRealm} as its token service, which may be another registry, so no credentials were sent there; ${realm} returned no token (status ${String(reply.status)})`,
    `set the registry's external URL to ${url}`,
    { isGeneral: true, status: reply.status },
  )
}

function buildTokenRequest({ realm, service, scope }: Challenge, login: Login): RegistryRequest {
  const scopes = [...new Set(scope.split(' ').filter(Boolean))]
  if (login?.username === REFRESH_TOKEN_USER) {
    const form = {
      grant_type: 'refresh_token',
      refresh_token: login.password,
      client_id: 'runbook',
      service,
      scope: scopes.join(' '),
    }
    const headers = { 'content-type': 'application/x-www-form-urlencoded' }
    return { method: 'POST', at: realm, headers, body: new URLSearchParams(form).toString() }
  }
  const tokenUrl = new URL(realm)
  if (service !== '') tokenUrl.searchParams.set('service', service)
  for (const scopeName of scopes) tokenUrl.searchParams.append('scope', scopeName)
  if (login) tokenUrl.searchParams.set('account', login.username)
  const authorization = formatBasicLogin(login)
  return { method: 'GET', at: tokenUrl.href, headers: authorization === undefined ? {} : { authorization } }
}

function parseTokenResponse(text: string, nowMs: number): Token | undefined {
  const response = objectOrEmpty(parseJson(text))
  const token = response['token'] ?? response['access_token']
  if (typeof token !== 'string' || token === '') return undefined
  const lifetime = response['expires_in']
  const seconds = Math.max(MIN_TOKEN_SECONDS, typeof lifetime === 'object' ? 0 : Number(lifetime ?? 0))
  // Treat the token as expired after 90% of its lifetime, so that it cannot expire in transit.
  return { text: token, untilMs: nowMs + seconds * 1000 * 0.9 }
}

function createLoginRejectedError(
  { url, members, login, token }: OpenImageRegistry,
  status: number,
  body: string,
  path = '',
): RegistryError {
  const isAnonymous = login === undefined && token === undefined
  const credential = login ? `the login of '${login.username}'` : 'the token'
  const subject = isAnonymous ? 'anonymous access' : credential
  const loginHelp =
    members.length > 0
      ? "add a user to the registry's playbook"
      : 'add --username NAME --password env:NAME, --token env:NAME or --credential-helper NAME'
  const accountHelp = path.startsWith(HARBOR_API)
    ? HARBOR_LOGIN_HELP
    : "check the password or token, and the account's permissions"
  return new RegistryError(
    `${new URL(url).host} rejected ${subject} with status ${String(status)} ${extractErrorMessage(body)}`.trimEnd(),
    isAnonymous ? loginHelp : accountHelp,
    { isGeneral: true, status },
  )
}

export function extractErrorMessage(body: string): string {
  try {
    const { errors } = JSON.parse(body) as {
      readonly errors?: readonly { readonly code?: string; readonly message?: string }[]
    }
    const [first] = errors ?? []
    if (first?.code !== undefined)
      return `${first.code}${first.message === undefined ? '' : `: ${first.message}`}`.slice(0, 300)
  } catch {
    // The body is not JSON, so fall back to its plain text.
  }
  return body
    .replaceAll(/<[^>]*>|\s+/g, ' ')
    .trim()
    .slice(0, 200)
}
