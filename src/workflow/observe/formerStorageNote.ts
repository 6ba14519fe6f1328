/**
 * After a backup is restored into a new image storage, the old storage may still have images that were pushed after the backup.
 * This module saves the old storage's name on the hosts, so that `runbook status` keeps checking that storage for such images.
 */
import type { Io } from '../../adapters/terminal/io.ts'
import { isAccepted } from '../../compile/accept.ts'
import { findNewestImageLossNote } from '../../diagnosis/imageLoss.ts'
import type { Facts } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'
import { type BackupSet, nameStorage } from '../../products/backupSets/backupSet.ts'
import type { Connection } from './hostSessions.ts'
import { readRecordedImageLoss, writeImageLossRecord } from './knownLoss.ts'

const STORAGE_SWITCH_WITHOUT_IMAGES = 'RB1057'

/**
 * After a restore, saves on the hosts which image storage the registry used before.
 * Normally that is the storage that the backup was made from.
 * If that storage is still in use, the backup may name an earlier one.
 */
export async function recordFormerStorage(
  topology: Topology,
  backedUp: BackupSet['registry'],
  connection: Connection,
  io: Io,
): Promise<void> {
  const hasMovedSinceBackup = backedUp?.storage !== nameStorage(topology.storage)
  const formerStorage = hasMovedSinceBackup ? backedUp?.storage : backedUp.formerStorage
  if (formerStorage === undefined || isAccepted(topology, STORAGE_SWITCH_WITHOUT_IMAGES)) return
  const { facts, loss } = await readRecordedImageLoss(topology, connection)
  await writeImageLossRecord(topology, facts, { loss, formerStorage }, connection, io)
}

/**
 * Copies the name of the old image storage to the registry hosts that lack it, so that it survives the loss of the hosts that
 * have it now.
 */
export async function spreadFormerStorageNote(
  topology: Topology,
  facts: Facts,
  connection: Connection,
  io: Io,
): Promise<void> {
  const { loss, formerStorage } = findNewestImageLossNote(topology, facts) ?? {}
  if (formerStorage !== undefined)
    await writeImageLossRecord(topology, facts, { loss, formerStorage }, connection, io)
}
