import { isDeepStrictEqual } from 'node:util'
import { createFinding, type Finding } from '../../findings/finding.ts'
import type { Topology } from '../../playbook/topology.ts'
import { type BackupSet, substituteBackupName } from '../../products/backupSets/backupSet.ts'
import { findSnapshotRestore } from './steps.ts'

/** Compares the playbook's command for restoring an image snapshot with the command that is saved in the backup. */
export function checkSnapshotCommand(
  topology: Topology,
  { set: backupName, images }: BackupSet,
): readonly Finding[] {
  if (images?.kind !== 'snapshot') return []
  const path = ['backup', 'images']
  const declared = findSnapshotRestore(topology)
  const stored = `backup ${backupName} names \`${images.restore.join(' ')}\` on ${images.host} to restore its snapshot`
  if (!declared) {
    const help = 'if you trust that command, add it under backup.images.snapshot'
    return [createFinding('RB0531', path, `${stored}, and the playbook has no such command`, help)]
  }
  if (declared.host === images.host && isDeepStrictEqual(declared.restore, images.restore)) return []
  const message = `${stored}, but the playbook's \`${declared.restore.join(' ')}\` runs, on ${declared.host}`
  return [createFinding('RB0554', path, message)]
}

export function reportSkippedSnapshot(
  topology: Topology,
  backupName: string,
  section: 'dtr' | 'registry',
): Finding {
  const snapshot = findSnapshotRestore(topology)
  const message = `the registry still exists, so its images are kept and snapshot ${backupName} is not restored`
  const byHand =
    snapshot &&
    `; to do it anyway, run on ${snapshot.host}: ${substituteBackupName(snapshot.restore, backupName).join(' ')}`
  const help = `restoring the snapshot would delete the images pushed since${byHand ?? ''}`
  return createFinding('RB0535', [section], message, help)
}
