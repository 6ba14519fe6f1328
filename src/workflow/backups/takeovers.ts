// When a restore replaces an old cluster with a new cluster, we call that a takeover. Takeovers are saved in the backup store,
// and reach other machines that run runbook through the restic repository.
import { listBackupSummaries, readTakeovers, writeTakeovers } from '../../adapters/stores/backupSets.ts'
import { buildTakeover, listTakeovers } from '../../diagnosis/lineage.ts'
import type { BackupSet } from '../../products/backupSets/backupSet.ts'
import { isSameTakeover, type Takeover } from '../../products/backupSets/takeover.ts'
import type { Store } from '../../run/store.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { formatUtcTime } from '../../views/layout.ts'
import type { ListedBackup } from '../../diagnosis/soundBackups.ts'

export function describeReplacedBackups([newest, ...older]: readonly ListedBackup[]): string {
  const sets = `backup ${sanitizeOutput(newest?.name ?? '')}${older.length > 0 ? ` and ${older.length} more were` : ' was'}`
  return `${sets} made by a cluster that a restore had replaced on ${formatUtcTime(newest?.replacedAt ?? '')}. Such a backup does not have the new cluster's data, and is restored only if you name it`
}

/**
 * Saves in the backup store that one cluster has replaced another (a takeover). Takeovers that can be inferred from the existing
 * backups are saved too, since these backups will eventually be pruned. Returns all known takeovers.
 */
export async function addTakeovers(
  store: Store,
  newestFirst: readonly ListedBackup[],
  takeovers: readonly Takeover[],
): Promise<readonly Takeover[]> {
  const stored = await readTakeovers(store)
  const lacking = takeovers.filter(one => !stored.some(known => isSameTakeover(known, one)))
  const all = listTakeovers(newestFirst, [...stored, ...lacking])
  if (all.length > stored.length) await writeTakeovers(store, all)
  return all
}

/**
 * Builds the entry which says that a cluster, restored from the backup `start`, has replaced other clusters. Returns undefined if
 * it has replaced no cluster, or if the backup store already has that entry.
 */
export async function findNewTakeover(
  store: Store,
  start: BackupSet,
  by: Pick<Takeover, 'successor' | 'at'>,
): Promise<Takeover | undefined> {
  const backups = await listBackupSummaries(store)
  return buildTakeover(start, by, backups, listTakeovers(backups, await readTakeovers(store)))
}
