import type { ClusterSpec } from '../compile/clusterSpec.ts'
import { lookUpAnswer, factQuery, type Facts } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import { getSwarmField } from '../products/docker/engineState.ts'
import type { Node } from '../products/docker/nodeState.ts'
import { swarmNodesQuery, swarmMembersFact } from '../products/docker/swarmFacts.ts'
import { reportsNoSwarm } from './hosts.ts'
import { pickPrimaryManager } from './primaryManager.ts'

/** True if the node is known to run Linux. Playbooks cannot manage other nodes. */
export function isLinuxNode(spec: ClusterSpec, facts: Facts, id: string): boolean {
  const list = lookUpAnswer(factQuery(swarmMembersFact, pickPrimaryManager(spec, facts)), facts)
  return list?.find(node => node.id === id)?.os.toLowerCase() === 'linux'
}

/** True if the host reports another swarm node id, or no swarm at all, as after it was reinstalled. */
export function isNodeIdStaleForHost(facts: Facts, host: HostName, id: string): boolean {
  const reportedId = getSwarmField(facts, host, 'nodeId')
  return typeof reportedId === 'string' ? reportedId !== id : reportsNoSwarm(facts, host)
}

/** Returns the swarm's node list, or an empty list if the manager could not be queried. */
export function listSwarmNodes(spec: ClusterSpec, facts: Facts): readonly Node[] {
  return lookUpAnswer(swarmNodesQuery(pickPrimaryManager(spec, facts)), facts) ?? []
}

/** True if the swarm does not list the host. An empty `nodes` means that the list is unknown, so the result is then false. */
export function isMissingFromNodeList(nodes: readonly Node[], host: HostName): boolean {
  return nodes.length > 0 && !nodes.some(({ hostname }) => hostname === host)
}
