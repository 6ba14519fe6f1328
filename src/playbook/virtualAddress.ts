import { normalizeIp, deriveRouterId } from '../plan/ip.ts'
import type { VirtualAddress } from './generated/schema.gen.ts'
import type { AddressSpec } from './topology.ts'

export function buildVirtualIpSpec(
  address: VirtualAddress,
  balancers: readonly string[],
  hosts: { readonly [name: string]: { readonly address: string } },
): AddressSpec {
  const settings = typeof address === 'string' ? { ip: address } : address
  const [ip = '', prefixLength] = settings.ip.split('/')
  return {
    ip: normalizeIp(ip),
    ...(prefixLength !== undefined && { bits: Number(prefixLength) }),
    ...(settings.interface !== undefined && { interface: settings.interface }),
    routerId: settings.routerId ?? deriveRouterId(ip),
    members: balancers.map(host => ({ host, address: hosts[host]?.address ?? host })),
  }
}
