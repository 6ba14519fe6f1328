// Gives simulated hosts IP addresses. A playbook may identify a host by a DNS name, but Docker always reports the IP
// address of a network interface.
import { getOsState } from '../../os/bareHost.ts'
import { cacheByText } from '../../plan/cached.ts'
import { sha256Hex } from '../../plan/canonical.ts'
import { isIpAddress, parseIpBytes } from '../../plan/ip.ts'
import type { Simulation } from '../../simulator/simulation.ts'

/** A DNS name gets a made-up address in 100.64.0.0/16. */
const resolveName = cacheByText(address =>
  isIpAddress(address) ? address : `100.64.${Buffer.from(sha256Hex(address).slice(0, 4), 'hex').join('.')}`,
)

/** Derives a host's address in the private network from its main address. For example, 198.51.100.11 becomes 10.0.0.11. */
const derivePrivateIp = cacheByText(ip => {
  const [second = 0, third = 0, last = 0] = parseIpBytes(ip)?.slice(-3) ?? []
  return `10.${second ^ 51}.${third ^ 100}.${last}`
})

/** Returns the IP address of a machine's interface. All interfaces but eth0 are in the private network. */
export function getIpAddress(simulation: Simulation, host: string, device = 'eth0'): string {
  const { address, ip = resolveName(address), privateIp } = getOsState(simulation, host)
  return device === 'eth0' ? ip : (privateIp ?? derivePrivateIp(ip))
}

/** True if a DNS name or an IP address leads to this machine. */
export function hasAddress(simulation: Simulation, host: string, address: string): boolean {
  const { address: own, aliases } = getOsState(simulation, host)
  return (
    own === address ||
    aliases?.includes(address) === true ||
    ['eth0', 'eth1'].some(device => getIpAddress(simulation, host, device) === address)
  )
}

export function findHostByAddress(simulation: Simulation, address: string): string | undefined {
  return Object.keys(simulation.hosts).find(host => hasAddress(simulation, host, address))
}

export function leadToSameMachine(simulation: Simulation, one: string, other: string): boolean {
  const host = findHostByAddress(simulation, one)
  return one === other || (host !== undefined && hasAddress(simulation, host, other))
}
