import { digest } from './canonical.ts'

/** Returns the 4 or 16 bytes of an IP address, or undefined if the text is not one. */
export function parseIpBytes(ip: string): readonly number[] | undefined {
  if (/^\d{1,3}(?:\.\d{1,3}){3}$/.test(ip)) {
    const bytes = ip.split('.').map(Number)
    return bytes.every(byte => byte < 256) ? bytes : undefined
  }
  if (!/^[0-9A-Fa-f:.]*:[0-9A-Fa-f:.]*$/.test(ip) || !URL.canParse(`http://[${ip}]`)) return undefined
  // The URL parser normalizes the address to hex groups with at most one `::`.
  const groups = (text: string | undefined): readonly string[] =>
    text === undefined || text === '' ? [] : text.split(':')
  const [head, tail] = new URL(`http://[${ip}]`).hostname.slice(1, -1).split('::')
  const [before, after] = [groups(head), groups(tail)]
  const gap = Array<string>(8 - before.length - after.length).fill('0')
  return [...before, ...gap, ...after].flatMap(group => {
    const number = parseInt(group, 16)
    return [number >> 8, number & 255]
  })
}

/** Returns an IPv6 address in its short canonical form. Other text is returned unchanged. */
export function normalizeIp(ip: string): string {
  return parseIpBytes(ip)?.length === 16 ? new URL(`http://[${ip}]`).hostname.slice(1, -1) : ip
}

/** True if both texts are valid IP addresses and equal, regardless of notation. */
export function isSameIp(a: string, b: string): boolean {
  const bytes = parseIpBytes(a)
  return bytes !== undefined && bytes.join('.') === parseIpBytes(b)?.join('.')
}

/** True if two addresses have the same first `bits` bits. */
export function isSameNetwork(a: string, b: string, bits: number): boolean {
  const [bytesA, bytesB] = [parseIpBytes(a), parseIpBytes(b)]
  if (bytesA === undefined || bytesA.length !== bytesB?.length) return false
  return bytesA.every((byte, i) => {
    const hostBits = 8 - Math.min(8, Math.max(0, bits - i * 8))
    return byte >> hostBits === (bytesB[i] ?? 0) >> hostBits
  })
}

/** VRRP router ids range from 1 to 255 [RFC 9568, section 5.2.3]. */
const MAX_ROUTER_ID = 255

/** Derives the default VRRP router id from the address alone, so that renaming the playbook does not change it. */
export function deriveRouterId(ip: string): number {
  return 1 + (parseInt(digest({ ip: normalizeIp(ip) }).slice(0, 8), 16) % MAX_ROUTER_ID)
}
