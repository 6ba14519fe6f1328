/** An IPv4 range: its first address and its prefix length. */
export interface Cidr {
  readonly base: number
  readonly bits: number
}

/** Parses an IPv4 address into a 32-bit number. Returns undefined if the text is invalid. */
export function parseIpv4(text: string): number | undefined {
  const octets = /^\d{1,3}(?:\.\d{1,3}){3}$/.test(text) ? text.split('.').map(Number) : []
  if (octets.length !== 4 || octets.some(octet => octet > 255)) return undefined
  return octets.reduce((sum, octet) => sum * 256 + octet, 0)
}

/** Parses 'a.b.c.d/n' and clears any host bits. Returns undefined if the text is invalid. */
export function parseCidr(text: string): Cidr | undefined {
  const [address, prefixLength, ...rest] = text.split('/')
  const ip = parseIpv4(address ?? '')
  const bits = Number(prefixLength)
  if (ip === undefined || !/^\d{1,2}$/.test(prefixLength ?? '') || bits > 32 || rest.length > 0)
    return undefined
  const addressCount = 2 ** (32 - bits)
  return { base: Math.floor(ip / addressCount) * addressCount, bits }
}

export function formatCidr({ base, bits }: Cidr): string {
  return `${[24, 16, 8, 0].map(shift => Math.floor(base / 2 ** shift) % 256).join('.')}/${bits}`
}

export function rangesOverlap(a: Cidr, b: Cidr): boolean {
  const size = 2 ** (32 - Math.min(a.bits, b.bits))
  return Math.floor(a.base / size) === Math.floor(b.base / size)
}

export function rangeContains(range: Cidr, ip: number): boolean {
  return rangesOverlap(range, { base: ip, bits: 32 })
}
