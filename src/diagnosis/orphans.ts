import type { Facts } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import { diagnoseHost, getHaltReason } from './hosts.ts'
import { namePeer } from './peers.ts'

/** True if the host is known to have no copy of a swarm's state, which only managers keep. */
export function lacksManagerState(topology: Topology, facts: Facts, host: HostName): boolean {
  const state = diagnoseHost(facts, host)
  const isEngineStopped = state.is === 'asleep'
  if (isEngineStopped) return state.role === 'worker'
  const isReconnecting = state.is === 'waiting' || getHaltReason(facts, host) === 'pending'
  if (!isReconnecting) return state.is === 'empty' || state.is === 'worker'
  // A manager that is still starting is pending too, but lists itself among the managers.
  const knownManagers = listKnownManagers(topology, facts, host)
  const mayBeStartingManager =
    state.runsAsManager || knownManagers.length === 0 || knownManagers.includes(host)
  return !mayBeStartingManager
}

/** True if the host is still a node of a swarm whose managers have all lost their state. */
export function isOrphanedNode(topology: Topology, facts: Facts, host: HostName): boolean {
  const managers = listKnownManagers(topology, facts, host)
  return managers.length > 0 && [host, ...managers].every(name => lacksManagerState(topology, facts, name))
}

/** Returns the managers that a running node knows, by their names in the playbook. */
export function listKnownManagers(topology: Topology, facts: Facts, host: HostName): readonly HostName[] {
  return diagnoseHost(facts, host).peers.map(peer => namePeer(topology, peer))
}
