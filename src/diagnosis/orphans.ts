import { type Facts, lookUpAnswer } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import { diagnoseHost, getHaltReason, hasManagerState } from './hosts.ts'
import { namePeer } from './addresses.ts'
import { getClusterSpec } from '../compile/clusterSpec.ts'
import { managerPortQuery } from '../products/docker/managerPort.ts'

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

/** True if a pending node is a worker. A starting manager is pending too, but it appears in its own list of managers. */
function isWorkerByItsOwnManagerList(topology: Topology, facts: Facts, host: HostName): boolean {
  if (diagnoseHost(facts, host).runsAsManager) return false
  const knownManagers = listKnownManagers(topology, facts, host)
  return knownManagers.length > 0 && !knownManagers.includes(host)
}

/**
 * True if the host still considers itself a swarm node, but all of its managers are gone.
 * A manager is gone if it was wiped, or if it was replaced and no longer accepts connections.
 */
export function isOrphanedNode(topology: Topology, facts: Facts, host: HostName): boolean {
  const isGone = (peer: string): boolean => {
    const name = namePeer(topology, facts, peer)
    if (lacksManagerState(topology, facts, name)) return true
    return !hasManagerState(facts, name) && lookUpAnswer(managerPortQuery(host, peer), facts)?.open === false
  }
  const { peers } = diagnoseHost(facts, host)
  return peers.length > 0 && lacksManagerState(topology, facts, host) && peers.every(isGone)
}

/**
 * Lists the queries that test whether the nodes can still reach a manager that is not in the playbook.
 * We need to know this only when all of the playbook's managers are wiped.
 */
export function listOrphanQueries(topology: Topology, facts: Facts) {
  const { managers = [], workers = [] } = getClusterSpec(topology) ?? {}
  if (!managers.every(host => lacksManagerState(topology, facts, host))) return []
  return [...managers, ...workers].flatMap(host => {
    const others = diagnoseHost(facts, host).peers.filter(
      peer => !managers.includes(namePeer(topology, facts, peer)),
    )
    return others.map(peer => managerPortQuery(host, peer))
  })
}

/** Returns a running node's own list of managers, with the addresses translated to the playbook's host names. */
export function listKnownManagers(topology: Topology, facts: Facts, host: HostName): readonly HostName[] {
  return diagnoseHost(facts, host).peers.map(peer => namePeer(topology, facts, peer))
}
