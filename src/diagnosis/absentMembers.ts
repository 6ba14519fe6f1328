import type { Facts } from '../plan/fact.ts'
import type { Topology } from '../playbook/topology.ts'
import { findDtrMembership } from './dtrMembers.ts'
import { findNodesToRemove } from './nodesToRemove.ts'

/** Lists the nodes' names and replicas' ids under `absent` that still work. Their removal is an edit, and no repair. */
export function listHealthyAbsentMembers(topology: Topology, facts: Facts): readonly string[] {
  const { absent, dtr } = topology
  if (!absent) return []
  const members = findDtrMembership(topology, facts)?.members ?? []
  const unplanned = members.filter(({ id }) => !dtr?.replicas.some(replica => replica.id === id))
  return [
    ...findNodesToRemove(topology, facts).flatMap(({ alive, name }) => (alive ? name : [])),
    ...unplanned.flatMap(({ id, state }) => (state === 'healthy' && absent.replicas.includes(id) ? id : [])),
  ]
}
