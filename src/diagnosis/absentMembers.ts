import type { Facts } from '../plan/fact.ts'
import type { Topology } from '../playbook/topology.ts'
import { findDtrMembership, type ObservedMember } from './dtrMembers.ts'
import { findNodesToRemove } from './nodesToRemove.ts'

/** True if the playbook's `absent` section asks for this DTR replica to be removed, either by its id or by its host. */
export function isReplicaAbsent(
  { absent, dtr }: Topology,
  { id, host }: Pick<ObservedMember, 'id' | 'host'>,
): boolean {
  if (!absent) return false
  const isWanted = dtr?.replicas.some(replica => replica.id === id)
  return absent.replicas.includes(id) || (!isWanted && host !== undefined && absent.nodes.includes(host))
}

/** Lists the healthy nodes and replicas that the playbook marks for removal. Removing a healthy member is not a repair. */
export function listHealthyMembersToRemove(topology: Topology, facts: Facts): readonly string[] {
  const { absent, dtr } = topology
  if (!absent) return []
  const replicas = findDtrMembership(topology, facts)?.members ?? []
  const unplanned = replicas.filter(({ id }) => !dtr?.replicas.some(replica => replica.id === id))
  const healthyReplicas = unplanned.filter(one => one.state === 'healthy' && isReplicaAbsent(topology, one))
  const liveNodeNames = findNodesToRemove(topology, facts).flatMap(({ alive, name }) => (alive ? name : []))
  return [...liveNodeNames, ...healthyReplicas.map(({ id }) => id)]
}
