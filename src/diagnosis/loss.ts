import { getClusterSectionName, listClusterManagers } from '../compile/clusterSpec.ts'
import { objectOrEmpty } from '../os/text.ts'
import { checkHolds } from '../plan/check.ts'
import { lookUpAnswer, type Facts } from '../plan/fact.ts'
import { listStepsThatMayRun } from '../plan/forecast.ts'
import type { KindName } from '../plan/names.gen.ts'
import type { FactRef, HostName, Plan } from '../plan/step.ts'
import { getWorkOfId } from '../plan/stepId.ts'
import type { RegistrySpec, Topology } from '../playbook/topology.ts'
import { anyStoredImagesQuery, storedImagesQuery } from '../products/backupSets/facts.ts'
import { type BackupSet, nameStorage, isOfSwarm } from '../products/backupSets/backupSet.ts'
import { getSwarmField } from '../products/docker/engineState.ts'
import { registryMemberQuery, buildSeesTestImageCheck } from '../products/registry/facts.ts'
import { registryStepKinds } from '../products/registry/kinds.ts'
import { planNfsMount, findOutdatedNfsExport } from '../products/registry/mount.ts'
import { listOldMembersToCompareStorageWith, areOldMembersDown } from '../products/registry/newMembers.ts'
import { imagesLeftInNfsExportQuery, storageMarkersQuery } from '../products/storage/facts.ts'
import { toDirectlyAccessibleStorage } from '../products/storage/target.ts'
import { ucpNodeQuery } from '../products/ucp/facts.ts'
import { listSwarmIds } from './backupFreshness.ts'
import { isDtrGone, findDtrMembership } from './dtrMembers.ts'
import { isEngineStoppedWithEmptyDisk } from './hosts.ts'
import { lacksManagerState, isOrphanedNode } from './orphans.ts'
import { listOutdatedLastManagers, findManagersOlderThanBackup } from './outdatedManagers.ts'
import {
  findReplicasOlderThanBackup,
  listDownReplicasReplaceableByBackup,
  listReplicaAgeQueries,
} from './outdatedReplicas.ts'
import type { RecipeName } from './recipeName.ts'
import type { RecoveryContext } from './recoveryContext.ts'
import { isBackupOf } from './backupOwner.ts'
import { mayImagesBeOnLocalDisk } from './lostShare.ts'
import { isMissingFromNodeList, listSwarmNodes } from './swarmNodes.ts'

/** A component that is missing on the hosts and may have to be restored from a backup. */
export interface Loss {
  readonly part: 'cluster' | 'dtr' | 'openRegistry'
  /** 'gone' means that nothing is left of the component. 'outdated' means that what is left may be older than a backup. */
  readonly is: 'gone' | 'outdated'
  readonly recipe: RecipeName
  readonly code: 'RB0541' | 'RB0550' | 'RB0806' | 'RB1120'
  /** The missing thing, such as 'no manager has UCP'. The error message starts with this text. */
  readonly symptom: string
  /**
   * The kinds of steps that would cover up the loss, either by installing a new, empty component or by backing up the remains.
   */
  readonly kindsThatHideIt: readonly KindName[]
  /** True if a host has seen that the registry's storage lacks its images. */
  readonly isStorageEmptied?: boolean
  /** Hosts that were excluded from the plan, and on which the component may still exist. */
  readonly mayRemainOn?: readonly HostName[]
  readonly isRestorableFrom: (backupSet: BackupSet) => boolean
}

/**
 * The steps that set UCP up. An upgrade counts too, because the plan upgrades UCP if workers with an older version have survived.
 */
const UCP_SETUP_KINDS: readonly KindName[] = ['ucp.install', 'ucp.upgrade']
const FORCE_NEW_CLUSTER_KIND: KindName = 'docker.refound'
const MEMBERSHIP_CHANGES = ['joinManager', 'joinWorker', 'rejoin', 'strike'] as const
const ANY_BACKUP = ''
const NOT_INSTALLED = null

/** Finds the components that are gone from the hosts, in the order in which they must be restored. */
export function findLosses({ topology, facts, lost }: RecoveryContext): readonly Loss[] {
  return [
    findLostSwarmToRestore(topology, facts, lost),
    findOutdatedSwarmToRestore(topology, facts),
    findLostUcpToRestore(topology, facts, lost),
    findDtrLoss(topology, facts),
    findDtrPossiblyOlderThanBackup(topology, facts),
    findImageLoss(topology, facts),
  ].filter(loss => loss !== undefined)
}

/** Returns the extra host queries needed to detect that the registry's data was lost. Empty if the registry is healthy. */
export function listQueriesToDetectRegistryLoss(topology: Topology, facts: Facts): readonly FactRef[] {
  const howOldDtrDataIs = listReplicaAgeQueries(listDownReplicasReplaceableByBackup(topology, facts))
  const suspectRegistry = findPossiblyWipedRegistry(topology, facts)
  if (!suspectRegistry) return howOldDtrDataIs
  return [...listQueriesWhetherStorageHasImages(topology, suspectRegistry, facts), ...howOldDtrDataIs]
}

function listQueriesWhetherStorageHasImages(
  topology: Topology,
  registry: RegistrySpec,
  facts: Facts,
): readonly FactRef[] {
  const lacksRegistry = (host: HostName) => lookUpAnswer(registryMemberQuery(registry, host), facts) === null
  const nfsExportQuery = imagesLeftInNfsExportQuery(topology)
  const byTemporaryMount = nfsExportQuery && lacksRegistry(nfsExportQuery.host) ? [nfsExportQuery] : []
  const byLocalFolder = registry.hosts.flatMap(host => {
    const withoutTestImages = storedImagesQuery(topology, ANY_BACKUP, host)
    const withTestImages = anyStoredImagesQuery(topology, host)
    return [withoutTestImages, withTestImages].filter(query => query !== undefined)
  })
  const whetherFolderIsMounted = registry.hosts.flatMap(
    host => planNfsMount(topology, host)?.change.goal ?? [],
  )
  return [...byTemporaryMount, ...byLocalFolder, ...whetherFolderIsMounted]
}

/**
 * True if the plan has a step that would cover up the loss, such as installing an empty registry.
 * Postponed steps of the open-source registry count too, because `runbook resume` may run them later.
 */
export function wouldHideLoss({ kindsThatHideIt, part }: Loss, plan: Plan, facts: Facts): boolean {
  if (listStepsThatMayRun(plan, facts).some(({ kind }) => kindsThatHideIt.includes(kind))) return true
  const mayResumeRunPostponedSteps = part === 'openRegistry'
  return mayResumeRunPostponedSteps && hasPostponedStepOfKinds(plan, kindsThatHideIt)
}

function hasPostponedStepOfKinds({ without: excludedHosts }: Plan, kinds: readonly KindName[]): boolean {
  const postponedWork = excludedHosts?.left.map(({ step }) => getWorkOfId(step)) ?? []
  return kinds.some(kind => postponedWork.includes(kind))
}

function findLostSwarmToRestore(
  topology: Topology,
  facts: Facts,
  excludedHosts: readonly HostName[],
): Loss | undefined {
  const managers = listClusterManagers(topology).filter(host => !excludedHosts.includes(host))
  // Check that the swarm is really gone. A host that the playbook lists as a manager may currently be a worker, and the managers
  // of that worker may still be running elsewhere.
  const isGone = managers.every(host =>
    getSwarmField(facts, host, 'nodeId')
      ? isOrphanedNode(topology, facts, host)
      : lacksManagerState(topology, facts, host),
  )
  if (managers.length === 0 || !isGone) return undefined
  return {
    recipe: `${getClusterSectionName(topology)}-total-loss`,
    code: 'RB1120',
    symptom: 'no manager belongs to a swarm',
    mayRemainOn: listClusterManagers(topology).filter(host => excludedHosts.includes(host)),
    part: 'cluster',
    is: 'gone',
    kindsThatHideIt: [...UCP_SETUP_KINDS, 'swarm.init'],
    isRestorableFrom: isOfSwarm,
  }
}

function findOutdatedSwarmToRestore(topology: Topology, facts: Facts): Loss | undefined {
  const outdatedManagers = listOutdatedLastManagers(topology, facts)
  if (outdatedManagers.length === 0) return undefined
  const section = getClusterSectionName(topology)
  const membershipKinds = MEMBERSHIP_CHANGES.map(change => `${section}.${change}` as const)
  return {
    recipe: `${section}-total-loss`,
    code: 'RB0541',
    symptom: `the swarm's data remains only on ${outdatedManagers.join(', ')}, previously declared lost`,
    part: 'cluster',
    is: 'outdated',
    kindsThatHideIt: [FORCE_NEW_CLUSTER_KIND, 'backup.swarm', ...membershipKinds],
    isRestorableFrom: backupSet => findManagersOlderThanBackup(topology, facts, backupSet).length > 0,
  }
}

/** Detects a half-finished restore: the swarm has been restored, but UCP has not. */
function findLostUcpToRestore(
  topology: Topology,
  facts: Facts,
  excludedHosts: readonly HostName[],
): Loss | undefined {
  const swarmIds = listSwarmIds(topology, facts)
  const nodes = topology.ucp ? listSwarmNodes(topology.ucp, facts) : []
  const lacksUcp = (host: HostName): boolean => {
    const ucp = lookUpAnswer(ucpNodeQuery(host), facts)
    // This host did not answer, but it is not in the restored swarm's node list, so it cannot be running that swarm's UCP.
    if (ucp === undefined && isMissingFromNodeList(nodes, host)) return true
    return ucp === NOT_INSTALLED || isEngineStoppedWithEmptyDisk(facts, host)
  }
  const { managers = [] } = topology.ucp ?? {}
  const asked = managers.filter(host => !excludedHosts.includes(host))
  const hasSwarmWithoutUcp = asked.length > 0 && asked.every(lacksUcp) && swarmIds.length > 0
  if (!hasSwarmWithoutUcp) return undefined
  return {
    recipe: 'ucp-total-loss',
    code: 'RB1120',
    symptom: 'no manager has UCP',
    mayRemainOn: managers.filter(host => excludedHosts.includes(host)),
    part: 'cluster',
    is: 'gone',
    kindsThatHideIt: UCP_SETUP_KINDS,
    isRestorableFrom: backupSet =>
      backupSet.parts.includes('ucp') && isBackupOf(topology, backupSet, { swarmIds }),
  }
}

function findDtrLoss(topology: Topology, facts: Facts): Loss | undefined {
  const swarmIds = listSwarmIds(topology, facts)
  const membership = swarmIds.length > 0 && findDtrMembership(topology, facts)
  if (!membership || !isDtrGone(membership, facts)) return undefined
  return {
    recipe: 'dtr-total-loss',
    code: 'RB0806',
    symptom: 'no host has a DTR replica',
    part: 'dtr',
    is: 'gone',
    kindsThatHideIt: ['dtr.install'],
    // Only a backup of this same swarm can restore DTR into it.
    isRestorableFrom: backupSet =>
      backupSet.parts.includes('dtr') && isBackupOf(topology, backupSet, { swarmIds }),
  }
}

function findDtrPossiblyOlderThanBackup(topology: Topology, facts: Facts): Loss | undefined {
  const survivingHosts = listDownReplicasReplaceableByBackup(topology, facts).map(({ host }) => host)
  if (survivingHosts.length === 0) return undefined
  return {
    recipe: 'dtr-total-loss',
    code: 'RB0550',
    symptom: `DTR has a replica only on ${survivingHosts.join(', ')}`,
    part: 'dtr',
    is: 'outdated',
    kindsThatHideIt: ['dtr.install', 'dtr.join', 'dtr.repair'],
    isRestorableFrom: backupSet =>
      isBackupOf(topology, backupSet, { swarmIds: listSwarmIds(topology, facts) }) &&
      findReplicasOlderThanBackup(topology, facts, backupSet).length > 0,
  }
}

/** Returns the registry's settings if its storage may have been wiped: no host finds the test image that runbook pushed. */
export function findPossiblyWipedRegistry(topology: Topology, facts: Facts): RegistrySpec | undefined {
  const { registry } = topology
  if (!registry || registry.mirrorOf || mayImagesBeOnLocalDisk(topology, facts)) return undefined
  const findsTestImage = (host: HostName): boolean =>
    checkHolds(buildSeesTestImageCheck(topology, registry, host, host), facts)
  return registry.hosts.some(findsTestImage) ? undefined : registry
}

function findImageLoss(topology: Topology, facts: Facts): Loss | undefined {
  const registry = findPossiblyWipedRegistry(topology, facts)
  const storage = registry && classifyStorage(topology, registry, facts)
  if (storage === undefined) return undefined
  // New registry hosts need no backup if they take over the storage of the dead hosts.
  // So offer a restore only if the storage has changed since the backup.
  const needsOtherStorage = storage === 'unseen' && areOldMembersDown(topology, facts)
  return {
    recipe: 'registry-total-loss',
    code: 'RB1120',
    symptom: {
      empty: "the registry's storage has no images",
      partial: "the restore of the registry's images was interrupted",
      unseen: 'no host has the registry installed or can see its storage yet',
    }[storage],
    part: 'openRegistry',
    is: 'gone',
    isStorageEmptied: storage !== 'unseen',
    kindsThatHideIt: [...registryStepKinds.map(({ kind }) => kind), 'backup.verify'],
    // Restoring a snapshot would overwrite surviving images, so a snapshot is usable only if the storage is empty.
    isRestorableFrom: ({ registry: backedUp, images }) =>
      backedUp !== undefined &&
      !(needsOtherStorage && backedUp.storage === nameStorage(topology.storage)) &&
      (images?.kind === 'copy' || (images?.kind === 'snapshot' && storage === 'empty')),
  }
}

/** Classifies how the registry's storage has lost its images. Returns undefined if the storage has images or is unreachable. */
function classifyStorage(
  topology: Topology,
  registry: RegistrySpec,
  facts: Facts,
): 'empty' | 'partial' | 'unseen' | undefined {
  // Different mount options do not matter, as long as the host has mounted the playbook's export.
  const isMounted = (host: HostName): boolean => {
    const mount = planNfsMount(topology, host)
    if (!mount || findOutdatedNfsExport(topology, facts, host) === mount.source) return true
    return mount.change.goal.every(check => checkHolds(check, facts))
  }
  const folders = registry.hosts.map(host => {
    const query = storedImagesQuery(topology, ANY_BACKUP, host)
    return { isMounted: isMounted(host), images: query && lookUpAnswer(query, facts) }
  })
  if (folders.some(({ images }) => images === 'begun')) return 'partial'
  if (folders.some(({ images }) => images)) return undefined

  // The storage has no images from users. If runbook's test images are still there, the storage is just unused and was not wiped.
  const hasTestImages = (host: HostName): boolean => {
    const query = anyStoredImagesQuery(topology, host)
    return query !== undefined && lookUpAnswer(query, facts) === 'some'
  }
  if (registry.hosts.some(hasTestImages)) return undefined
  const target = toDirectlyAccessibleStorage(topology.storage)
  const views = target
    ? registry.hosts.map(host => lookUpAnswer(storageMarkersQuery(topology, target, host), facts))
    : []
  const markerCounts = views.flatMap(view => {
    if (view === null) return 0
    return view && 'marks' in view ? Object.keys(objectOrEmpty(view.marks)).length : []
  })
  const isUninstalled = registry.hosts.every(
    host => lookUpAnswer(registryMemberQuery(registry, host), facts) === NOT_INSTALLED,
  )
  // If the registry hosts cannot reach the storage, report no loss: the images may be intact.
  if (!isUninstalled && markerCounts.length === 0 && views.some(view => view !== undefined)) return undefined
  if (folders.some(folder => folder.isMounted && folder.images === null)) return 'empty'
  // Check for images before checking the marker files. An interrupted run may have written marker files into a wiped storage.
  const remains = imagesLeftInNfsExportQuery(topology)
  if (remains && lookUpAnswer(remains, facts)?.isEmpty) return 'empty'
  // Every apply leaves marker files in the registry's storage, so a storage without any has been wiped.
  if (markerCounts.length > 0) return markerCounts.every(count => count === 0) ? 'empty' : undefined
  const hasOldMembers = listOldMembersToCompareStorageWith(topology, registry, facts).length > 0
  if (!isUninstalled || (hasOldMembers && !areOldMembersDown(topology, facts))) return undefined
  return folders.some(({ images }) => images === null) ? 'unseen' : undefined
}
