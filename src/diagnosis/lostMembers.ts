import { getClusterSpec, listClusterManagers } from '../compile/clusterSpec.ts'
import type { ProductHealth } from '../compile/product.ts'
import type { HostName } from '../plan/step.ts'
import { isReplicaAbsent } from './absentMembers.ts'
import { type ObservedMember, findDtrMembership } from './dtrMembers.ts'
import { diagnoseDtrHealth } from './dtrVerdict.ts'
import { listStoppedManagersDroppedBySwarm } from './givenUpAtRest.ts'
import { diagnoseHost, wasGivenUp, getHaltReason } from './hosts.ts'
import { isOrphanedNode, listKnownManagers } from './orphans.ts'
import { isPeerAt } from './addresses.ts'
import { findRecord } from './record.ts'
import type { RecoveryContext } from './recoveryContext.ts'
import { findSurvivorOfUnfinishedRecovery } from './survivingManager.ts'
import { diagnoseSwarm } from './swarm.ts'
import { assessSwarm } from './swarmHealth.ts'
import { listSwarmNodes } from './swarmNodes.ts'

export function assessDtr({ topology, facts }: RecoveryContext) {
  const membership = findDtrMembership(topology, facts)
  return membership && { membership, diagnosis: diagnoseDtrHealth(membership) }
}

/** Lists the unhealthy DTR replicas that the playbook does not mention at all, not even under `absent`. */
export function listUnhealthyUnlistedReplicas(context: RecoveryContext): readonly ObservedMember[] {
  const { topology } = context
  const isWanted = ({ id }: ObservedMember) => topology.dtr?.replicas.some(replica => replica.id === id)
  const members = assessDtr(context)?.membership.members ?? []
  return members.filter(one => one.state !== 'healthy' && !isWanted(one) && !isReplicaAbsent(topology, one))
}

export function getSwarmHealth({ topology, facts }: RecoveryContext): ProductHealth['state'] {
  return getClusterSpec(topology) ? assessSwarm(topology, facts).state : 'absent'
}

/** Returns the DTR replica hosts that are declared lost, or that the swarm lists as down or not at all. */
export function listLostReplicaHosts({ topology, facts, lost }: RecoveryContext): readonly HostName[] {
  const { nodes, downNodes } = diagnoseSwarm(topology, facts)
  if (nodes.length === 0 || !topology.dtr) return []
  const hosts = topology.dtr.replicas.map(replica => replica.host)
  return hosts.filter(host => lost.includes(host) || downNodes.includes(host))
}

/**
 * Returns the playbook's managers or workers that the swarm has removed.
 * Skips hosts that are declared lost, and nodes that are locked, in error, pending or stuck in a join.
 */
function listNodesMissingFromSwarm({ topology, facts, lost }: RecoveryContext, role: 'managers' | 'workers') {
  const spec = getClusterSpec(topology)
  const listedHosts = spec ? listSwarmNodes(spec, facts).map(node => node.hostname) : []
  if (!spec || listedHosts.length === 0) return []
  const isRemoved = (host: HostName): boolean =>
    !listedHosts.includes(host) ||
    wasGivenUp(facts, host) ||
    listStoppedManagersDroppedBySwarm(topology, facts).includes(host)
  const isStuck = (host: HostName): boolean =>
    getHaltReason(facts, host) !== undefined || diagnoseHost(facts, host).is === 'joining'
  return spec[role].filter(host => !lost.includes(host) && isRemoved(host) && !isStuck(host))
}

export function listRemovedManagers(context: RecoveryContext): readonly HostName[] {
  return listNodesMissingFromSwarm(context, 'managers')
}

/**
 * True if the host is, or used to be, a node of this playbook's swarm. We tell from the managers that the host knows.
 * Any of these is enough:
 * - One of the managers is a manager in the playbook.
 * - One of the managers is a machine that the user has declared lost.
 * - All of the managers have lost their swarm state.
 */
export function isOrWasNodeOfPlaybookSwarm(context: Omit<RecoveryContext, 'lost'>, host: HostName): boolean {
  const { topology, facts } = context
  const followsWipedManagers = isOrphanedNode(topology, facts, host)
  const formerMachines = [...(topology.givenUp ?? []), ...(findRecord(context)?.former ?? [])]
  const { peers } = diagnoseHost(facts, host)
  if (formerMachines.some(machine => peers.some(peer => isPeerAt(machine, peer)))) return true
  const isPlaybookManager = (peer: HostName): boolean => listClusterManagers(topology).includes(peer)
  return followsWipedManagers || listKnownManagers(topology, facts, host).some(isPlaybookManager)
}

export function listRemovedWorkersStillConnected(context: RecoveryContext): readonly HostName[] {
  return listNodesMissingFromSwarm(context, 'workers').filter(host =>
    isOrWasNodeOfPlaybookSwarm(context, host),
  )
}

/** True if the managers have no leader, or an earlier quorum recovery was interrupted. */
export function needsNewManagerCluster(context: RecoveryContext): boolean {
  return getSwarmHealth(context) === 'lost' || findSurvivorOfUnfinishedRecovery(context) !== undefined
}
