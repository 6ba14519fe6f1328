import type { Facts } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import { readBalancerServerStates } from '../products/balancer/facts.ts'
import { listBalancersThatOnlyNeedStart } from '../products/balancer/managed.ts'
import { listPools } from '../products/balancer/pools.ts'
import { balancerStatus } from '../products/balancer/status.ts'
import { isUcpBalancerUnreachable } from '../products/balancer/ucpRoute.ts'
import { isRegistryRolloutUnfinished } from '../products/registry/rollout.ts'
import type { RecoveryContext } from './recoveryContext.ts'
import { withoutLostHosts } from './remainingTopology.ts'

/**
 * True if a server is missing from a load balancer, or is drained there.
 * Always false during an unfinished rolling restart of the registry, because that drains servers on purpose.
 */
function hasMissingOrDrainedBackends(topology: Topology, facts: Facts): boolean {
  const spec = topology.loadBalancer
  if (isRegistryRolloutUnfinished(topology, facts)) return false
  if (spec?.kind === 'external') return balancerStatus(topology, facts).some(row => row.state === 'degraded')
  const isConfiguredAndUndrained = (serverState: string | undefined): boolean =>
    serverState === 'up' || serverState === 'down'
  const balancers = readBalancerServerStates(spec, facts).filter(balancer => !!balancer)
  return listPools(topology).some(({ name, servers }) =>
    servers.some(({ host }) =>
      balancers.some(balancer => !isConfiguredAndUndrained(balancer.servers[name]?.[host])),
    ),
  )
}

/** Returns the stopped balancers that keep DTR's replicas from reaching UCP. */
export function findBalancersToStart(topology: Topology, facts: Facts): readonly HostName[] {
  return isUcpBalancerUnreachable(topology, facts) ? listBalancersThatOnlyNeedStart(topology, facts) : []
}

/**
 * State of the load balancers. 'broken': one is gone or lacks a server. A server that fails its health check is not the
 * balancer's fault.
 */
export type BalancerState = 'unused' | 'working' | 'broken' | 'unknown'

export function diagnoseBalancers({ topology, facts, lost }: RecoveryContext): BalancerState {
  if (!topology.loadBalancer) return 'unused'
  const remainingTopology = withoutLostHosts(topology, lost)
  const states = balancerStatus(remainingTopology, facts).map(({ state }) => state)
  if (states.includes('absent') || hasMissingOrDrainedBackends(remainingTopology, facts)) return 'broken'
  return states.length === 0 || states.includes('unknown') ? 'unknown' : 'working'
}
