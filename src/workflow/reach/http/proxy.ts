import { BlockList, isIP } from 'node:net'
import type { Dispatcher } from 'undici'

export type Fetch = (url: string, init: RequestInit) => Promise<Response>

/** Creates a `fetch` that honours the proxy environment variables. */
export function createProxyFetch(env: NodeJS.ProcessEnv): Fetch {
  const agents = new Map<string, Dispatcher>()
  return async (url, init) => {
    const proxy = findProxy(new URL(url), env)
    if (proxy === undefined) return fetch(url, init)
    // Node's built-in fetch supports proxies only from Node 24 on, and only as an opt-in.
    const { default: undici } = await import('undici')
    let dispatcher = agents.get(proxy)
    if (dispatcher === undefined) {
      // Tunnel only https, because many proxies allow CONNECT only to port 443.
      dispatcher = new undici.ProxyAgent({ uri: proxy, proxyTunnel: false })
      agents.set(proxy, dispatcher)
    }
    const options = { ...init, dispatcher } as unknown as Parameters<typeof undici.fetch>[1]
    const response: unknown = await undici.fetch(url, options)
    return response as Response
  }
}

/**
 * Returns the proxy for a URL from `https_proxy`, `http_proxy` and `no_proxy`. Lower-case names take precedence. @see
 * https://curl.se/docs/manpage.html#ENVIRONMENT
 */
export function findProxy(url: URL, env: NodeJS.ProcessEnv): string | undefined {
  const valueOf = (name: string): string | undefined => env[name] || env[name.toUpperCase()]
  const proxy = valueOf(url.protocol === 'https:' ? 'https_proxy' : 'http_proxy')
  if (proxy === undefined || matchesNoProxy(url, valueOf('no_proxy') ?? '')) return undefined
  return proxy.includes('://') ? proxy : `http://${proxy}`
}

function matchesNoProxy({ protocol, hostname, port }: URL, list: string): boolean {
  const host = hostname.replace(/^\[|\]$/g, '').toLowerCase()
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
  const families = { 0: undefined, 4: 'ipv4', 6: 'ipv6' } as const
  const [family, hostFamily] = [families[isIP(address) as 0 | 4 | 6], families[isIP(host) as 0 | 4 | 6]]
  if (family === undefined || hostFamily !== family || !/^\d{1,3}$/.test(bits)) return false
  if (Number(bits) > (family === 'ipv4' ? 32 : 128)) return false
  const networks = new BlockList()
  networks.addSubnet(address, Number(bits), family)
  return networks.check(host, family)
}
