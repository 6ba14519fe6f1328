import type { Check, HostName, Json, Op, Step, StepId } from '../../../plan/step.ts'
import { stepDefaults } from '../../os/steps.ts'
import { buildArchiveUploadedCheck, BACKUP_RECORDS_DIR } from '../facts.ts'
import type { BackupContext } from '../plan.ts'
import {
  type BackupSet,
  archiveFileName,
  type PartName,
  expectedArchiveContents,
  expectedSetFields,
} from '../set.ts'

/** Timeout for operations on archives, which can be many gigabytes. */
export const ARCHIVE_TIMEOUT_SECONDS = 12 * 3600

/** Returns the record that managers keep of a set. A `restored` set does not count as a fresh backup. */
export function buildBackupRecord(set: BackupSet, restored?: true): { readonly [key: string]: Json } {
  return {
    set: set.set,
    complete: true,
    verified: true,
    parts: set.parts,
    swarm: set.swarm.clusterId,
    versions: set.versions,
    ...(restored && { restored }),
  }
}

/** Returns the step that reads the whole set back, verifies it, and records it on every manager. */
export function buildVerifyBackupStep(backup: BackupContext, needs: readonly StepId[]): Step {
  const { manager, managers, set, spec, folder, registry, open } = backup
  const record = buildBackupRecord(set)
  const hosts: { readonly [part in PartName]: HostName } = {
    papers: manager,
    swarm: backup.swarmHost ?? manager,
    ucp: manager,
    dtr: registry?.replica.host ?? manager,
    images: registry?.replica.host ?? open?.host ?? manager,
  }
  return {
    ...stepDefaults,
    id: `backup.verify@${manager}`,
    kind: 'backup.verify',
    title: `Read all of set ${set.set} back, and mark it complete`,
    section: 'Backup',
    host: manager,
    needs,
    requires: set.parts.map(part => buildArchiveUploadedCheck(hosts[part], folder, archiveFileName(part))),
    run: [
      {
        prove: [
          { name: `${set.set}/set.json`, proof: expectedSetFields },
          ...set.parts.map(part => ({
            name: `${set.set}/${archiveFileName(part)}`,
            proof: expectedArchiveContents(part, set, spec.passphrase),
          })),
        ],
        manifest: `${set.set}/SHA256SUMS`,
        store: spec.store,
        timeoutSeconds: ARCHIVE_TIMEOUT_SECONDS,
      },
      ...managers.map((on): Op => ({
        write: `${BACKUP_RECORDS_DIR}/${set.set}.json`,
        content: `${JSON.stringify(record)}\n`,
        mode: '0600',
        on,
      })),
    ],
    goal: managers.map((host): Check => ({
      fact: 'backup.set',
      host,
      args: { set: set.set },
      is: { complete: true, verified: true },
    })),
    withinSeconds: 10,
    takes: { p50Seconds: 60, p90Seconds: 3600 },
  }
}
