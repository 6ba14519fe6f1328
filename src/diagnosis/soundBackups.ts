/**
 * Decides whether a backup is good enough to restore from.
 * A "sound" backup is complete and undamaged, shows no sign of data loss, and has not failed a test restore.
 */

import type { Assessment, Mark } from '../products/backupSets/assessment.ts'
import { type BackupSet, type StoredDataPart, namePartFile } from '../products/backupSets/backupSet.ts'
import type { Damage } from '../plan/stored.ts'
import { type Trials, describeFailedTrial, hasRestoreTrialPassed } from '../products/backupSets/trials.ts'
import { formatCount } from '../products/inventory/inventory.ts'
import { isBackupOf } from './backupOwner.ts'

/** One backup in the backup store. Arrays of these backups are always sorted newest first. */
export interface ListedBackup {
  readonly name: string
  /** Contents of set.json. Absent if that file is missing or invalid. */
  readonly set?: BackupSet
  readonly data: readonly StoredDataPart[]
  /** Reasons why the backup set is incomplete. Empty for a complete backup. */
  readonly missing: readonly string[]
  /**
   * Set if one of the backup's files cannot be read from the backup store.
   * If the metadata file is unreadable, `set` is undefined and `keptAt` may be later than the backup's real time.
   */
  readonly unreadable?: { readonly reason: string; readonly help: string; readonly isArchived: boolean }
  /** The result of checking this backup for signs of data loss. Undefined if the check has not run, or found nothing to check. */
  readonly assessment?: Assessment
  readonly damage: Damage
  readonly trials: Trials
  /** The time at which the backup was made, in RFC 3339 format. */
  readonly keptAt?: string
  /** Set if the backup was made by a cluster that had already been replaced: the time of that takeover. */
  readonly replacedAt?: string
  /** If this backup's cluster was created by a restore, the ids of the old clusters that it replaced. */
  readonly predecessors?: readonly string[]
  /** True if the user has explicitly chosen this backup, for example with `runbook repair --restore`. */
  readonly isNamed?: true
}

/** The volumes and services that a restore has to bring back, by the names of their backup parts. */
export interface WantedData {
  readonly parts: readonly string[]
  /**
   * True if only this data is restored, rather than the whole cluster. Damage to the backup's other files then does not matter.
   */
  readonly isAlone?: boolean
  /** True if the restore has to bring back images too. */
  readonly hasImages?: boolean
  /** The ids of the swarms that run now. */
  readonly swarmIds?: readonly string[]
}

const explainDataLossShownBy = ({ assessment }: ListedBackup): string | undefined => assessment?.marked

export const isMarked = (backupSet: ListedBackup): boolean => explainDataLossShownBy(backupSet) !== undefined

/**
 * True if the user must name this backup before it can be restored, because it comes from a cluster that was already replaced.
 */
export const mustBeNamed = ({ replacedAt, isNamed }: ListedBackup): boolean =>
  replacedAt !== undefined && !isNamed

/** Finds an unreadable backup that may be newer than the chosen one. */
export function findUnreadableNewerBackup<Backup extends ListedBackup>(
  backups: readonly Backup[],
  chosen: ListedBackup | undefined,
): Backup | undefined {
  const mayBeNewer = ({ keptAt, unreadable }: Backup): boolean => {
    if (!chosen?.set) return true
    // Backup stores move old files to archive storage, from where they cannot be read directly.
    // So if a backup has no readable date because it is archived, assume that it is older than every readable backup.
    if (keptAt === undefined) return !unreadable?.isArchived
    return !(Date.parse(keptAt) < Date.parse(chosen.keptAt ?? ''))
  }
  return backups.find(backup => backup.unreadable && !backup.set && mayBeNewer(backup))
}

export const showsDataLossOf = ({ assessment }: ListedBackup, parts: readonly string[]): boolean =>
  assessment?.marks?.some(({ part }) => parts.includes(part)) === true

/** Returns why one of these parts failed its last test restore. By default, all parts are checked. */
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

export const isTrustedFor = (backupSet: ListedBackup, parts: readonly string[]): boolean =>
  !showsDataLossOf(backupSet, parts) && explainFailedRestoreTrial(backupSet, parts) === undefined

/**
 * Returns the reason why a backup should not be restored, or undefined if it is good.
 * If `wanted` is given, damage and failed test restores count only if they affect that data.
 */
export function explainFlaw(backupSet: ListedBackup, wanted?: WantedData): string | undefined {
  const defect = explainDamage(backupSet, wanted) ?? explainFailedRestoreTrial(backupSet, wanted?.parts)
  return defect ?? explainDataLossShownBy(backupSet)
}

/** True if the backup is complete and undamaged, shows no sign of data loss, and has not failed a test restore. */
export function isSoundBackup(backupSet: ListedBackup): boolean {
  return backupSet.missing.length === 0 && explainFlaw(backupSet) === undefined
}

/**
 * For each volume or service, finds the newest backup in which that data has passed a test restore, is undamaged,
 * and shows no sign of data loss.
 */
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

/** Describes the known damage in a backup. Ignores files that the restore does not need. */
export function explainDamage(backupSet: ListedBackup, wanted?: WantedData): string | undefined {
  const damagedFile = Object.keys(backupSet.damage).find(file => isFileNeeded(backupSet, file, wanted))
  return damagedFile === undefined ? undefined : backupSet.damage[damagedFile]
}

/**
 * Lists the signs of data loss in a new backup, such as a volume that is missing or has shrunk.
 * Each volume and service is compared with the newest earlier backup that showed no loss of that data.
 * @param declaredParts the names of the volumes and services that the playbook backs up
 */
export function listMarks(
  { set: backupSet, data }: ListedBackup,
  olderBackups: readonly ListedBackup[],
  declaredParts: readonly string[],
): readonly Mark[] {
  const listBackupsWithoutMarkFor = (part: string) => {
    const unmarked = olderBackups.filter(
      older =>
        older.missing.length === 0 &&
        !(older.assessment?.marks ? showsDataLossOf(older, [part]) : isMarked(older)),
    )
    const ofSameSwarm = unmarked.filter(older => isBackupOf(backupSet, older.set, 'swarm'))
    // A swarm without earlier backups may have been reinstalled, so compare it with the previous swarm of the same name.
    // Skip that comparison after `runbook reset`, which deletes the data on purpose.
    if (ofSameSwarm.length > 0 || backupSet?.swarm.followsReset) return ofSameSwarm
    return unmarked.filter(older => isBackupOf(backupSet, older.set, 'name'))
  }
  const absentParts = declaredParts.filter(part => !data.some(({ name }) => name === part))
  const ofAbsentParts = absentParts.flatMap((part): Mark | [] => {
    const [lastBackup] = listBackupsWithoutMarkFor(part)
    const lastCopy = lastBackup?.data.find(({ name }) => name === part)
    if (!lastBackup || !lastCopy) return []
    return { part, file: lastCopy.file, why: `it is missing ${part}, which backup ${lastBackup.name} has` }
  })
  const ofCopies = data.flatMap((copy): Mark | [] => {
    const { name: part, file, doubt } = copy
    const shrinking = explainShrinking(copy, listBackupsWithoutMarkFor(part))
    if (shrinking !== undefined) return { part, file, why: shrinking, hasShrunk: true }
    return doubt === undefined ? [] : { part, file, why: doubt }
  })
  return [...ofAbsentParts, ...ofCopies]
}

/** Returns a message if a volume or service has shrunk to less than a tenth of the size that it had in the previous backup. */
export function explainShrinking(
  part: StoredDataPart,
  earlierBackups: readonly ListedBackup[],
): string | undefined {
  const isSamePart = ({ name, unit }: StoredDataPart): boolean => name === part.name && unit === part.unit
  const lastBackup = earlierBackups.find(backupSet => backupSet.data.some(isSamePart))
  const lastCount = lastBackup?.data.find(isSamePart)?.count ?? 0
  if (!lastBackup || part.count * 10 >= lastCount) return undefined
  return `${part.name} has ${formatCount(part.count)} ${part.unit}, but had ${formatCount(lastCount)} in backup ${lastBackup.name}`
}
