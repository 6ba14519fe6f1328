import type { Estate } from '../../../twin/estate.ts'
import { getOsState } from '../../os/bareHost.ts'
import { hasBrokenHealthChecks, getSimulatedBalancer } from '../state.ts'

interface SimulatedKeepalived {
  /** The shared address in the loaded configuration. */
  ip: string
  priority: number
  /** Time at which this host acquired the address. */
  heldMs?: number
}

function getKeepalived(estate: Estate, host: string): SimulatedKeepalived | undefined {
  return estate.hosts[host]?.state['keepalived'] as unknown as SimulatedKeepalived | undefined
}

function canHoldAddress(estate: Estate, host: string, ip: string): boolean {
  const services = estate.hosts[host]?.up ? getOsState(estate, host).services : undefined
  const balancer = getSimulatedBalancer(estate, host)?.kind
  return (
    getKeepalived(estate, host)?.ip === ip &&
    services?.['keepalived']?.active === true &&
    balancer !== undefined &&
    services[balancer]?.active === true
  )
}

/** Returns the hosts that hold an address: the winner of the VRRP election, plus every host that is cut off from its peers. */
export function listAddressHolders(estate: Estate, ip: string): readonly string[] {
  const candidates = Object.keys(estate.hosts)
    .sort()
    .filter(host => canHoldAddress(estate, host, ip))
  const isPartitioned = (host: string): boolean => estate.hosts[host]?.state['cutOff'] === true
  // A balancer that reaches its servers wins. On a tie, the current holder keeps the address.
  const electionScore = (host: string): number => {
    const keepalived = getKeepalived(estate, host)
    return (
      (hasBrokenHealthChecks(estate, host) ? 0 : 2000) +
      (keepalived?.heldMs === undefined ? 0 : 1000) +
      (keepalived?.priority ?? 0)
    )
  }
  const [winner] = candidates
    .filter(host => !isPartitioned(host))
    .sort((a, b) => electionScore(b) - electionScore(a))
  return [...(winner === undefined ? [] : [winner]), ...candidates.filter(isPartitioned)]
}

/** Records which simulated hosts hold a shared IP address now, since the current holder wins ties in later VRRP elections. */
export function updateAddressHeldSince(estate: Estate): void {
  const instances = Object.keys(estate.hosts).flatMap(host => getKeepalived(estate, host) ?? [])
  const holderHosts = instances.flatMap(({ ip }) => listAddressHolders(estate, ip))
  const holders = new Set(holderHosts.map(host => getKeepalived(estate, host)))
  for (const keepalived of instances) {
    if (holders.has(keepalived)) keepalived.heldMs ??= estate.clockMs
    else Reflect.deleteProperty(keepalived, 'heldMs')
  }
}

export function setSimulatedKeepalived(
  estate: Estate,
  host: string,
  config: SimulatedKeepalived | undefined,
): void {
  const state = estate.hosts[host]?.state
  if (!state) return
  if (config === undefined) Reflect.deleteProperty(state, 'keepalived')
  else state['keepalived'] = { ...getKeepalived(estate, host), ...config }
  updateAddressHeldSince(estate)
}

/** Returns the balancers that clients reach: the holders of the shared address, or all balancers if there is none. */
export function listReachableBalancers(estate: Estate, balancers: readonly string[]): readonly string[] {
  const ips = new Set(balancers.flatMap(host => getKeepalived(estate, host)?.ip ?? []))
  return ips.size === 0 ? balancers : [...ips].flatMap(ip => listAddressHolders(estate, ip))
}
