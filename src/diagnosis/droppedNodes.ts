/** Finds nodes that must rejoin the swarm: the swarm has removed them, but they still consider themselves members. */
import { listClusterManagers } from '../compile/clusterSpec.ts'
import { type Facts, lookUpAnswer } from '../plan/fact.ts'
import type { FactRef, HostName } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import { getSwarmField } from '../products/docker/engineState.ts'
import { nodeMembershipQuery } from '../products/docker/membership.ts'
import { listTrackedVolumes } from '../products/volumes/declared.ts'
import { lacksManagerState, listKnownManagers } from './orphans.ts'
import { diagnoseSwarm } from './swarm.ts'
import { getUcpVersion } from './ucpNodes.ts'
import { findCopy } from './volumes.ts'

/** Lists the queries that ask each node outside this swarm for the ids of its managers. */
export function listDroppedNodeQueries(topology: Topology, facts: Facts = new Map()): readonly FactRef[] {
  return diagnoseSwarm(topology, facts).foreign.flatMap(host => {
    const nodeId = getSwarmField(facts, host, 'nodeId')
    return nodeId ? nodeMembershipQuery(host, nodeId) : []
  })
}

/** Lists the nodes that the swarm has removed, and whose local swarm state can safely be wiped so that they can join again. */
export function listDroppedNodesToClear(topology: Topology, facts: Facts): readonly HostName[] {
  const { foreign } = diagnoseSwarm(topology, facts)
  return foreign.filter(host => explainWhyNodeIsNotCleared(topology, facts, host) === undefined)
}

/**
 * A node that the swarm has removed must have its local swarm state wiped before it can join again.
 * Returns the reason why wiping this node is unsafe, or undefined if it is safe.
 */
export function explainWhyNodeIsNotCleared(
  topology: Topology,
  facts: Facts,
  host: HostName,
): string | undefined {
  const mayHaveBeenManager =
    listClusterManagers(topology).includes(host) || !lacksManagerState(topology, facts, host)
  if (mayHaveBeenManager) return "it may still have a swarm manager's data"
  if (!followsOnlyCurrentManagers(topology, facts, host))
    return "it knows managers that are not this swarm's current managers"
  const [formerManager] = diagnoseSwarm(topology, facts).givenUp
  if (formerManager) return `it may still be a worker of ${formerManager}, a manager that was declared lost`
  const volume = listTrackedVolumes(topology).find(one => findCopy(topology, facts, one, host) !== null)
  if (volume) return `it may have data of volume ${volume.name}`
  const ucpVersion = getUcpVersion(host, facts)
  const isCurrent = listClusterManagers(topology).some(
    manager => getUcpVersion(manager, facts) === ucpVersion,
  )
  return ucpVersion === undefined || isCurrent ? undefined : `it runs another version of UCP, ${ucpVersion}`
}

/**
 * True if a worker belongs to this swarm. A worker does not know its swarm's id, so we compare its list of managers.
 * Both addresses and node ids must match: an earlier swarm may share the addresses, and a restored copy may share the ids.
 */
function followsOnlyCurrentManagers(topology: Topology, facts: Facts, host: HostName): boolean {
  const managers = diagnoseSwarm(topology, facts).nodes.filter(({ role }) => role === 'manager')
  const nodeId = getSwarmField(facts, host, 'nodeId')
  const membership = nodeId ? lookUpAnswer(nodeMembershipQuery(host, nodeId), facts) : undefined
  if (!membership || membership.managerIds.length === 0) return false
  return (
    membership.managerIds.every(known => managers.some(({ id }) => id === known)) &&
    listKnownManagers(topology, facts, host).every(known =>
      managers.some(({ hostname }) => hostname === known),
    )
  )
}
