import { getClusterSpec } from '../compile/clusterSpec.ts'
import type { Facts } from '../plan/fact.ts'
import type { Quorum, Check } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import { getSwarmNodeOutageState } from '../products/docker/engineState.ts'
import { findUnlistedVoters } from './nodesToRemove.ts'

/** Returns the Raft quorum of the swarm managers, including managers that the playbook does not name. */
export function getSwarmQuorums(topology: Topology, facts: Facts): readonly Quorum[] {
  const managers = getClusterSpec(topology)?.managers ?? []
  if (managers.length === 0) return []
  const voters = managers.map(host => {
    const buildSwarmStateCheck = (is: Check['is']): Check => ({ fact: 'docker.swarm', host, is })
    // A locked or failed swarm manager does not report its role, but it must still be counted as a member of the quorum.
    // So its "is a member" check is one that always passes.
    const alwaysPassingCheck = buildSwarmStateCheck({})
    return getSwarmNodeOutageState(facts, host) === undefined
      ? {
          name: host,
          member: buildSwarmStateCheck({ manager: true }),
          up: buildSwarmStateCheck({ state: 'active', quorum: true }),
        }
      : { name: host, member: alwaysPassingCheck, up: buildSwarmStateCheck({ state: 'active' }) }
  })
  return [{ name: 'swarm raft', voters: [...voters, ...findUnlistedVoters(topology, facts)] }]
}
