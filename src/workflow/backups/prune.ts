import type { BackupSummary } from '../../adapters/stores/backupSets.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { listExpiredBackups } from '../../diagnosis/retention.ts'
import type { Retention } from '../../playbook/topology.ts'
import { isSetName, listBackupFiles } from '../../products/backupSets/backupSet.ts'
import { formatCount } from '../../products/inventory/inventory.ts'
import { type Store, StoreError } from '../../run/store.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { isBackupInUse } from './inUse.ts'
import { mustBeNamed } from '../../diagnosis/soundBackups.ts'
import { isBackupOf } from '../../diagnosis/backupOwner.ts'

/**
 * Lists the backups of the cluster that made the new backup. Several clusters may share a backup store.
 * Backups with a name that runbook did not generate are skipped.
 * If a cluster keeps making backups after a restore has replaced it, those backups form a separate group.
 */
function listBackupsOfCluster(
  backupSets: readonly BackupSummary[],
  created: BackupSummary,
): readonly BackupSummary[] {
  return backupSets
    .filter(({ name, set }) => isSetName(name) && isBackupOf(created.set, set, 'exactly'))
    .filter(backupSet => mustBeNamed(backupSet) === mustBeNamed(created))
}

/**
 * Removes the leftovers of killed uploads from the cluster's incomplete backups.
 * That is safe, since a cluster runs one backup at a time.
 */
export async function discardInterruptedUploads(
  store: Store,
  newestFirst: readonly BackupSummary[],
  created: BackupSummary,
): Promise<void> {
  const older = listBackupsOfCluster(newestFirst.slice(newestFirst.indexOf(created) + 1), created)
  for (const backupSet of older) await discardUnfinishedFiles(store, backupSet)
}

export async function discardUnfinishedFiles(
  store: Store,
  { name, set: backupSet, missing }: BackupSummary,
): Promise<void> {
  const files = backupSet && missing.length > 0 ? listBackupFiles(backupSet) : []
  for (const { file } of files) await store.discardUnfinished?.(`${name}/${file}`)
}

/** Deletes the cluster's backups that have expired according to `backup.keep`, and returns the deleted backups. */
export async function pruneOlderBackups(
  store: Store,
  backupSets: readonly BackupSummary[],
  created: BackupSummary,
  keep: Retention,
  io: Io,
): Promise<readonly BackupSummary[]> {
  const parts = created.data.map(({ name }) => name)
  const getTimeMs = ({ keptAt = '' }: BackupSummary): number => Date.parse(keptAt) || 0
  // If several backups have the same timestamp, treat the backup that was just created as the newest.
  const newestFirst = listBackupsOfCluster(backupSets, created).toSorted(
    (a, b) => getTimeMs(b) - getTimeMs(a) || Number(b === created) - Number(a === created),
  )
  const unwanted = listExpiredBackups(newestFirst, keep, parts)
  // Never delete the new backup. It may not have the latest date, if a clock was once wrong.
  const expired = await withoutBackupsInUse(
    store,
    unwanted.filter(backupSet => backupSet !== created),
    io,
  )
  for (const [index, { name }] of expired.entries()) {
    try {
      await store.remove(name)
    } catch (error) {
      // The new backup is complete, so missing permission to delete must not make it look failed.
      if (!(error instanceof StoreError)) throw error
      io.err(
        `warning: the new backup is complete, but backup ${name} and older ones were not removed: ${sanitizeOutput(error.message)}\n  = help: allow runbook to delete in the store, or leave out backup.keep and let the store expire old backups, but never the files of a restic repository\n`,
      )
      return expired.slice(0, index)
    }
    io.err(`removed the old backup ${name}: only ${describeRetention(keep)} backups are kept\n`)
  }
  return expired
}

/**
 * Filters out a backup that is being restored right now. All newer backups are filtered out too, because the restore may take
 * newer copies of some data from them.
 */
async function withoutBackupsInUse(store: Store, newestFirst: readonly BackupSummary[], io: Io) {
  for (const [index, { name }] of [...newestFirst.entries()].toReversed()) {
    if (!(await isBackupInUse(store, name, io))) continue
    io.err(`backup ${name} is not deleted this time, because a restore or a drill is using it\n`)
    return newestFirst.slice(index + 1)
  }
  return newestFirst
}

function describeRetention(keep: Retention): string {
  if (typeof keep === 'number') return `the newest ${formatCount(keep)} complete`
  const rules = Object.entries(keep).map(([rule, count]) => `${formatCount(count)} ${rule}`)
  return rules.join(' and ')
}
