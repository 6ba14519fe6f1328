import type { Facts } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import { diagnoseHost, getHaltReason } from './hosts.ts'
import { namePeer } from './peers.ts'

/** True if the host is known to have no copy of a swarm's state, which only managers keep. */
export function lacksManagerState(topology: Topology, facts: Facts, host: HostName): boolean {
  const state = diagnoseHost(facts, host)
  const isReconnecting = state.is === 'waiting' || getHaltReason(facts, host) === 'pending'
  if (isReconnecting) return isWorkerByItsOwnManagerList(topology, facts, host)
  const isInNoSwarm = state.is === 'empty'
  const isRunningWorker = state.is === 'worker'
  const isStoppedWorker = state.is === 'asleep' && state.role === 'worker'
  return isInNoSwarm || isRunningWorker || isStoppedWorker
}

/** A manager that is still starting is pending too, but lists itself among the managers. */
function isWorkerByItsOwnManagerList(topology: Topology, facts: Facts, host: HostName): boolean {
  if (diagnoseHost(facts, host).runsAsManager) return false
  const knownManagers = listKnownManagers(topology, facts, host)
  return knownManagers.length > 0 && !knownManagers.includes(host)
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
