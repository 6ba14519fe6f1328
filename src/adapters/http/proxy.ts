import { BlockList, isIP, type LookupFunction } from 'node:net'
import type { Readable } from 'node:stream'
import type { Dispatcher } from 'undici'
import { stripIpv6Brackets } from '../../plan/ip.ts'

export type Fetch = (url: string, init: RequestInit) => Promise<Response>

/** HTTP/2 would put all parallel transfers on one connection. To a registry, they would then all go to one member. */
export const HTTP1_ONLY = { allowH2: false } as const

/** @param ca the authority of the servers' certificates, instead of the public ones */
export function createProxyFetch(env: NodeJS.ProcessEnv, ca?: string): Fetch {
  const getDispatcher = createDispatcherCacheByProxy(ca)
  return async (url, init) => {
    const proxy = findProxy(new URL(url), env)
    if (proxy === undefined && ca === undefined) return fetch(url, init)
    // Use the undici package, because Node's built-in fetch takes a proxy and an authority only for the whole process.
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

/** Creates a function that sends a request for a third of the processor time of `fetch`, and copies no body. It follows no redirect. */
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

/** Creates a function that returns the connections through a proxy, or the direct ones. */
export function createDispatcherCacheByProxy(ca: string | undefined, lookup?: LookupFunction) {
  const agents = new Map<string | undefined, Dispatcher>()
  return async (proxy: string | undefined) => {
    const { default: undici } = await import('undici')
    const dispatcher = agents.getOrInsertComputed(proxy, () =>
      // By default, undici tunnels only https. That suits the many proxies that allow CONNECT only to port 443.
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
