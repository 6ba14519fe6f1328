/** Decides which backup set has the newest sound copy of some data. `status`, the guards and `restore` all ask here. */
import { listClusterManagers } from '../compile/clusterSpec.ts'
import type { Damage } from '../plan/stored.ts'
import type { Topology } from '../playbook/topology.ts'
import type { Assessment, Mark } from '../products/backupSets/assessment.ts'
import {
  archiveFileName,
  type BackupSet,
  namePartFile,
  nameStorage,
  type StoredDataPart,
} from '../products/backupSets/backupSet.ts'
import { describeFailedTrial, hasRestoreTrialPassed, type Trials } from '../products/backupSets/trials.ts'
import { formatCount } from '../products/inventory/inventory.ts'

/** A set as the store lists it. Lists of sets are sorted newest first. */
export interface ListedBackup {
  readonly name: string
  /** Contents of set.json. Absent if that file is missing or invalid. */
  readonly set?: BackupSet
  readonly data: readonly StoredDataPart[]
  /** Reasons why the backup set is incomplete. Empty for a complete backup. */
  readonly missing: readonly string[]
  /** Absent if the backup set was not assessed yet, or has neither an inventory nor data. */
  readonly assessment?: Assessment
  readonly damage: Damage
  readonly trials: Trials
}

/** The volumes and services that a restore is after, by the names of their parts. */
export interface WantedData {
  readonly parts: readonly string[]
  /** True if nothing else is restored, so that the backup set's other files may be damaged. */
  readonly isAlone?: boolean
  /** True if the restore is after images too. */
  readonly hasImages?: boolean
  /** The ids of the swarms that run now. */
  readonly swarmIds?: readonly string[]
}

const explainDataLossShownBy = ({ assessment }: ListedBackup): string | undefined => assessment?.marked

export const isMarked = (backupSet: ListedBackup): boolean => explainDataLossShownBy(backupSet) !== undefined

const showsDataLossOf = ({ assessment }: ListedBackup, parts: readonly string[]): boolean =>
  assessment?.marks?.some(({ part }) => parts.includes(part)) === true

/** Returns why one of these parts, by default of all, did not come back in its last trial. */
export function explainFailedRestoreTrial(
  { trials }: ListedBackup,
  parts: readonly string[] = Object.keys(trials),
): string | undefined {
  for (const part of parts) {
    const failure = trials[part]?.failure
    if (failure !== undefined) return describeFailedTrial(part, failure)
  }
  return undefined
}

const isTrustedFor = (backupSet: ListedBackup, parts: readonly string[]): boolean =>
  !showsDataLossOf(backupSet, parts) && explainFailedRestoreTrial(backupSet, parts) === undefined

/** Returns what speaks against restoring the wanted data, by default everything, from a backup set. */
export function explainFlaw(backupSet: ListedBackup, wanted?: WantedData): string | undefined {
  const defect = explainDamage(backupSet, wanted) ?? explainFailedRestoreTrial(backupSet, wanted?.parts)
  return defect ?? explainDataLossShownBy(backupSet)
}

/** True for a complete backup set that is neither marked nor damaged, and has failed no trial. */
export function isSoundBackup(backupSet: ListedBackup): boolean {
  return backupSet.missing.length === 0 && explainFlaw(backupSet) === undefined
}

/** Lists for each volume and service the newest backup set from which a trial has restored it, unless that copy is marked or damaged. */
export function listBackupsWithLastPassedTrial<Backup extends ListedBackup>(
  newestFirst: readonly Backup[],
  dataNames: readonly string[],
): readonly Backup[] {
  const hasTestedCopyOf = (dataName: string, backupSet: Backup): boolean => {
    const onlyThisData = { parts: [dataName], isAlone: true }
    const isProven = hasRestoreTrialPassed(backupSet.trials[dataName]) && isTrustedFor(backupSet, [dataName])
    return isProven && explainDamage(backupSet, onlyThisData) === undefined
  }
  return dataNames.flatMap(name => newestFirst.find(backupSet => hasTestedCopyOf(name, backupSet)) ?? [])
}

export function isFileNeeded(
  { set: backupSet, data }: ListedBackup,
  file: string,
  wanted?: WantedData,
): boolean {
  const restoresWholeCluster = !wanted?.isAlone
  if (restoresWholeCluster || file === 'set.json') return true
  if (wanted.hasImages && backupSet && file === namePartFile(backupSet, 'images')) return true
  return data.some(part => part.file === file && wanted.parts.includes(part.name))
}

/** Returns the problem that the last check has found in a file which the restore needs. */
export function explainDamage(backupSet: ListedBackup, wanted?: WantedData): string | undefined {
  const damagedFile = Object.keys(backupSet.damage).find(file => isFileNeeded(backupSet, file, wanted))
  return damagedFile === undefined ? undefined : backupSet.damage[damagedFile]
}

/** Lists the complete backup sets with this cluster's name, in the order in which a restore prefers them. */
export function listCompleteBackupsBestFirst<Backup extends ListedBackup>(
  topology: Topology,
  backupSets: readonly Backup[],
  wanted?: WantedData,
): readonly Backup[] {
  const rank = (backupSet: Backup): number => {
    const flawsWorstFirst = [
      !isFromPlaybookHosts(topology, backupSet),
      showsDataLossOf(backupSet, wanted?.parts ?? []),
      explainDamage(backupSet, wanted) !== undefined,
      explainFailedRestoreTrial(backupSet, wanted?.parts) !== undefined,
      isMarked(backupSet),
    ]
    return flawsWorstFirst.reduce((sum, hasFlaw) => sum * 2 + Number(hasFlaw), 0)
  }
  return backupSets
    .filter(({ set: backupSet, missing }) => missing.length === 0 && backupSet?.cluster === topology.name)
    .sort((a, b) => rank(a) - rank(b))
}

/**
 * Returns the backup set from which to rebuild DTR: the best one, or a later one that lacks only layers. Layers can be added from an
 * older set afterwards, whereas two databases cannot be merged. A snapshot would replace the storage with the damaged one.
 */
export function chooseBackupWithNewestDtrDatabase<Backup extends ListedBackup>(
  newestFirst: readonly Backup[],
  bestForImageLayers: Backup,
): Backup {
  const hasSameDtr = ({ set: manifest }: Backup): boolean =>
    manifest?.dtr !== undefined && areOfSameRegistry(manifest, bestForImageLayers.set)
  const wouldOverwriteLayers = ({ set: manifest }: Backup): boolean => manifest?.images?.kind === 'snapshot'
  const newerBackups = newestFirst.slice(0, newestFirst.indexOf(bestForImageLayers))
  const candidates = newerBackups.filter(backup => hasSameDtr(backup) && !wouldOverwriteLayers(backup))
  return candidates.find(isIntactExceptForImageLayers) ?? bestForImageLayers
}

function isIntactExceptForImageLayers(backup: ListedBackup): boolean {
  const { keepsTags: isDtrDatabaseIntact, marks: lostVolumesAndServices = [] } = backup.assessment ?? {}
  if (!isDtrDatabaseIntact || lostVolumesAndServices.length > 0) return false
  const isComplete = backup.missing.length === 0
  return isComplete && (explainDamage(backup) ?? explainFailedRestoreTrial(backup)) === undefined
}

/**
 * Lists the later backup sets of the same plain swarm that were passed over only for their volumes or services, newest first. They have
 * the newer configs and secrets.
 */
export function listNewerBackupsToTakeSwarmFrom<Backup extends ListedBackup>(
  { swarm }: Topology,
  newestFirst: readonly Backup[],
  chosen: BackupSet,
): readonly Backup[] {
  const newerBackups = listNewerBackupsOfSameSwarm(newestFirst, chosen)
  const isSwarmRestoredWithoutUcp = swarm !== undefined
  const wasOlderOneChosenOnPurpose = newerBackups.some(isSoundBackup)
  if (!isSwarmRestoredWithoutUcp || wasOlderOneChosenOnPurpose) return []
  return newerBackups.filter(hasIntactSwarmFiles)
}

function listNewerBackupsOfSameSwarm<Backup extends ListedBackup>(
  newestFirst: readonly Backup[],
  { set: chosenName, swarm: { clusterId } }: BackupSet,
): readonly Backup[] {
  const chosenIndex = newestFirst.findIndex(({ name }) => name === chosenName)
  const newerBackups = newestFirst.slice(0, Math.max(chosenIndex, 0))
  return newerBackups.filter(({ set: manifest }) => manifest?.swarm.clusterId === clusterId)
}

function hasIntactSwarmFiles({ missing, damage }: ListedBackup): boolean {
  return missing.length === 0 && SWARM_FILES.every(file => damage[file] === undefined)
}

/** True if the backup set's swarm can come back: that takes a manager with the name and address that it was archived on. */
export function isFromPresentManager(topology: Topology, backup: Pick<ListedBackup, 'set'>): boolean {
  if (!backup.set) return false
  const { host, address } = backup.set.swarm
  return listClusterManagers(topology).includes(host) && topology.hosts[host]?.address === address
}

/** The files of a backup set from which its swarm is restored. The papers have the unlock key. */
export const SWARM_FILES = ['set.json', archiveFileName('papers'), archiveFileName('swarm')]

export function withSwarmOf(later: ListedBackup | undefined, backupSet: BackupSet): BackupSet {
  if (!later?.set) return backupSet
  return { ...backupSet, versions: later.set.versions, swarm: { ...later.set.swarm, laterSet: later.name } }
}

/**
 * Returns the newest backup set that has the wanted data sound, even if it is marked for other data. If there is none, returns the
 * best that has some of the data, which may be damaged.
 */
export function chooseBackupWithData<Backup extends ListedBackup>(
  topology: Topology,
  backupSets: readonly Backup[],
  wanted: WantedData,
): Backup | undefined {
  const listCopies = ({ data }: Backup) =>
    data.filter(({ name, doubt }) => wanted.parts.includes(name) && !doubt)
  const completeBackups = listCompleteBackupsBestFirst(topology, backupSets, wanted)
  const withCopies = completeBackups.filter(backupSet => listCopies(backupSet).length > 0)
  const isOfRunningSwarm = ({ set: backupSet }: Backup): boolean =>
    wanted.swarmIds?.includes(backupSet?.swarm.clusterId ?? '') === true
  const best = withCopies.find(isOfRunningSwarm) ?? withCopies[0]
  if (!best) return undefined
  const swarmIds = [best.set?.swarm.clusterId, ...(wanted.swarmIds ?? [])]
  const isOfSameCluster = (listed: Backup): boolean =>
    listed.set?.swarm.clusterId
      ? swarmIds.includes(listed.set.swarm.clusterId)
      : isFromPlaybookHosts(topology, listed)
  const hasAllSound = (backupSet: Backup): boolean =>
    listCopies(backupSet).length === wanted.parts.length &&
    explainDamage(backupSet, wanted) === undefined &&
    isTrustedFor(backupSet, wanted.parts) &&
    // The mark of an earlier release does not say which part it is about.
    listCopies(backupSet).every(part => explainShrinking(part, [best]) === undefined)
  return backupSets.find(
    backupSet =>
      backupSet === best ||
      (completeBackups.includes(backupSet) && isOfSameCluster(backupSet) && hasAllSound(backupSet)),
  )
}

/**
 * Judges each volume and service of a new backup set by its last copy without a mark.
 * @param declaredParts the parts that the playbook wants in each set
 */
export function listMarks(
  { set: backupSet, data }: ListedBackup,
  olderBackups: readonly ListedBackup[],
  declaredParts: readonly string[],
): readonly Mark[] {
  // A new swarm, such as after a reset, begins with its own data. A restore keeps the swarm's id.
  const isOfSameSwarm = (older: ListedBackup): boolean =>
    older.set?.cluster === backupSet?.cluster && older.set?.swarm.clusterId === backupSet?.swarm.clusterId
  const sameSwarmBackups = olderBackups.filter(older => isOfSameSwarm(older) && older.missing.length === 0)
  const listBackupsWithoutMarkFor = (part: string) =>
    sameSwarmBackups.filter(older =>
      older.assessment?.marks ? !showsDataLossOf(older, [part]) : !isMarked(older),
    )
  const absentParts = declaredParts.filter(part => !data.some(({ name }) => name === part))
  const ofAbsentParts = absentParts.flatMap((part): Mark | [] => {
    const [lastBackup] = listBackupsWithoutMarkFor(part)
    const lastCopy = lastBackup?.data.find(({ name }) => name === part)
    if (!lastBackup || !lastCopy) return []
    return { part, file: lastCopy.file, why: `it lacks ${part}, which set ${lastBackup.name} has` }
  })
  const ofCopies = data.flatMap((copy): Mark | [] => {
    const { name: part, file, doubt } = copy
    const shrinking = explainShrinking(copy, listBackupsWithoutMarkFor(part))
    if (shrinking !== undefined) return { part, file, why: shrinking, hasShrunk: true }
    return doubt === undefined ? [] : { part, file, why: doubt }
  })
  return [...ofAbsentParts, ...ofCopies]
}

/** Says that a part has less than a tenth of what the newest of these backup sets has of it. */
function explainShrinking(part: StoredDataPart, earlierBackups: readonly ListedBackup[]): string | undefined {
  const isSamePart = ({ name, unit }: StoredDataPart): boolean => name === part.name && unit === part.unit
  const lastBackup = earlierBackups.find(backupSet => backupSet.data.some(isSamePart))
  const lastCount = lastBackup?.data.find(isSamePart)?.count ?? 0
  if (!lastBackup || part.count * 10 >= lastCount) return undefined
  return `${part.name} has ${formatCount(part.count)} ${part.unit}, and had ${formatCount(lastCount)} in set ${lastBackup.name}`
}

function isFromPlaybookHosts({ registry, storage, hosts }: Topology, { set: backup }: ListedBackup): boolean {
  if (backup?.addresses)
    return Object.values(hosts).some(({ address }) => backup.addresses?.includes(address))
  if (!backup) return false
  const isBackupOfSwarm = backup.swarm.host !== ''
  if (isBackupOfSwarm) return hosts[backup.swarm.host]?.address === backup.swarm.address
  return isSameRegistry(backup, { externalUrl: registry?.externalUrl ?? '', storage: nameStorage(storage) })
}

/** True if the backup has the open registry's name or its export. Port and scheme may have been edited since. */
function isSameRegistry(
  { registry: backedUp }: BackupSet,
  { externalUrl, storage }: { readonly externalUrl: string; readonly storage: string },
): boolean {
  const hostNameOf = (url = ''): string => url.replace(/^\w+:\/\/|(:\d+)?\/?$/g, '')
  const hasSameExport = storage.startsWith('nfs://') && storage === backedUp?.storage
  return hasSameExport || hostNameOf(backedUp?.externalUrl) === hostNameOf(externalUrl)
}

/** True if both sets were made of one registry. A DTR in a new swarm is another registry, whatever its name. */
export function areOfSameRegistry(a: BackupSet | undefined, b: BackupSet | undefined): boolean {
  if (!a || a.cluster !== b?.cluster) return false
  return b.registry ? isSameRegistry(a, b.registry) : a.swarm.clusterId === b.swarm.clusterId
}
