import type { Estate } from '../../twin/estate.ts'
import { reached } from '../loadBalancer/address/state.ts'
import { serversOf, serverState } from '../loadBalancer/model.ts'
import { checksAreBroken, peekBalancer } from '../loadBalancer/state.ts'
import { osOf } from '../os/bareHost.ts'

/** Simulated duration of a request that no server answers. */
export const GIVES_UP_MS = 3_000
export const TAKES_MS = 200

/**
 * Returns the first healthy host to which a load balancer routes in this pool. Without load balancers, returns the
 * first healthy host.
 */
export function memberReached(
  estate: Estate,
  pool: string,
  healthyHosts: readonly string[],
): string | undefined {
  const balancers = Object.keys(estate.hosts).filter(host => peekBalancer(estate, host) !== undefined)
  if (balancers.length === 0) return healthyHosts[0]
  for (const lb of reached(estate, balancers)) {
    const balancer = peekBalancer(estate, lb)
    if (
      !balancer ||
      estate.hosts[lb]?.up !== true ||
      osOf(estate, lb).services[balancer.kind]?.active !== true
    )
      continue
    if (checksAreBroken(estate, lb)) continue
    const isUp = (host: string): boolean =>
      balancer.kind !== 'haproxy' ||
      (serversOf(balancer.config)[pool] ?? []).some(
        server => server.host === host && serverState(estate, lb, pool, server) === 'UP',
      )
    const host = healthyHosts.find(isUp)
    if (host !== undefined) return host
  }
  return undefined
}
