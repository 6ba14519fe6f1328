import { getClusterSpec } from '../../compile/clusterSpec.ts'
import type { ProductHealth } from '../../compile/product.ts'
import { readDtrMembership, type ObservedMember } from '../../diagnosis/dtrMembers.ts'
import { diagnoseRegistry } from '../../diagnosis/dtrVerdict.ts'
import type { RecipeName } from '../../diagnosis/recipeName.ts'
import type { RecoveryContext } from '../../diagnosis/recoveryContext.ts'
import { assessSwarm } from '../../diagnosis/swarmHealth.ts'
import { listSwarmNodes } from '../../diagnosis/swarmNodes.ts'
import { type Finding, createFinding } from '../../findings/finding.ts'
import { lookUpAnswer } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { ReplicaSpec, Topology } from '../../playbook/topology.ts'
import {
  engineQuery,
  getSwarmNodeOutageState,
  hasUnfinishedSwarmJoin,
  getSwarmField,
} from '../../products/docker/engineState.ts'
import { classifyNodeState } from '../../products/docker/nodeState.ts'
import { dtrReplicaQuery, asDtrTopology } from '../../products/dtr/queries.ts'
import type { ClusterSection } from './recipe.ts'

export function assessDtr({ topology, facts }: RecoveryContext) {
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology) return undefined
  const membership = readDtrMembership(dtrTopology, facts)
  return { membership, diagnosis: diagnoseRegistry(membership) }
}

/** Estimates the size of a DTR that cannot list its members. A host that is not in the swarm has no member. */
export function countPossibleDtrMembers(context: RecoveryContext): number {
  const { ucp, dtr } = context.topology
  const nodes = (ucp ? listSwarmNodes(ucp, context.facts) : []).map(({ hostname }) => hostname)
  const installed = assessDtr(context)?.membership.installed ?? []
  const hosts = new Set(
    [...(dtr?.replicas ?? []), ...installed.filter(({ containers }) => containers > 0)].map(
      ({ host }) => host,
    ),
  )
  return [...hosts].filter(host => nodes.length === 0 || nodes.includes(host)).length
}

/** Returns DTR's unhealthy members that the playbook neither lists nor marks for removal. */
export function findUnhealthyUnlistedReplicas(context: RecoveryContext): readonly ObservedMember[] {
  const { dtr, absent } = context.topology
  const knownIds = [...(dtr?.replicas.map(({ id }) => id) ?? []), ...(absent?.replicas ?? [])]
  const members = assessDtr(context)?.membership.members ?? []
  return members.filter(({ id, state }) => state !== 'healthy' && !knownIds.includes(id))
}

/** Refuses to add DTR replicas while an interrupted upgrade has left mixed versions. `runbook apply` must finish the upgrade first. */
export function reportDtrJoinDuringUnfinishedUpgrade(context: RecoveryContext): readonly Finding[] {
  const { membership } = assessDtr(context) ?? {}
  if (membership?.hasMixedVersions !== true || membership.database !== 'listed') return []
  const isIntactMember = (id: string): boolean =>
    membership.members.some(
      member => member.id === id && (member.state === 'healthy' || member.state === 'stopped'),
    )
  const joining = (context.topology.dtr?.replicas ?? []).filter(
    ({ id, host }) => !context.lost.includes(host) && !isIntactMember(id),
  )
  if (joining.length === 0) return []
  const message = `a DTR upgrade was interrupted, and ${formatHostList(joining.map(({ host }) => host))} would join DTR before that upgrade is finished`
  const help = `runbook apply FILE removes the lost replicas, finishes the upgrade and joins them again. If a replica is running but unhealthy, first list it in the playbook: 'absent: {replicas: ["${joining[0]?.id ?? ''}"]}'`
  return [createFinding('RB0894', ['dtr', 'replicas'], message, help)]
}

export function getSwarmHealth({ topology, facts }: RecoveryContext): ProductHealth['state'] {
  return getClusterSpec(topology) ? assessSwarm(topology, facts).state : 'absent'
}

/** Returns the cluster description without the managers and replicas that never joined, so that they do not count as lost. */
export function withoutUnjoinedMembers(context: RecoveryContext): Topology {
  const { topology, facts } = context
  const { ucp, swarm, dtr } = topology
  const spec = getClusterSpec(topology)
  const nodes = spec ? listSwarmNodes(spec, facts) : []
  const isNewManager = (host: HostName): boolean => {
    const node = nodes.find(node => node.hostname === host)
    return node === undefined
      ? nodes.length > 0 &&
          (getSwarmField(facts, host, 'state') === 'inactive' || hasUnfinishedSwarmJoin(facts, host))
      : node.role === 'worker' && classifyNodeState(node) === 'up'
  }
  const { membership } = assessDtr(context) ?? {}
  const isNewReplica = ({ id, host }: ReplicaSpec): boolean =>
    membership?.database === 'listed' &&
    !membership.members.some(member => member.id === id) &&
    !membership.installed.some(replica => replica.host === host) &&
    lookUpAnswer(dtrReplicaQuery({ host }), facts) !== undefined
  return {
    ...topology,
    ...(ucp && { ucp: { ...ucp, managers: ucp.managers.filter(host => !isNewManager(host)) } }),
    ...(swarm && { swarm: { ...swarm, managers: swarm.managers.filter(host => !isNewManager(host)) } }),
    ...(dtr && { dtr: { ...dtr, replicas: dtr.replicas.filter(replica => !isNewReplica(replica)) } }),
  }
}

/** Returns the managers that are declared lost, or that the swarm lists as down or not at all. Locked managers do not count. */
export function findLostManagers(context: RecoveryContext): readonly HostName[] {
  const spec = getClusterSpec(context.topology)
  const nodes = spec ? listSwarmNodes(spec, context.facts) : []
  if (!spec || nodes.length === 0) return []
  const liveManagers = nodes.filter(node => node.role === 'manager' && classifyNodeState(node) !== 'down')
  return spec.managers.filter(host => isHostLost(context, host, liveManagers))
}

/** Returns the DTR replica hosts that are declared lost, or that the swarm lists as down or not at all. */
export function findLostReplicaHosts(context: RecoveryContext): readonly HostName[] {
  const { ucp, dtr } = context.topology
  const nodes = ucp ? listSwarmNodes(ucp, context.facts) : []
  if (!dtr || nodes.length === 0) return []
  const liveNodes = nodes.filter(node => classifyNodeState(node) !== 'down')
  return dtr.replicas.map(({ host }) => host).filter(host => isHostLost(context, host, liveNodes))
}

function isHostLost(
  { facts, lost }: RecoveryContext,
  host: HostName,
  liveNodes: readonly { readonly hostname: string }[],
): boolean {
  const isTemporarilyOut = getSwarmNodeOutageState(facts, host) !== undefined
  return lost.includes(host) || (!isTemporarilyOut && !liveNodes.some(node => node.hostname === host))
}

/** True if Docker Engine is installed on the host but stopped; undefined if unknown. */
export function isEngineDown({ topology, facts }: RecoveryContext, host: HostName): boolean | undefined {
  const engine = lookUpAnswer(engineQuery(topology, host), facts)
  return engine === undefined ? undefined : engine?.running === false
}

/** Refuses a recovery procedure for UCP if the playbook has a plain swarm, and vice versa. */
export function refuseRecoveryForOtherClusterKind(
  { topology }: RecoveryContext,
  section: ClusterSection,
  recipe: RecipeName,
): readonly Finding[] {
  const isSectionMissing = (topology.swarm ? 'swarm' : 'ucp') !== section
  return isSectionMissing ? refuseRecovery(recipe, `the playbook has no '${section}'`, [section]) : []
}

export function refuseRecovery(
  recipe: RecipeName,
  reason: string,
  path: Finding['path'] = [],
): readonly Finding[] {
  const message = `${recipe} does not match the state of the hosts: ${reason}`
  const help = 'runbook recover FILE lists the recipes and marks the one that fits'
  return [createFinding('RB0862', path, message, help)]
}

export function formatHostList(hosts: readonly string[]): string {
  return hosts.length === 0 ? 'none' : hosts.join(', ')
}
