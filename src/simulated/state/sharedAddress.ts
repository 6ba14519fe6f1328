import { getOsState } from '../../os/bareHost.ts'
import type { Simulation } from '../../simulator/simulation.ts'
import { hasBrokenHealthChecks, getSimulatedBalancer } from './balancer.ts'

interface SimulatedKeepalived {
  /** The shared IP address in the configuration that keepalived has loaded. */
  ip: string
  priority: number
  /** Simulated time at which this host acquired the shared IP address. */
  heldMs?: number
}

function getKeepalived(simulation: Simulation, host: string): SimulatedKeepalived | undefined {
  return simulation.hosts[host]?.state['keepalived'] as unknown as SimulatedKeepalived | undefined
}

function canHoldSharedIp(simulation: Simulation, host: string, ip: string): boolean {
  const services = simulation.hosts[host]?.up ? getOsState(simulation, host).services : undefined
  const balancer = getSimulatedBalancer(simulation, host)?.kind
  return (
    getKeepalived(simulation, host)?.ip === ip &&
    services?.['keepalived']?.active === true &&
    balancer !== undefined &&
    services[balancer]?.active === true
  )
}

/**
 * Returns the simulated hosts that hold a floating IP address.
 * There can be several, because a host that is cut off from the network wins its own keepalived election.
 */
export function listAddressHolders(simulation: Simulation, ip: string): readonly string[] {
  const candidates = Object.keys(simulation.hosts)
    .sort()
    .filter(host => canHoldSharedIp(simulation, host, ip))
  const isPartitioned = (host: string): boolean => simulation.hosts[host]?.state['cutOff'] === true
  // The VRRP election prefers a load balancer that reaches its servers, and then the current holder of the shared IP address.
  const electionScore = (host: string): number => {
    const keepalived = getKeepalived(simulation, host)
    return (
      (hasBrokenHealthChecks(simulation, host) ? 0 : 2000) +
      (keepalived?.heldMs === undefined ? 0 : 1000) +
      (keepalived?.priority ?? 0)
    )
  }
  const [winner] = candidates
    .filter(host => !isPartitioned(host))
    .sort((a, b) => electionScore(b) - electionScore(a))
  return [...(winner === undefined ? [] : [winner]), ...candidates.filter(isPartitioned)]
}

/**
 * Records which simulated hosts currently hold a floating IP address, because keepalived's next election
 * favours the current holder.
 */
export function updateSharedIpHeldSinceTimes(simulation: Simulation): void {
  const instances = Object.keys(simulation.hosts).flatMap(host => getKeepalived(simulation, host) ?? [])
  const holderHosts = instances.flatMap(({ ip }) => listAddressHolders(simulation, ip))
  const holders = new Set(holderHosts.map(host => getKeepalived(simulation, host)))
  for (const keepalived of instances) {
    if (holders.has(keepalived)) keepalived.heldMs ??= simulation.clockMs
    else Reflect.deleteProperty(keepalived, 'heldMs')
  }
}

export function setSimulatedKeepalived(
  simulation: Simulation,
  host: string,
  config: SimulatedKeepalived | undefined,
): void {
  const state = simulation.hosts[host]?.state
  if (!state) return
  if (config === undefined) Reflect.deleteProperty(state, 'keepalived')
  else state['keepalived'] = { ...getKeepalived(simulation, host), ...config }
  updateSharedIpHeldSinceTimes(simulation)
}

/**
 * Returns the load balancers that get client traffic. With a floating IP address, these are the balancers that hold the address.
 * Without a floating address, all balancers get traffic.
 */
export function listBalancersReachableByClients(
  simulation: Simulation,
  balancers: readonly string[],
): readonly string[] {
  const ips = new Set(balancers.flatMap(host => getKeepalived(simulation, host)?.ip ?? []))
  return ips.size === 0 ? balancers : [...ips].flatMap(ip => listAddressHolders(simulation, ip))
}
