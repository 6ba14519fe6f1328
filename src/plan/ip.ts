import ipaddr from 'ipaddr.js'
import { digest } from './canonical.ts'

/** Parses an IPv4 address in four decimal parts. The library's own parser would read `010` as octal. */
export function parseIpv4(text: string): ipaddr.IPv4 | undefined {
  const bytes = /^\d{1,3}(?:\.\d{1,3}){3}$/.test(text) ? text.split('.').map(Number) : undefined
  return bytes?.every(byte => byte < 256) ? new ipaddr.IPv4(bytes) : undefined
}

const isIpv6 = (text: string): boolean =>
  /^[0-9a-f:.]*:[0-9a-f:.]*$/i.test(text) && URL.canParse(`http://[${text}]`)

const parseIp = (text: string) => (isIpv6(text) ? ipaddr.IPv6.parse(normalizeIp(text)) : parseIpv4(text))

export const parseIpBytes = (ip: string): readonly number[] | undefined => parseIp(ip)?.toByteArray()

/** Tells an address from a host name. An IPv6 address is recognized by its characters alone, and may be invalid. */
export function isIpAddress(text: string): boolean {
  return parseIpv4(text) !== undefined || /^[0-9a-f:.%]*:[0-9a-f:.%]*$/i.test(text)
}

/** Returns a URL's host name without the brackets around an IPv6 address. */
export const stripIpv6Brackets = (hostname: string): string => hostname.replace(/^\[|\]$/g, '')

/** Returns an IPv6 address in its short canonical form. Other text is returned unchanged. */
export function normalizeIp(ip: string): string {
  return isIpv6(ip) ? new URL(`http://[${ip}]`).hostname.slice(1, -1) : ip
}

export function isSameIp(a: string, b: string): boolean {
  const bytes = parseIpBytes(a)
  return bytes !== undefined && bytes.join('.') === parseIpBytes(b)?.join('.')
}

export function isSameNetwork(a: string, b: string, prefixBits: number): boolean {
  const [first, second] = [parseIp(a), parseIp(b)]
  if (first === undefined || first.kind() !== second?.kind() || Number.isNaN(prefixBits)) return false
  return first.match(second, prefixBits)
}

/** Cloud metadata addresses that are outside the link-local ranges: AWS (IPv6), Google Cloud (IPv6) and Alibaba Cloud. */
const METADATA_ADDRESSES = ['fd00:ec2::254', 'fd20:ce::254', '100.100.100.200']

/**
 * True for a link-local or cloud metadata address. Also detects an IPv4 address that is embedded in an IPv6 address, either
 * IPv4-mapped or translated (RFC 6052).
 */
export function isLinkLocalOrMetadata(text: string): boolean {
  const [address = ''] = text.split('%')
  const ip = parseIp(address)
  if (ip === undefined) return false
  const wrapsIpv4 = ['ipv4Mapped', 'rfc6052'].includes(ip.range())
  if (wrapsIpv4) return isLinkLocalOrMetadata(ip.toByteArray().slice(-4).join('.'))
  return ip.range() === 'linkLocal' || METADATA_ADDRESSES.some(known => isSameIp(known, address))
}

/** An IPv4 range: its first address and its prefix length. */
export interface Cidr {
  readonly base: ipaddr.IPv4
  readonly bits: number
}

/** Parses 'a.b.c.d/n' and clears any host bits. Returns undefined if the text is invalid. */
export function parseCidr(text: string): Cidr | undefined {
  const [, address = '', prefixLength] = /^(.*)\/(\d{1,2})$/.exec(text) ?? []
  const [ip, bits] = [parseIpv4(address), Number(prefixLength)]
  if (ip === undefined || bits > 32) return undefined
  return { base: ipaddr.IPv4.networkAddressFromCIDR(formatCidr({ base: ip, bits })), bits }
}

export const formatCidr = ({ base, bits }: Cidr): string => `${base.toString()}/${bits}`

export const rangesOverlap = (a: Cidr, b: Cidr): boolean => a.base.match(b.base, Math.min(a.bits, b.bits))

export const rangeContains = ({ base, bits }: Cidr, ip: ipaddr.IPv4): boolean => ip.match(base, bits)

/** VRRP router ids range from 1 to 255 [RFC 9568, section 5.2.3]. */
const MAX_ROUTER_ID = 255

/** Derives keepalived's default VRRP router id from the virtual IP, so that renaming the playbook does not change it. */
export function deriveRouterId(ip: string): number {
  return 1 + (parseInt(digest({ ip: normalizeIp(ip) }).slice(0, 8), 16) % MAX_ROUTER_ID)
}
