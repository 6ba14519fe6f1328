import { stepDefaults } from '../../os/steps.ts'
import type { HostName, Json, Op, Step } from '../../plan/step.ts'
import { buildArchiveUploadedCheck, BACKUP_RECORDS_DIR } from '../../products/backupSets/facts.ts'
import { ARCHIVE_TIMEOUT_SECONDS } from '../../products/backupSets/limits.ts'
import {
  type BackupSet,
  namePartFile,
  type PartName,
  listBackupFiles,
} from '../../products/backupSets/backupSet.ts'
import type { BackupContext } from './plan.ts'

/**
 * Builds the JSON record of a backup that each manager keeps.
 * @param restored true if a restore writes the record; runbook then does not count it as a recent backup
 */
export function buildBackupRecord(backupSet: BackupSet, restored?: true): { readonly [key: string]: Json } {
  return {
    set: backupSet.set,
    cluster: backupSet.cluster,
    complete: true,
    verified: true,
    parts: backupSet.parts,
    swarm: backupSet.swarm.clusterId,
    versions: backupSet.versions,
    ...(backupSet.swarm.host !== '' && { manager: backupSet.swarm.host }),
    ...(backupSet.dtr && { replica: backupSet.dtr.replicaId }),
    ...(backupSet.data && { data: backupSet.data.map(({ name }) => name) }),
    ...(backupSet.restic && { restic: backupSet.restic }),
    ...(restored && { restored }),
  }
}

/** Builds the step that reads all archives back from the backup store, verifies them, and records the backup on every manager. */
export function buildVerifyBackupStep(backup: BackupContext): Step {
  const { manager, managers, set: backupSet, spec, folder, dtrSource, openRegistry } = backup
  const record = buildBackupRecord(backupSet)
  const verified = { complete: true, verified: true }
  const hosts: { readonly [part in PartName]: HostName } = {
    papers: manager,
    swarm: backup.swarmHost ?? manager,
    ucp: manager,
    dtr: dtrSource?.replica.host ?? manager,
    images: dtrSource?.replica.host ?? openRegistry?.host ?? manager,
  }
  return {
    ...stepDefaults,
    id: `backup.verify@${manager}`,
    kind: 'backup.verify',
    title: `Verify ${backupSet.restic ? 'the files' : 'all'} of backup ${backupSet.set}, and mark it complete`,
    section: 'Backup',
    host: manager,
    needs: [],
    requires: [
      ...backupSet.parts.map(part =>
        buildArchiveUploadedCheck(hosts[part], folder, namePartFile(backupSet, part)),
      ),
      ...(backupSet.data ?? []).map(({ host, file }) => buildArchiveUploadedCheck(host, folder, file)),
    ],
    run: [
      {
        prove: listBackupFiles(backupSet, spec.passphrase).map(({ file, proof }) => ({
          name: `${backupSet.set}/${file}`,
          proof,
        })),
        manifest: `${backupSet.set}/SHA256SUMS`,
        store: spec.store,
        timeoutSeconds: ARCHIVE_TIMEOUT_SECONDS,
      },
      ...managers.map((on): Op => ({
        write: `${BACKUP_RECORDS_DIR}/${backupSet.set}.json`,
        content: `${JSON.stringify(record)}\n`,
        mode: '0600',
        on,
      })),
    ],
    goal: managers.map(host => ({ fact: 'backup.set', host, args: { set: backupSet.set }, is: verified })),
    withinSeconds: 10,
    takes: { p50Seconds: 60, p90Seconds: 3600 },
  }
}
