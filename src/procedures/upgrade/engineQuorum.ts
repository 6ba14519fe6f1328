import { getClusterSpec } from '../../compile/clusterSpec.ts'
import { readDtrMembership } from '../../diagnosis/dtrMembers.ts'
import { findManagersWithQuorum, getHaltReason } from '../../diagnosis/hosts.ts'
import { isOrphanedNode } from '../../diagnosis/orphans.ts'
import { findOutdatedEngineHosts } from '../../diagnosis/outdatedEngines.ts'
import { listSwarmNodes } from '../../diagnosis/swarmNodes.ts'
import { type Finding, createFinding } from '../../findings/finding.ts'
import type { Facts } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { getSwarmField } from '../../products/docker/engineState.ts'
import { classifyNodeState } from '../../products/docker/nodeState.ts'
import { asDtrTopology } from '../../products/dtr/queries.ts'

interface Voter {
  readonly host: HostName
  readonly isUp: boolean
}

/** Reports an engine upgrade that would cost the swarm or DTR its quorum because a member is already down. */
export function checkUpgradeKeepsQuorum(topology: Topology, facts: Facts): readonly Finding[] {
  const outdatedHosts = findOutdatedEngineHosts(topology, facts)
  if (outdatedHosts.length === 0) return []
  const unknownGroup = findGroupWithUnknownMembers(topology, facts, outdatedHosts)
  if (unknownGroup) {
    const { host, group } = unknownGroup
    const message = `Docker Engine on host ${host} cannot be upgraded safely: runbook could not list the members of the ${group}, so the quorum may already be lost`
    return [createUnsafeUpgradeFinding(host, message)]
  }
  const groups = {
    registry: listDtrQuorumMembers(topology, facts),
    swarm: listSwarmQuorumMembers(topology, facts),
  }
  return Object.entries(groups).flatMap(([group, voters]) => {
    const upHosts = voters.filter(voter => voter.isUp).map(voter => voter.host)
    const downHosts = voters.filter(voter => !voter.isUp).map(voter => voter.host)
    const majority = Math.floor(voters.length / 2) + 1
    const host = outdatedHosts.find(outdated => upHosts.includes(outdated))
    if (downHosts.length === 0 || host === undefined || upHosts.length - 1 >= majority) return []
    const message = `Docker Engine on ${host} cannot be upgraded safely: only ${upHosts.length} of ${voters.length} members of the ${group} are up (down: ${downHosts.join(', ')})`
    return [createUnsafeUpgradeFinding(host, message)]
  })
}

function createUnsafeUpgradeFinding(host: HostName, message: string): Finding {
  const help =
    'set docker.version back to the installed version, run apply until all cluster members are healthy, then set the new version again'
  return createFinding('RB0824', ['docker', 'version'], message, help, host)
}

/** Finds a host that needs a Docker upgrade and belongs to a swarm or DTR cluster whose members cannot be listed. */
function findGroupWithUnknownMembers(
  topology: Topology,
  facts: Facts,
  outdatedHosts: readonly HostName[],
): { readonly group: string; readonly host: HostName } | undefined {
  const managers = getClusterSpec(topology)?.managers ?? []
  const needsLeader = (host: HostName): boolean =>
    getHaltReason(facts, host)
      ? managers.includes(host)
      : Boolean(getSwarmField(facts, host, 'nodeId')) && !isOrphanedNode(topology, facts, host)
  const outdatedNode = findManagersWithQuorum(managers, facts).length === 0 && outdatedHosts.find(needsLeader)
  if (outdatedNode) return { group: 'swarm', host: outdatedNode }
  const dtrTopology = asDtrTopology(topology)
  const membership = dtrTopology && readDtrMembership(dtrTopology, facts)
  if (!membership || membership.database === 'listed') return undefined
  const replicaHosts = membership.installed.filter(({ containers }) => containers > 0).map(({ host }) => host)
  const outdatedReplicaHost = outdatedHosts.find(host => replicaHosts.includes(host))
  return outdatedReplicaHost === undefined ? undefined : { group: 'registry', host: outdatedReplicaHost }
}

function listDtrQuorumMembers(topology: Topology, facts: Facts): readonly Voter[] {
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology) return []
  return readDtrMembership(dtrTopology, facts).members.map(({ host, state, id }) => ({
    host: host ?? id,
    isUp: state === 'healthy',
  }))
}

function listSwarmQuorumMembers(topology: Topology, facts: Facts): readonly Voter[] {
  const cluster = getClusterSpec(topology)
  if (!cluster) return []
  return listSwarmNodes(cluster, facts)
    .filter(node => node.role === 'manager')
    .map(node => ({
      host: node.hostname,
      isUp: classifyNodeState(node) === 'up' && getHaltReason(facts, node.hostname) === undefined,
    }))
}
