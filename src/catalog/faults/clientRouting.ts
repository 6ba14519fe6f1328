import type { Estate } from '../../twin/estate.ts'
import { listReachableBalancers } from '../loadBalancer/address/state.ts'
import { parseConfiguredServers, simulateServerStatus } from '../loadBalancer/model.ts'
import { hasBrokenHealthChecks, getSimulatedBalancer } from '../loadBalancer/state.ts'
import { getOsState } from '../os/bareHost.ts'

/** Simulated duration of a request that no server answers. */
export const CLIENT_TIMEOUT_MS = 3_000
export const REQUEST_MS = 200

/**
 * Returns the first healthy host to which a load balancer routes in this pool. Without load balancers, returns the
 * first healthy host.
 */
export function pickBackendHost(
  estate: Estate,
  pool: string,
  healthyHosts: readonly string[],
): string | undefined {
  const balancers = Object.keys(estate.hosts).filter(host => getSimulatedBalancer(estate, host) !== undefined)
  if (balancers.length === 0) return healthyHosts[0]
  for (const lb of listReachableBalancers(estate, balancers)) {
    const balancer = getSimulatedBalancer(estate, lb)
    if (
      !balancer ||
      estate.hosts[lb]?.up !== true ||
      getOsState(estate, lb).services[balancer.kind]?.active !== true
    )
      continue
    if (hasBrokenHealthChecks(estate, lb)) continue
    const isUp = (host: string): boolean =>
      balancer.kind !== 'haproxy' ||
      (parseConfiguredServers(balancer.config)[pool] ?? []).some(
        server => server.host === host && simulateServerStatus(estate, lb, pool, server) === 'UP',
      )
    const host = healthyHosts.find(isUp)
    if (host !== undefined) return host
  }
  return undefined
}
