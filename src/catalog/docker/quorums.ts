import type { Facts } from '../../plan/fact.ts'
import type { Quorum } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { getClusterSpec } from '../swarm/clusterSpec.ts'
import { findUnlistedVoters } from '../ucp/leavers.ts'
import { getSwarmOutage } from './preflight.ts'

/** Returns the Raft quorum of the swarm managers, including managers that the playbook does not name. */
export function getSwarmQuorums(topology: Topology, facts: Facts): readonly Quorum[] {
  const managers = getClusterSpec(topology)?.managers ?? []
  if (managers.length === 0) return []
  return [
    {
      name: 'swarm raft',
      voters: [
        ...managers.map(host => {
          const ask = { fact: 'docker.swarm', host }
          // A locked or failed manager does not report its role but still counts as a voter.
          return getSwarmOutage(facts, host) === undefined
            ? {
                name: host,
                member: { ...ask, is: { manager: true } },
                up: { ...ask, is: { state: 'active', quorum: true } },
              }
            : { name: host, member: { ...ask, is: {} }, up: { ...ask, is: { state: 'active' } } }
        }),
        ...findUnlistedVoters(topology, facts),
      ],
    },
  ]
}
