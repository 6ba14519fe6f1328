import type { Estate } from '../../twin/estate.ts'
import { listReachableBalancers } from '../loadBalancer/address/state.ts'
import { listUpServers } from '../loadBalancer/model.ts'
import { findRunningBalancer, hasBrokenHealthChecks, getSimulatedBalancer } from '../loadBalancer/state.ts'

/** Simulated duration of a request that no server answers. */
export const CLIENT_TIMEOUT_MS = 3_000
export const REQUEST_MS = 200

/** Returns the healthy server that a simulated load balancer would send a request to, or the first one if there is no balancer. */
export function pickBackendHost(
  estate: Estate,
  pool: string,
  healthyHosts: readonly string[],
): string | undefined {
  const balancers = Object.keys(estate.hosts).filter(host => getSimulatedBalancer(estate, host) !== undefined)
  if (balancers.length === 0) return healthyHosts[0]
  for (const balancer of listReachableBalancers(estate, balancers)) {
    if (!findRunningBalancer(estate, balancer) || hasBrokenHealthChecks(estate, balancer)) continue
    const upServers = listUpServers(estate, balancer, pool) ?? healthyHosts
    const host = healthyHosts.find(candidate => upServers.includes(candidate))
    if (host !== undefined) return host
  }
  return undefined
}
