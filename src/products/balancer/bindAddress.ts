import { isSameIp, normalizeIp } from '../../plan/ip.ts'

/** True if the load balancer's bind address is a wildcard: an asterisk or `0.0.0.0` (IPv4), or `::` (IPv4 and IPv6). */
export function isWildcardBind(bind: string): boolean {
  return ['*', '0.0.0.0', '::'].includes(normalizeIp(bind))
}

/** True if a balancer that listens on `bind` accepts connections to `address`. */
export function bindIncludes(bind: string, address: string): boolean {
  if (!isWildcardBind(bind)) return bind === address || isSameIp(bind, address)
  return bind.includes(':') || !address.includes(':')
}

export function bindsOverlap(first: string, second: string): boolean {
  return bindIncludes(first, second) || bindIncludes(second, first)
}
