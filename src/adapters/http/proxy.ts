import { BlockList, isIP, type LookupFunction } from 'node:net'
import type { Readable } from 'node:stream'
import type { Dispatcher } from 'undici'
import { stripIpv6Brackets } from '../../plan/ip.ts'

export type Fetch = (url: string, init: RequestInit) => Promise<Response>

/** Disables HTTP/2, which would send all parallel transfers over one connection, and therefore to a single registry replica. */
export const HTTP1_ONLY = { allowH2: false } as const

/**
 * Creates a `fetch` function that uses the HTTP proxy from the environment variables.
 * @param ca a CA certificate to trust instead of the public CAs
 */
export function createProxyFetch(env: NodeJS.ProcessEnv, ca?: string): Fetch {
  const getDispatcher = createDispatcherCacheByProxy(ca)
  return async (url, init) => {
    const proxy = findProxy(new URL(url), env)
    if (proxy === undefined && ca === undefined) return fetch(url, init)
    // Use the undici package, because Node's built-in fetch cannot set a proxy or a CA certificate for a single request.
    const { undici, dispatcher } = await getDispatcher(proxy)
    const options = { ...init, dispatcher } as unknown as Parameters<typeof undici.fetch>[1]
    const response: unknown = await undici.fetch(url, options)
    return response as Response
  }
}

interface PlainRequest {
  readonly method?: string
  readonly headers: Record<string, string>
  readonly signal: AbortSignal | null
  readonly body?: Uint8Array | Readable
}

/**
 * Creates a lightweight alternative to `fetch`. It needs a third of the CPU time per request, and does not copy the request
 * body. Unlike `fetch`, it does not follow redirects.
 */
export function createProxyRequest(env: NodeJS.ProcessEnv, ca?: string) {
  const getDispatcher = createDispatcherCacheByProxy(ca)
  return async (url: string, init: PlainRequest) => {
    const { undici, dispatcher } = await getDispatcher(findProxy(new URL(url), env))
    const { statusCode, headers, body } = await undici.request(url, { ...init, dispatcher })
    return {
      status: statusCode,
      headers: new Headers(headers as Record<string, string>),
      body: body as AsyncIterable<Uint8Array>,
    }
  }
}

/**
 * Creates a function that returns the connection pool for a proxy URL, or the pool for direct connections if the URL is
 * undefined. Each pool is created once and then reused.
 */
export function createDispatcherCacheByProxy(ca: string | undefined, lookup?: LookupFunction) {
  const agents = new Map<string | undefined, Dispatcher>()
  return async (proxy: string | undefined) => {
    const { default: undici } = await import('undici')
    const dispatcher = agents.getOrInsertComputed(proxy, () =>
      // By default, undici opens a CONNECT tunnel through the proxy for https URLs but not for http URLs. We keep that default,
      // because many proxies allow CONNECT only to port 443.
      proxy === undefined
        ? new undici.Agent({ connect: { ...HTTP1_ONLY, ca, ...(lookup && { lookup }) } })
        : new undici.ProxyAgent({ uri: proxy, requestTls: { ...HTTP1_ONLY, ...(ca && { ca }) } }),
    )
    return { undici, dispatcher }
  }
}

/** Picks the proxy for a URL from the environment, by curl's rules: https://curl.se/docs/manpage.html#ENVIRONMENT */
export function findProxy(url: URL, env: NodeJS.ProcessEnv): string | undefined {
  const readEnv = (name: string): string | undefined => env[name] || env[name.toUpperCase()]
  const proxy = readEnv(url.protocol === 'https:' ? 'https_proxy' : 'http_proxy')
  if (proxy === undefined || matchesNoProxy(url, readEnv('no_proxy') ?? '')) return undefined
  return proxy.includes('://') ? proxy : `http://${proxy}`
}

function matchesNoProxy({ protocol, hostname, port }: URL, list: string): boolean {
  const host = stripIpv6Brackets(hostname).toLowerCase()
  const effectivePort = port || (protocol === 'https:' ? '443' : '80')
  return list
    .toLowerCase()
    .split(/[,\s]+/)
    .filter(entry => entry !== '')
    .some(entry => {
      if (entry === '*') return true
      if (isIP(host) !== 0 && entry.includes('/')) return isInSubnet(host, entry)
      const [, name = entry, entryPort] =
        /^\[?([^[\]]*?)\]?(?::(\d+))?$/.exec(isIP(entry) === 6 ? `[${entry}]` : entry) ?? []
      const domain = name.replace(/^\*?\./, '')
      return (
        (entryPort === undefined || entryPort === effectivePort) &&
        (host === domain || host.endsWith(`.${domain}`))
      )
    })
}

function isInSubnet(host: string, network: string): boolean {
  const [address = '', bits = ''] = network.split('/')
  const ipVersion = isIP(address)
  if (ipVersion === 0 || isIP(host) !== ipVersion) return false
  const family = ipVersion === 4 ? 'ipv4' : 'ipv6'
  const maxBits = ipVersion === 4 ? 32 : 128
  if (!/^\d{1,3}$/.test(bits) || Number(bits) > maxBits) return false
  const networks = new BlockList()
  networks.addSubnet(address, Number(bits), family)
  return networks.check(host, family)
}
