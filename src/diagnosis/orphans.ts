import type { Facts } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import { diagnoseHost, getHalt } from './hosts.ts'
import { namePeer } from './peers.ts'

/** True if the host is known to have no copy of a swarm's state, which only managers keep. */
export function holdsNoSwarmState(topology: Topology, facts: Facts, host: HostName): boolean {
  const state = diagnoseHost(facts, host)
  if (state.is === 'asleep') return state.role === 'worker'
  if (state.is !== 'waiting' && getHalt(facts, host) !== 'pending')
    return state.is === 'empty' || state.is === 'worker'
  // A manager that is still starting is pending too, but lists itself among the managers.
  const managers = listPeers(topology, facts, host)
  return !state.runsAsManager && managers.length > 0 && !managers.includes(host)
}

/** True if the host is still a node of a swarm whose managers have all lost their state. */
export function isOrphanedNode(topology: Topology, facts: Facts, host: HostName): boolean {
  const managers = listPeers(topology, facts, host)
  return managers.length > 0 && [host, ...managers].every(name => holdsNoSwarmState(topology, facts, name))
}

/** Returns the managers that a running node knows, by their names in the playbook. */
export function listPeers(topology: Topology, facts: Facts, host: HostName): readonly HostName[] {
  return diagnoseHost(facts, host).peers.map(peer => namePeer(topology, peer))
}
