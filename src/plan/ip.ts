import { digest } from './canonical.ts'

export function parseIpBytes(ip: string): readonly number[] | undefined {
  if (/^\d{1,3}(?:\.\d{1,3}){3}$/.test(ip)) {
    const bytes = ip.split('.').map(Number)
    return bytes.every(byte => byte < 256) ? bytes : undefined
  }
  if (!/^[0-9A-Fa-f:.]*:[0-9A-Fa-f:.]*$/.test(ip) || !URL.canParse(`http://[${ip}]`)) return undefined
  const splitHexGroups = (text: string | undefined): readonly string[] =>
    text === undefined || text === '' ? [] : text.split(':')
  // The URL parser normalizes an IPv6 address to hex groups with at most one `::`.
  const [head, tail] = new URL(`http://[${ip}]`).hostname.slice(1, -1).split('::')
  const [headGroups, tailGroups] = [splitHexGroups(head), splitHexGroups(tail)]
  const omittedZeros = Array<string>(8 - headGroups.length - tailGroups.length).fill('0')
  return [...headGroups, ...omittedZeros, ...tailGroups].flatMap(group => {
    const number = parseInt(group, 16)
    return [number >> 8, number & 255]
  })
}

/** Returns an IPv6 address in its short canonical form. Other text is returned unchanged. */
export function normalizeIp(ip: string): string {
  return parseIpBytes(ip)?.length === 16 ? new URL(`http://[${ip}]`).hostname.slice(1, -1) : ip
}

export function isSameIp(a: string, b: string): boolean {
  const bytes = parseIpBytes(a)
  return bytes !== undefined && bytes.join('.') === parseIpBytes(b)?.join('.')
}

export function isSameNetwork(a: string, b: string, prefixBits: number): boolean {
  const [bytesA, bytesB] = [parseIpBytes(a), parseIpBytes(b)]
  if (bytesA === undefined || bytesA.length !== bytesB?.length) return false
  return bytesA.every((byte, i) => {
    const hostBits = 8 - Math.min(8, Math.max(0, prefixBits - i * 8))
    return byte >> hostBits === (bytesB[i] ?? 0) >> hostBits
  })
}

/** VRRP router ids range from 1 to 255 [RFC 9568, section 5.2.3]. */
const MAX_ROUTER_ID = 255

/** Derives keepalived's default VRRP router id from the virtual IP, so that renaming the playbook does not change it. */
export function deriveRouterId(ip: string): number {
  return 1 + (parseInt(digest({ ip: normalizeIp(ip) }).slice(0, 8), 16) % MAX_ROUTER_ID)
}
