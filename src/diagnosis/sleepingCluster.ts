import { getClusterSpec } from '../compile/clusterSpec.ts'
import type { Facts } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import { listReplicaIds } from '../products/docker/stoppedEngine.ts'
import { listRequiredContainers } from '../products/dtr/containers.ts'
import { isBackedUp, listTrackedVolumes } from '../products/volumes/declared.ts'
import { findDtrMembership } from './dtrMembers.ts'
import { findGivenUpHostsAtRest, findSupersededReplicaHosts } from './givenUpAtRest.ts'
import { isEngineStopped, isEngineStoppedWithEmptyDisk } from './hosts.ts'
import { assessDtr } from './lostMembers.ts'
import { lacksManagerState } from './orphans.ts'
import { findOutdatedEngineHosts } from './outdatedEngines.ts'
import type { RecoveryContext } from './recoveryContext.ts'
import { withoutLostHosts } from './remainingTopology.ts'
import { type SleepingHost, diagnoseSwarm } from './swarm.ts'
import { listSwarmNodes, isMissingFromNodeList } from './swarmNodes.ts'
import { getUcpVersion } from './ucpNodes.ts'
import { listHostsOfBackedUpVolumes } from './volumes.ts'
import { hasMajorityOnceStarted, listListed } from './nextMove.ts'
import { readManagers } from './nodeGroups.ts'
import { readReplicas } from './replicaGroup.ts'

/** A DTR replica that has containers on a host, whether or not the playbook lists it. */
export interface FoundReplica {
  readonly id: string
  readonly host: HostName
  readonly version: string
  readonly httpsPort?: number
  readonly running: boolean
  readonly complete: boolean
}

/** True if stopped engines or replicas keep the cluster from working. */
export function isClusterAsleep(context: RecoveryContext): boolean {
  const hasEnginesToStart = findEnginesToStart(context.topology, context.facts).length > 0
  return hasEnginesToStart || canStartingReplicasReviveDtr(context)
}

/** Returns the stopped Docker Engines that must start before the swarm and DTR can list their members. */
export function findEnginesToStart(topology: Topology, facts: Facts): readonly SleepingHost[] {
  // Start Docker on every host that should have a backed-up volume, even if the host has left the swarm.
  // We cannot check a host's volumes while Docker is stopped.
  const volumeHosts = listHostsOfBackedUpVolumes(topology, facts)
  const emptyVolumeHosts = topology.docker.hosts.filter(
    host => volumeHosts.includes(host) && isEngineStoppedWithEmptyDisk(facts, host),
  )
  const emptyHosts = [
    ...new Set([...emptyVolumeHosts, ...listRebuiltNodesThatBlockUcpUpgrade(topology, facts)]),
  ]
  if (emptyHosts.length > 0)
    return emptyHosts.map(host => ({ host, manager: false, readable: true, containers: {} }))
  const spec = getClusterSpec(topology)
  const givenUp = findGivenUpHostsAtRest(topology, facts)
  const swarm = diagnoseSwarm(topology, facts)
  const asleep = swarm.asleep.filter(({ host }) => !givenUp.includes(host))
  // A manager that was deleted from the playbook is started only if it still has a vote in the swarm.
  // Two removed managers could form a second swarm.
  const stoppedHosts = asleep.filter(
    engine =>
      topology.docker.hosts.includes(engine.host) ||
      (engine.manager ? swarm.voters.includes(engine.host) : findReplicasOnStoppedHost(engine).length > 0),
  )
  if (!spec || stoppedHosts.length === 0) return []
  // If all managers are wiped, start Docker on the workers. The restore needs to see which volumes the workers still have.
  const mayHideVolumes =
    listTrackedVolumes(topology).some(({ decision }) => isBackedUp(decision)) &&
    spec.managers.every(host => lacksManagerState(topology, facts, host))
  if (swarm.withLeader.length === 0)
    return mayHideVolumes || stoppedHosts.some(one => one.manager || !one.readable) ? stoppedHosts : []
  // Managers that were deleted from the playbook must be started here, because no other step starts them.
  // They are needed for the backup that precedes an upgrade or the removal of a DTR replica.
  const hasFormerManager = stoppedHosts.some(
    ({ host, manager }) => manager && !topology.docker.hosts.includes(host),
  )
  const { database: databaseState, version, members = [] } = findDtrMembership(topology, facts) ?? {}
  const hasFormerReplica = members.some(({ id }) => !topology.dtr?.replicas.some(listed => listed.id === id))
  const isUpgrade =
    findOutdatedEngineHosts(topology, facts).length > 0 ||
    (version !== undefined && version !== topology.dtr?.version) ||
    isUcpOutdated(topology, facts)
  if (hasFormerManager && (isUpgrade || hasFormerReplica)) return stoppedHosts
  const swarmHostnames = swarm.nodes.map(node => node.hostname)
  // Start the workers that this swarm does not list, to find out whether they were removed or belong to another swarm.
  // A host that the playbook lists as a manager can be such a worker too, if it was demoted before its removal.
  const nodeHosts = [...spec.managers, ...spec.workers]
  const strayWorkers = stoppedHosts.filter(
    ({ host, manager, readable }) =>
      readable && !manager && nodeHosts.includes(host) && !swarmHostnames.includes(host),
  )
  // Leave Docker stopped in a lost data centre that has come back, because the swarm may have removed its managers.
  // The `site-rejoin` recovery starts those hosts one at a time.
  const isSiteBack = spec.managers.some(
    host =>
      isEngineStopped(facts, host) &&
      !lacksManagerState(topology, facts, host) &&
      !swarm.voters.includes(host),
  )
  if (!isSiteBack && swarmHostnames.length > 0 && strayWorkers.length > 0) return strayWorkers
  const stoppedSwarmHosts = stoppedHosts.filter(({ host }) => swarmHostnames.includes(host))
  // A replica without containers may still have data volumes. We can check that only while Docker is running.
  const mayHoldVolumes = (host: HostName): boolean =>
    topology.dtr?.replicas.some(replica => replica.host === host) === true
  const mayHoldReplica = stoppedSwarmHosts.some(
    engine => !engine.readable || findReplicasOnStoppedHost(engine).length > 0 || mayHoldVolumes(engine.host),
  )
  if (databaseState !== undefined && databaseState !== 'listed' && mayHoldReplica) return stoppedSwarmHosts
  return stoppedSwarmHosts.filter(({ host }) => volumeHosts.includes(host))
}

function isUcpOutdated({ ucp }: Topology, facts: Facts): boolean {
  return !!ucp?.managers.some(host => ![undefined, ucp.version].includes(getUcpVersion(host, facts)))
}

/**
 * Lists the reinstalled hosts on which Docker must be started before UCP can be upgraded.
 * The upgrade waits for every listed node, and a reinstalled host's old node is removed only once Docker runs there.
 */
function listRebuiltNodesThatBlockUcpUpgrade(topology: Topology, facts: Facts): readonly HostName[] {
  if (!isUcpOutdated(topology, facts)) return []
  const listed = diagnoseSwarm(topology, facts).nodes.map(({ hostname }) => hostname)
  return topology.docker.hosts.filter(
    host => listed.includes(host) && isEngineStoppedWithEmptyDisk(facts, host),
  )
}

/** Lists all DTR replicas on reachable hosts, including those found on the disk of a host whose Docker Engine is stopped. */
export function findInstalledReplicas(topology: Topology, facts: Facts): readonly FoundReplica[] {
  const membership = findDtrMembership(topology, facts)
  if (!membership) return []
  const onRunningHosts = membership.installed
    .filter(replica => replica.containers > 0)
    .map(replica => ({ ...replica, complete: replica.half !== true }))
  return [...onRunningHosts, ...findEnginesToStart(topology, facts).flatMap(findReplicasOnStoppedHost)]
}

function findReplicasOnStoppedHost({ host, containers }: SleepingHost): readonly FoundReplica[] {
  return listReplicaIds(containers).map(id => {
    const nginxContainer = containers[`dtr-nginx-${id}`] ?? { version: '' }
    const complete = listRequiredContainers(nginxContainer.version).every(
      name => `dtr-${name}-${id}` in containers,
    )
    return { ...nginxContainer, id, host, running: false, complete }
  })
}

function isRemovedFromDtr(topology: Topology, facts: Facts, replicaId: string): boolean {
  const membership = findDtrMembership(topology, facts)
  return membership?.database === 'listed' && !membership.members.some(({ id }) => id === replicaId)
}

/**
 * Lists the DTR replicas that could work if they were started: they have all their containers, DTR has not removed them, and
 * their hosts are in the swarm. Returns an empty list if too few managers are left for the swarm to elect a leader.
 */
export function listUsableReplicas(context: RecoveryContext): readonly FoundReplica[] {
  const { facts, lost } = context
  const topology = withoutLostHosts(context.topology, lost)
  if (!topology.ucp || !hasMajorityOnceStarted(readManagers(context))) return []
  const nodes = listSwarmNodes(topology.ucp, facts)
  const superseded = findSupersededReplicaHosts(topology, facts)
  return findInstalledReplicas(topology, facts).filter(
    ({ id, complete, host }) =>
      complete &&
      !superseded.includes(host) &&
      !isMissingFromNodeList(nodes, host) &&
      !isRemovedFromDtr(topology, facts, id),
  )
}

function canStartingReplicasReviveDtr(context: RecoveryContext): boolean {
  const verdict = assessDtr(context)?.diagnosis.verdict
  const completeReplicas = listUsableReplicas(context)
  if (completeReplicas.every(replica => replica.running)) return false
  const isMajority = completeReplicas.length > listListed(readReplicas(context)).length / 2
  return verdict === 'unwell' || verdict === 'unknown' || (verdict === 'lost' && isMajority)
}
