import { parseIpv4 } from '../cidr.ts'

export function isIpAddress(text: string): boolean {
  return parseIpv4(text) !== undefined || /^[0-9a-f:.%]*:[0-9a-f:.%]*$/i.test(text)
}

/** Converts an IPv6 address to its canonical form. Other input is returned unchanged. */
export function normalizeIpAddress(address: string): string {
  const url = `http://[${address}]`
  return address.includes(':') && URL.canParse(url) ? new URL(url).hostname.slice(1, -1) : address
}
