import { scriptOp } from '../../os/scriptCall.ts'
import { stepDefaults } from '../../os/steps.ts'
import type { Step } from '../../plan/step.ts'
import { buildArchiveUploadedCheck } from '../../products/backupSets/facts.ts'
import { MARK_UPLOADED } from '../../products/backupSets/scripts.ts'
import { INVENTORY_FILE } from '../../products/backupSets/backupSet.ts'
import {
  buildImageInventoryCommand,
  findStorageArgs,
  type RegistryAccess,
} from '../../products/inventory/facts.ts'
import type { BackupContext } from './plan.ts'
import { ARCHIVE_TIMEOUT_SECONDS } from '../../products/backupSets/limits.ts'

/**
 * Builds the step that lists the registry's tags.
 * It runs before the images are archived, so that the backup has every listed tag.
 */
export function buildInventoryStep(
  { folder, set: backupSet, spec, topology }: BackupContext,
  { host, args }: RegistryAccess,
): Step {
  const file = `${folder}/${INVENTORY_FILE}`
  const timeoutSeconds = ARCHIVE_TIMEOUT_SECONDS
  const storageArgs = findStorageArgs(topology)
  return {
    ...stepDefaults,
    id: `backup.inventory@${host}`,
    kind: 'backup.inventory',
    title: `Check on ${host} that every image tag ${storageArgs ? 'has all its layers' : 'can be pulled'}`,
    section: 'Backup',
    host,
    needs: [],
    run: [
      { exec: buildImageInventoryCommand({ ...args, ...storageArgs }, 'all', file), timeoutSeconds },
      { keep: file, as: `${backupSet.set}/${INVENTORY_FILE}`, store: spec.store, timeoutSeconds },
      scriptOp(MARK_UPLOADED, 'runbook-backup-kept', [folder, INVENTORY_FILE], 60),
    ],
    goal: [buildArchiveUploadedCheck(host, folder, INVENTORY_FILE)],
    withinSeconds: 10,
    takes: { p50Seconds: 10, p90Seconds: 900 },
  }
}
