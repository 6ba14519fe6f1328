/** Tells whether a backup set's copy of some data is sound: complete, and neither marked nor damaged. */

import type { Assessment, Mark } from '../products/backupSets/assessment.ts'
import { type BackupSet, type StoredDataPart, namePartFile } from '../products/backupSets/backupSet.ts'
import type { Damage } from '../plan/stored.ts'
import { type Trials, describeFailedTrial, hasRestoreTrialPassed } from '../products/backupSets/trials.ts'
import { formatCount } from '../products/inventory/inventory.ts'
import { isBackupOf } from './backupOwner.ts'

/** A set as the store lists it. Lists of sets are sorted newest first. */
export interface ListedBackup {
  readonly name: string
  /** Contents of set.json. Absent if that file is missing or invalid. */
  readonly set?: BackupSet
  readonly data: readonly StoredDataPart[]
  /** Reasons why the backup set is incomplete. Empty for a complete backup. */
  readonly missing: readonly string[]
  /** Set if the store does not give out one of its files. If that is a document, `set` is absent and `keptAt` may be too late. */
  readonly unreadable?: { readonly reason: string; readonly help: string; readonly isArchived: boolean }
  /** Absent if the backup set was not assessed yet, or has neither an inventory nor data. */
  readonly assessment?: Assessment
  readonly damage: Damage
  readonly trials: Trials
  /** The time at which it was made, in RFC 3339 format. */
  readonly keptAt?: string
  /** Set if its cluster had been replaced before it was made: the time of that takeover. */
  readonly replacedAt?: string
  /** The clusters whose place its own had taken. */
  readonly predecessors?: readonly string[]
  /** True for the one set that a person has chosen, as by `repair --restore`. */
  readonly isNamed?: true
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

/** True for a set that is never the default, since its cluster had been replaced, and that nobody has named. */
export const mustBeNamed = ({ replacedAt, isNamed }: ListedBackup): boolean =>
  replacedAt !== undefined && !isNamed

/** Finds a set of which nothing is known, since it cannot be read, and that may be newer than the chosen one. */
export function findUnreadableNewerBackup<Backup extends ListedBackup>(
  backups: readonly Backup[],
  chosen: ListedBackup | undefined,
): Backup | undefined {
  const mayBeNewer = ({ keptAt, unreadable }: Backup): boolean => {
    if (!chosen?.set) return true
    // Stores archive by age, so an archived set without a date is older than one that can be read.
    if (keptAt === undefined) return !unreadable?.isArchived
    return !(Date.parse(keptAt) < Date.parse(chosen.keptAt ?? ''))
  }
  return backups.find(backup => backup.unreadable && !backup.set && mayBeNewer(backup))
}

export const showsDataLossOf = ({ assessment }: ListedBackup, parts: readonly string[]): boolean =>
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

export const isTrustedFor = (backupSet: ListedBackup, parts: readonly string[]): boolean =>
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

/**
 * Judges each volume and service of a new backup set by its last copy without a mark.
 * @param declaredParts the parts that the playbook wants in each set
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
    // A swarm that was installed anew owes the data of the one before it, unless that was removed on purpose.
    if (ofSameSwarm.length > 0 || backupSet?.swarm.followsReset) return ofSameSwarm
    return unmarked.filter(older => isBackupOf(backupSet, older.set, 'name'))
  }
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
export function explainShrinking(
  part: StoredDataPart,
  earlierBackups: readonly ListedBackup[],
): string | undefined {
  const isSamePart = ({ name, unit }: StoredDataPart): boolean => name === part.name && unit === part.unit
  const lastBackup = earlierBackups.find(backupSet => backupSet.data.some(isSamePart))
  const lastCount = lastBackup?.data.find(isSamePart)?.count ?? 0
  if (!lastBackup || part.count * 10 >= lastCount) return undefined
  return `${part.name} has ${formatCount(part.count)} ${part.unit}, and had ${formatCount(lastCount)} in set ${lastBackup.name}`
}
