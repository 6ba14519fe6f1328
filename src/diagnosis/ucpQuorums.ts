import type { Facts } from '../plan/fact.ts'
import type { Quorum } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import { containersQuery } from '../products/docker/facts.ts'
import { findUnlistedVoters } from './nodesToRemove.ts'

/** Returns the quorums of UCP's etcd and auth store, including managers that the playbook does not name. */
export function getUcpQuorums(topology: Topology, facts: Facts): readonly Quorum[] {
  const unlistedVoters = findUnlistedVoters(topology, facts)
  const database = (name: string, container: string): Quorum => ({
    name,
    voters: [
      ...(topology.ucp?.managers ?? []).map(host => {
        const query = containersQuery(host, 'ucp-')
        return {
          name: host,
          member: { ...query, is: { [container]: {} } },
          up: { ...query, is: { [container]: { up: true } } },
        }
      }),
      ...unlistedVoters,
    ],
  })
  return [database('UCP etcd', 'ucp-kv'), database('UCP auth store', 'ucp-auth-store')]
}
