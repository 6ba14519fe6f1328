import { isAccepted } from '../compile/accept.ts'
import { getClusterSectionName, getClusterSpec } from '../compile/clusterSpec.ts'
import { usedHosts } from '../compile/usedHosts.ts'
import { FORMER_COPY } from '../findings/volumes.ts'
import { checkHolds } from '../plan/check.ts'
import type { HostName } from '../plan/step.ts'
import { describeFullDataRoot } from '../products/docker/dataRoot.ts'
import { buildPingHealthyCheck } from '../products/dtr/queries.ts'
import { isStorageFull } from '../products/registry/client.ts'
import { type BackupFlaw, listBackupFlaws, rateNewestBackup } from './backupFreshness.ts'
import { findBalancersToStart, listBalancerDnsNames, listHostsThatOnlyBalance } from './balancer.ts'
import { listClosedNodesToReport } from './closedNodes.ts'
import type { Diagnosis } from './diagnosis.ts'
import { diagnoseHost, getHaltReason } from './hosts.ts'
import { getSwarmHealth, assessDtr, needsNewManagerCluster } from './lostMembers.ts'
import { listDeadUnlistedNodes } from './nodesToRemove.ts'
import {
  adviseOnSplitService,
  findSickMember,
  hasDeadFormerMember,
  isClientLockedOut,
  listServicesWithoutQuorum,
} from './customServices.ts'
import type { ClusterRecord } from './record.ts'
import type { RecoveryContext } from './recoveryContext.ts'
import { findLostStorage } from './lostStorage.ts'
import { findReplacedMembers } from './replacedMembers.ts'
import { findEnginesToStart, isClusterAsleep } from './sleepingCluster.ts'
import { isDtrStorageFailing, listHostsRefusedByStorage } from './storage.ts'
import { findManagerWithUnrepairedUcp } from './survivingManager.ts'
import { diagnoseSwarm } from './swarm.ts'
import { isMissingFromNodeList } from './swarmNodes.ts'
import { listStoppedUcpContainers } from './ucpNodes.ts'
import {
  listAnonymousDataOfBackedUpServices,
  listHostsOfBackedUpVolumes,
  listRestoredDatabasesThatLackData,
  listVolumesLostWithNode,
  locateVolumes,
  warnOfFormerCopies,
} from './volumes.ts'
import { readGroups, type Groups, listNewcomers } from './groups.ts'
import { servesAlone } from './nextMove.ts'
import { listFailingMembers } from './failingMembers.ts'
import { listShareFaults } from './lostShare.ts'

/**
 * The fields of a diagnosis that the caller must supply, because they cannot be computed from the hosts' query results.
 * They depend on the plan of `runbook apply`, the backup store, the stored cluster description or the SSH connections.
 */
interface ExternalState extends Pick<
  Diagnosis,
  | 'unrestoredAdvice'
  | 'data'
  | 'hasDrift'
  | 'edit'
  | 'mayStepsBeEdited'
  | 'isEditEntangled'
  | 'loginHelp'
  | 'lowDisks'
  | 'endingCertificates'
  | 'renewableSections'
  | 'stacksFailingClients'
  | 'dueCommands'
  | 'crashingDatabase'
  | 'successions'
  | 'returned'
  | 'refusingMachines'
> {
  readonly record?: ClusterRecord | undefined
}

export function diagnose(
  givenContext: RecoveryContext,
  { record, ...externalState }: ExternalState,
): Diagnosis {
  const context = { ...givenContext, record }
  const { topology, facts, lost } = context
  const isSilent = (host: HostName): boolean => lost.includes(host)
  const groups = readGroups(context)
  const { nodes, halted } = diagnoseSwarm(topology, facts)
  const { managers = [], workers = [] } = getClusterSpec(topology) ?? {}
  const { diagnosis: ofDtr, membership } = assessDtr(context) ?? {}
  // After a swarm is rebuilt from one manager, `docker node ls` shows the old managers as workers until they are removed.
  // Treat these old managers as no longer listed.
  const isUnlisted = (host: HostName): boolean =>
    isMissingFromNodeList(nodes, host) ||
    (managers.includes(host) &&
      record?.givenUp?.includes(host) === true &&
      !nodes.some(node => node.hostname === host && node.role === 'manager'))
  const volumes = locateVolumes(topology, facts)
  const isEmpty = (host: HostName): boolean => diagnoseHost(facts, host).is === 'empty'
  const isVolumeMissing = volumes.some(({ is }) => is === 'lost' || is === 'none')
  const [formerCopy] = isAccepted(topology, FORMER_COPY) ? [] : warnOfFormerCopies(topology, facts)
  const silentVolumeHosts = listHostsOfBackedUpVolumes(topology, facts).filter(isSilent)
  return {
    ...externalState,
    silent: lost,
    unlisted: [...managers, ...workers].filter(host => isSilent(host) && isUnlisted(host)),
    areSilentHomesUnlisted: silentVolumeHosts.length > 0 && silentVolumeHosts.every(isUnlisted),
    groups,
    returned: externalState.returned?.filter(({ label }) => !servesAlone(groups.registry, label)) ?? [],
    replaced: findReplacedMembers(context),
    hostsWithoutData: listHostsThatOnlyBalance(topology, externalState.successions),
    balancerDnsNames: listBalancerDnsNames(topology),
    areAllSilent: lost.length > 0 && usedHosts(topology).every(isSilent),
    fullDisks: topology.docker.hosts.filter(host => describeFullDataRoot(host, facts) !== undefined),
    section: getClusterSectionName(topology),
    isAsleep: isClusterAsleep(context),
    enginesToStart: findEnginesToStart(topology, facts).map(({ host }) => host),
    swarm:
      managers.length === 0 ? 'unused' : needsNewManagerCluster(context) ? 'lost' : getSwarmHealth(context),
    nodesInError: halted.filter(host => getHaltReason(facts, host) === 'error'),
    closedNodes: listClosedNodesToReport(topology, facts).filter(({ host }) => !isSilent(host)),
    areNodesReconnecting: halted.some(host => getHaltReason(facts, host) === 'pending'),
    isUcpUnrepaired: findManagerWithUnrepairedUcp(topology, facts) !== undefined,
    ucpStarts: listUcpStartCommands(context),
    dtr: diagnoseDtr(context),
    hasStrayReplica: (ofDtr?.leftoverIds.length ?? 0) > 0,
    hasEvenGroup: [managers, topology.dtr?.replicas ?? []].some(
      ({ length }) => length > 0 && length % 2 === 0,
    ),
    isDtrStorageFailing: isDtrStorageFailing(context),
    isStorageAway: isSharedStorageDown(context, groups) || mustAwaitLostStorage(context, externalState),
    isStorageFull: isStorageFull(topology, facts),
    shareFaults: listShareFaults(topology, facts),
    hostsFailingClients: listFailingMembers(topology, facts).map(({ host }) => host),
    strandedVolume: findStrandedVolume(volumes),
    hasHiddenData: listAnonymousDataOfBackedUpServices(topology, facts).length > 0,
    doesRestoredDatabaseLackData: listRestoredDatabasesThatLackData(topology, facts).length > 0,
    formerCopyAdvice: formerCopy && `${formerCopy.message}: ${formerCopy.help}`,
    isVolumeLost: volumes.some(({ is }) => is === 'lost'),
    volumesLostWithNode: listVolumesLostWithNode(topology, facts, lost).map(({ volume, host }) => ({
      name: volume.name,
      host,
    })),
    mayVolumeBeLost: volumes.length > 0 && topology.docker.hosts.some(isEmpty),
    servicesWithoutQuorum: listServicesWithoutQuorum(context),
    sickMember: findSickMember(context),
    splitAdvice: adviseOnSplitService(context),
    hasDeadFormerMember: hasDeadFormerMember(context),
    unlistedMembers: {
      nodes: listDeadUnlistedNodes(topology, facts),
      // Leave out healthy replicas while the playbook has unapplied edits.
      // At such a time, only `runbook repair` can remove replicas, and it never removes a healthy replica.
      replicas: (membership?.members ?? [])
        .filter(({ state }) => state !== 'healthy' || !externalState.edit)
        .map(({ id }) => id)
        .filter(id => !topology.dtr?.replicas.some(one => one.id === id)),
    },
    isClientLockedOut: isClientLockedOut(context),
    backup: diagnoseBackup(context, isVolumeMissing),
  }
}

/**
 * True if the registry's shared storage is down.
 * A missing storage folder on a new host does not count, because that host is simply not set up yet.
 */
function isSharedStorageDown(context: RecoveryContext, { replicas, registry }: Groups): boolean {
  const newcomers = [
    ...listNewcomers(registry),
    ...(replicas.quorum === 'held' ? listNewcomers(replicas) : []),
  ]
  if (listHostsRefusedByStorage(context).every(host => newcomers.includes(host))) return false
  const isNfsServerAtFault = context.topology.storage.kind === 'nfs'
  if (isNfsServerAtFault) return true
  return isDtrStorageFailing(context) || registry.isBlocked === true
}

/**
 * True if the user must bring DTR's failed storage back, because there is no backup to restore.
 * We need this check when a host is unreachable too, so that the advice on that host does not hide the storage failure.
 */
function mustAwaitLostStorage({ topology, facts, lost }: RecoveryContext, { data }: ExternalState): boolean {
  if (!topology.dtr || lost.length === 0 || data.is !== 'intact' || isAccepted(topology, 'RB0858'))
    return false
  return findLostStorage(topology, facts) !== undefined
}

function listUcpStartCommands({ topology, facts }: RecoveryContext): readonly string[] {
  const commands: string[] = []
  for (const host of topology.ucp?.managers ?? []) {
    const containers = listStoppedUcpContainers(host, facts)
    if (containers.length > 0) commands.push(`on ${host}: docker start ${containers.join(' ')}`)
  }
  return commands
}

function findStrandedVolume(volumes: ReturnType<typeof locateVolumes>): Diagnosis['strandedVolume'] {
  for (const located of volumes)
    if (located.is === 'stranded') return { name: located.volume.name, host: located.host }
  return undefined
}

function diagnoseDtr(context: RecoveryContext): Diagnosis['dtr'] {
  const { topology, facts } = context
  const verdict = assessDtr(context)?.diagnosis.verdict ?? 'unused'
  // Blame the load balancer only if every replica is healthy.
  // With an unhealthy replica, the failing login is the main problem, because repairing a replica requires a DTR login.
  const lacksOnlyBalancer =
    findBalancersToStart(topology, facts).length > 0 &&
    topology.dtr?.replicas.every(replica => checkHolds(buildPingHealthyCheck(replica), facts)) === true
  return verdict === 'no-login' && lacksOnlyBalancer ? 'noBalancer' : verdict
}

function diagnoseBackup({ topology, facts }: RecoveryContext, isVolumeMissing: boolean): Diagnosis['backup'] {
  if (!topology.backup) return 'unused'
  const flaws = listBackupFlaws(topology, facts)
  if (flaws.some(flaw => flaw.is === 'repository')) return 'badRepository'
  const { is: freshness } = rateNewestBackup(topology, facts)
  if (freshness !== 'fresh') return freshness === 'unknown' ? 'unknown' : 'due'
  if (flaws.length === 0) return 'fresh'
  const hasRestoreTrialFailed = flaws.some(flaw => flaw.is === 'trial')
  if (hasRestoreTrialFailed) return 'failedTrial'
  const wouldNewBackupShowLossToo = flaws.every(flaw => isDataStillLost(flaw, isVolumeMissing))
  return wouldNewBackupShowLossToo ? 'showsDataLoss' : 'due'
}

function isDataStillLost(flaw: BackupFlaw, isVolumeStillMissing: boolean): boolean {
  const didBackupFindDataLost = flaw.is === 'marked'
  const isMostDataGone = flaw.hasShrunk === true
  return didBackupFindDataLost && (isMostDataGone || isVolumeStillMissing)
}
