// Updates the backup records on the hosts: small JSON files that note lost data, damage and test results for each backup.
// The hosts keep these records because `runbook status` may have no access to the backup store.
import { basename } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import {
  findRepositoryHealth,
  listBackupRecordQueries,
  listRepositoryHealthQueries,
} from '../../diagnosis/backupFreshness.ts'
import { lookUpAnswer } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { Caveat, Mark } from '../../products/backupSets/assessment.ts'
import { BACKUP_RECORDS_DIR, type BackupRecord } from '../../products/backupSets/facts.ts'
import { stripFileEnding } from '../../products/backupSets/snapshot.ts'
import type { Trials } from '../../products/backupSets/trials.ts'
import {
  getHealthNotePath,
  type RepositoryHealth,
  UNCHECKED_REPOSITORY,
} from '../../products/restic/health.ts'
import type { Connection } from '../observe/hostSessions.ts'
import { readFactsAfresh, writeNote } from '../observe/knownLoss.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import { withConnectionToHosts } from './registryHosts.ts'

/** Returns the backup records to write to one host. It gets that host's current records, and the records of all hosts. */
type RecordChange = (
  records: readonly BackupRecord[],
  ofAllHosts: readonly BackupRecord[],
) => readonly BackupRecord[]

export function recordBackupFlawsOnHosts(
  topology: Topology,
  backupName: string,
  { marks: dataLosses, caveats }: { readonly marks: readonly Mark[]; readonly caveats: readonly Caveat[] },
  connection: Connection,
  io: Io,
): Promise<void> {
  return updateBackupRecords(topology, connection, io, records => {
    const hasFlaws = dataLosses.length > 0 || caveats.length > 0
    const mustClearEarlierLoss = records.some(({ marks: earlierDataLosses }) => earlierDataLosses?.length)
    if (!hasFlaws && !mustClearEarlierLoss) return []
    const recordsOfBackup = records.filter(record => record.set === backupName)
    return recordsOfBackup.map(record => ({ ...record, marks: dataLosses, caveats }))
  })
}

/**
 * Clears the hosts' warning about lost application data, once that data has been restored from another backup.
 * @param restoredFiles the files that the restore has read, as paths in the backup store
 */
export function clearLossMarksOfRestoredFiles(
  playbook: ValidPlaybook,
  restoredFiles: readonly string[],
  io: Io,
): Promise<void> {
  return tryToUpdateRecords(playbook, io, records =>
    records.flatMap(record => {
      const restoredFromOtherBackups = restoredFiles
        .filter(path => !path.startsWith(`${record.set}/`))
        .map(path => stripFileEnding(basename(path)))
      const losses = record.marks ?? []
      const remainingLosses = losses.filter(
        ({ file }) => !restoredFromOtherBackups.includes(stripFileEnding(file)),
      )
      return remainingLosses.length === losses.length ? [] : [{ ...record, marks: remainingLosses }]
    }),
  )
}

/**
 * Saves on the hosts which volumes were restored with data missing, replacing what earlier restores saved for the same volumes.
 * The list goes into each host's newest backup record.
 */
export function recordIncompleteRestores(
  playbook: ValidPlaybook,
  restored: readonly string[],
  incompleteNow: readonly string[],
  io: Io,
): Promise<void> {
  return tryToUpdateRecords(playbook, io, records =>
    records.flatMap((record, index) => {
      const { incomplete: before = [] } = record
      const incomplete = [
        ...before.filter(part => !restored.includes(part)),
        ...(index === 0 ? incompleteNow : []),
      ]
      return isDeepStrictEqual(before, incomplete) ? [] : { ...record, incomplete }
    }),
  )
}

/**
 * At first, only the manager on which a restore began knows about the restore. This copies that manager's entry to the other
 * hosts, so that the information survives if the manager is lost.
 */
export function copyRestoreRecordToAllHosts(
  playbook: ValidPlaybook,
  backupName: string,
  io: Io,
): Promise<void> {
  return tryToUpdateRecords(playbook, io, (records, ofAllHosts) => {
    if (records.some(record => record.set === backupName)) return []
    return ofAllHosts.filter(record => record.set === backupName && record.restored).slice(0, 1)
  })
}

/**
 * Tells the hosts whether a backup is damaged.
 * @param damage the problem that verifying the backup has found, or undefined if the backup is intact again
 */
export function recordBackupDamageOnHosts(
  playbook: ValidPlaybook,
  backupName: string,
  damage: string | undefined,
  io: Io,
): Promise<void> {
  return tryToUpdateRecords(playbook, io, records => {
    const outdated = records.filter(
      record => record.set === backupName && record.complete && record.damage !== damage,
    )
    return outdated.map(({ damage: _, ...record }) => ({
      ...record,
      verified: damage === undefined,
      ...(damage !== undefined && { damage }),
    }))
  })
}

export function recordRestoreTrialsOnHosts(
  playbook: ValidPlaybook,
  backupName: string,
  trials: Trials,
  io: Io,
): Promise<void> {
  return tryToUpdateRecords(playbook, io, records =>
    records
      .filter(record => record.set === backupName)
      .map(record => ({ ...record, trials: { ...record.trials, ...trials } })),
  )
}

/**
 * Saves on the hosts that a backup has failed. If `runbook resume` later completes the backup, it overwrites this entry.
 * @param hasBegun false if the backup has not changed any host yet. Hosts without earlier backups are then left untouched.
 */
export function recordFailedBackupOnHosts(
  playbook: ValidPlaybook,
  backupName: string,
  hasBegun: boolean,
  io: Io,
): Promise<void> {
  const failure = { set: backupName, cluster: playbook.topology.name, complete: false, ageSeconds: 0 }
  return tryToUpdateRecords(playbook, io, records => {
    const isAlreadyRecorded = records.some(record => record.set === backupName)
    const isHostUntouchedByBackups = !hasBegun && records.length === 0
    return isAlreadyRecorded || isHostUntouchedByBackups ? [] : [failure]
  })
}

/**
 * Updates the file in which the hosts track the restic repository's health, and returns its contents. Hosts that are new or were
 * down get the current file too.
 */
export async function updateRepositoryHealth(
  playbook: ValidPlaybook,
  change: (health: RepositoryHealth) => Partial<RepositoryHealth>,
  io: Io,
): Promise<RepositoryHealth> {
  const { topology } = playbook
  if (!topology.backup?.restic) return UNCHECKED_REPOSITORY
  const path = getHealthNotePath(topology.name, topology.backup.restic)
  return withConnectionToHosts(playbook, [], io, async connection => {
    const queries = listRepositoryHealthQueries(topology)
    const facts = await readFactsAfresh(queries, connection)
    const before = findRepositoryHealth(topology, facts) ?? UNCHECKED_REPOSITORY
    const changed = { ...before, ...change(before) }
    const content = isDeepStrictEqual(changed, before)
      ? before
      : { ...changed, revision: before.revision + 1 }
    for (const query of queries) {
      const note = lookUpAnswer(query, facts)
      const isOutdated = note !== undefined && (note?.revision ?? 0) < content.revision
      if (isOutdated) await writeNote(query.host, { path, content, mode: '0600' }, connection, io)
    }
    return content
  })
}

export const readRepositoryHealth = (playbook: ValidPlaybook, io: Io) =>
  updateRepositoryHealth(playbook, () => ({}), io)

/** Only warns on failure, so that the command still succeeds if this machine cannot log in to the hosts. */
async function tryToUpdateRecords(playbook: ValidPlaybook, io: Io, change: RecordChange): Promise<void> {
  try {
    await withConnectionToHosts(playbook, [], io, connection =>
      updateBackupRecords(playbook.topology, connection, io, change),
    )
  } catch (error) {
    if (!(error instanceof CommandError)) throw error
    io.err(`warning: the hosts' record of the backup was not updated: ${error.message}\n`)
  }
}

async function updateBackupRecords(
  topology: Topology,
  connection: Connection,
  io: Io,
  change: RecordChange,
): Promise<void> {
  const queries = listBackupRecordQueries(topology)
  const facts = await readFactsAfresh(queries, connection)
  const ofAllHosts = queries.flatMap(query => lookUpAnswer(query, facts) ?? [])
  for (const query of queries) {
    const records = lookUpAnswer(query, facts)
    if (!records) continue
    for (const { ageSeconds: _, ...record } of change(records, ofAllHosts)) {
      const note = { path: `${BACKUP_RECORDS_DIR}/${record.set}.json`, content: record, mode: '0600' }
      await writeNote(query.host, note, connection, io)
    }
  }
}
