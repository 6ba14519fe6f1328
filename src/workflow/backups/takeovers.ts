// Notes which cluster has taken whose place. The store has the notes, and the restic repository passes them on to other controllers.
import { listBackupSummaries, readTakeovers, writeTakeovers } from '../../adapters/stores/backupSets.ts'
import { buildTakeover, listTakeovers } from '../../diagnosis/lineage.ts'
import type { BackupSet } from '../../products/backupSets/backupSet.ts'
import { isSameTakeover, type Takeover } from '../../products/backupSets/takeover.ts'
import type { Store } from '../../run/store.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { formatUtcTime } from '../../views/layout.ts'
import type { ListedBackup } from '../../diagnosis/soundBackups.ts'

export function describeReplacedBackups([newest, ...older]: readonly ListedBackup[]): string {
  const sets = `set ${sanitizeOutput(newest?.name ?? '')}${older.length > 0 ? ` and ${older.length} more were` : ' was'}`
  return `${sets} made by a cluster that a restore had replaced on ${formatUtcTime(newest?.replacedAt ?? '')}. Such a set lacks the successor's data, and is restored only by name`
}

/** Adds to the store's notes those that it lacks, and those that only its sets show, since sets get pruned. Returns all. */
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

/** Returns undefined if the store knows of it already, or if no cluster is replaced. */
export async function findNewTakeover(
  store: Store,
  start: BackupSet,
  by: Pick<Takeover, 'successor' | 'at'>,
): Promise<Takeover | undefined> {
  const backups = await listBackupSummaries(store)
  return buildTakeover(start, by, backups, listTakeovers(backups, await readTakeovers(store)))
}
