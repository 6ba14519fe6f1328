/** Reads the state of the Docker Engine on each host. */

import { type Facts, lookUpAnswer } from '../plan/fact.ts'
import type { Topology } from '../playbook/topology.ts'
import { describeFullDataRoot } from '../products/docker/dataRoot.ts'
import { engineQuery } from '../products/docker/engineState.ts'
import type { Group, GroupMember } from './nextMove.ts'
import { diagnoseSwarm } from './swarm.ts'

export const ENGINE_IS_STOPPED = 'Docker Engine is stopped'

export function readEngines(topology: Topology, facts: Facts): Group {
  const members = topology.docker.hosts.map((host): GroupMember => {
    const member = { host, isWanted: true, isListed: true }
    const engine = lookUpAnswer(engineQuery(topology, host), facts)
    if (engine === undefined) return { ...member, state: 'unknown' }
    if (engine === null) {
      const wasNode = diagnoseSwarm(topology, facts).nodes.some(({ hostname }) => hostname === host)
      const gone = topology.roles['dtr']?.includes(host) ? 'Docker and the DTR replica are' : 'Docker is'
      const reason = wasNode ? `looks reinstalled: ${gone} gone` : 'Docker Engine is not installed'
      return { ...member, state: 'empty', reason }
    }
    return {
      ...member,
      state: engine.running ? 'up' : 'stopped',
      version: engine.version,
      reason: describeFullDataRoot(host, facts) ?? (engine.running ? undefined : ENGINE_IS_STOPPED),
      remark: engine.asWanted ? undefined : `wanted ${topology.docker.version}`,
    }
  })
  return { members, quorum: 'none' }
}
