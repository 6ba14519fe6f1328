import type { Estate } from '../../../twin/estate.ts'
import { osOf } from '../../os/bareHost.ts'
import { checksAreBroken, peekBalancer } from '../state.ts'

/** What the twin keeps of keepalived, at `estate.hosts[h].state.keepalived`. Package and unit are the operating system's. */
interface TwinKeepalived {
  /** The address and priority of the configuration that it has read. */
  ip: string
  priority: number
  /** Since when it has the address. */
  heldMs?: number
}

function keepalivedOn(estate: Estate, host: string): TwinKeepalived | undefined {
  return estate.hosts[host]?.state['keepalived'] as unknown as TwinKeepalived | undefined
}

/** It runs, and so does the balancer that its check asks. */
function isAble(estate: Estate, host: string, ip: string): boolean {
  const services = estate.hosts[host]?.up ? osOf(estate, host).services : undefined
  const balancer = peekBalancer(estate, host)?.kind
  return (
    keepalivedOn(estate, host)?.ip === ip &&
    services?.['keepalived']?.active === true &&
    balancer !== undefined &&
    services[balancer]?.active === true
  )
}

/** Who has an address: one of those who hear each other, and each that is cut off from the others by itself. */
export function holdersOf(estate: Estate, ip: string): readonly string[] {
  const able = Object.keys(estate.hosts)
    .sort()
    .filter(host => isAble(estate, host, ip))
  const isCutOff = (host: string): boolean => estate.hosts[host]?.state['cutOff'] === true
  // A balancer that reaches members goes first. Among equals the holder keeps the address.
  const rank = (host: string): number => {
    const own = keepalivedOn(estate, host)
    return (
      (checksAreBroken(estate, host) ? 0 : 2000) +
      (own?.heldMs === undefined ? 0 : 1000) +
      (own?.priority ?? 0)
    )
  }
  const [first] = able.filter(host => !isCutOff(host)).sort((a, b) => rank(b) - rank(a))
  return [...(first === undefined ? [] : [first]), ...able.filter(isCutOff)]
}

/** After a change: who has an address now keeps it. */
export function settle(estate: Estate): void {
  const hosts = Object.keys(estate.hosts).flatMap(host => keepalivedOn(estate, host) ?? [])
  const holders = new Set(
    [...new Set(hosts.map(({ ip }) => ip))]
      .flatMap(ip => holdersOf(estate, ip))
      .map(host => keepalivedOn(estate, host)),
  )
  for (const own of hosts) {
    if (holders.has(own)) own.heldMs ??= estate.clockMs
    else Reflect.deleteProperty(own, 'heldMs')
  }
}

export function keepKeepalived(estate: Estate, host: string, read: TwinKeepalived | undefined): void {
  const state = estate.hosts[host]?.state
  if (!state) return
  if (read === undefined) Reflect.deleteProperty(state, 'keepalived')
  else state['keepalived'] = { ...keepalivedOn(estate, host), ...read }
  settle(estate)
}

/** Balancers that clients reach: all, or where they share an address who has it. */
export function reached(estate: Estate, balancers: readonly string[]): readonly string[] {
  const ips = new Set(balancers.flatMap(host => keepalivedOn(estate, host)?.ip ?? []))
  return ips.size === 0 ? balancers : [...ips].flatMap(ip => holdersOf(estate, ip))
}
