import type { Facts } from '../plan/fact.ts'
import type { Topology } from '../playbook/topology.ts'
import { findDtrMembership } from './dtrMembers.ts'
import { findNodesToRemove } from './nodesToRemove.ts'

/** Lists the nodes' names and replicas' ids under `absent` that still work. Their removal is an edit, and no repair. */
export function listHealthyMembersToRemove(topology: Topology, facts: Facts): readonly string[] {
  const { absent: toRemove, dtr } = topology
  if (!toRemove) return []
  const replicas = findDtrMembership(topology, facts)?.members ?? []
  const unplanned = replicas.filter(({ id }) => !dtr?.replicas.some(replica => replica.id === id))
  const healthyReplicaIds = unplanned.filter(({ state }) => state === 'healthy').map(({ id }) => id)
  const liveNodeNames = findNodesToRemove(topology, facts).flatMap(({ alive, name }) => (alive ? name : []))
  return [...liveNodeNames, ...healthyReplicaIds.filter(id => toRemove.replicas.includes(id))]
}
