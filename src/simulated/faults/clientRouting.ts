import type { Simulation } from '../../simulator/simulation.ts'
import { listUpServers } from '../balancer/simulator.ts'
import { findRunningBalancer, hasBrokenHealthChecks, listBalancerHosts } from '../state/balancer.ts'
import { listBalancersReachableByClients } from '../state/sharedAddress.ts'

/** Simulated duration of a request that no server answers. */
export const CLIENT_TIMEOUT_MS = 3_000
export const REQUEST_MS = 200

/** Returns the healthy server that a simulated load balancer would send a request to, or the first one if there is no balancer. */
export function pickBalancerBackend(
  simulation: Simulation,
  pool: string,
  healthyHosts: readonly string[],
): string | undefined {
  const balancers = listBalancerHosts(simulation)
  if (balancers.length === 0) return healthyHosts[0]
  for (const balancer of listBalancersReachableByClients(simulation, balancers)) {
    if (!findRunningBalancer(simulation, balancer) || hasBrokenHealthChecks(simulation, balancer)) continue
    const upServers = listUpServers(simulation, balancer, pool) ?? healthyHosts
    const host = healthyHosts.find(candidate => upServers.includes(candidate))
    if (host !== undefined) return host
  }
  return undefined
}
