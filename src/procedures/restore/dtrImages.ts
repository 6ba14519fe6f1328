import type { Context } from '../../compile/product.ts'
import { findRecordedImageLoss } from '../../diagnosis/imageLoss.ts'
import { scriptOp } from '../../os/scriptCall.ts'
import type { Step, StepId, Op } from '../../plan/step.ts'
import type { ReplicaSpec, Topology } from '../../playbook/topology.ts'
import { MARK_IMAGES_RESTORED, RESTORE_IMAGES } from '../../products/backupSets/scripts.ts'
import { findImageSample } from '../../products/inventory/facts.ts'
import { listBrokenTags } from '../../products/inventory/inventory.ts'
import { ARCHIVE_TIMEOUT_SECONDS } from '../../products/backupSets/limits.ts'
import { buildFetchImagesOps } from './download.ts'
import {
  buildRequireDiskSpaceOp,
  buildRestoreSnapshotStep,
  findSnapshotRestore,
  imageRestoreDefaults,
  restoreFolderOf,
  type RestoreSource,
} from './steps.ts'
import { nameStorage } from '../../products/backupSets/backupSet.ts'
import { toDirectlyAccessibleStorage } from '../../products/storage/target.ts'
import { MOUNT_SCRIPT } from '../../steps/kinds/mount.ts'

/**
 * Builds the step that restores DTR's images.
 * The DTR replica must already be running, unless the storage is a folder on the host.
 */
export function buildRestoreImageSteps(
  { topology, facts }: Context,
  source: RestoreSource,
  replica: ReplicaSpec,
  needs: readonly StepId[],
): readonly Step[] {
  const { images } = source.set
  const folder = restoreFolderOf(source)
  const { host, id } = replica
  const goal = [{ fact: 'backup.part', host, args: { folder, file: 'images.restored' }, is: { kept: true } }]
  const snapshot = findSnapshotRestore(topology)
  if (images?.kind === 'snapshot' && snapshot) {
    const step = buildRestoreSnapshotStep(source, snapshot, needs)
    const markRestored = scriptOp(MARK_IMAGES_RESTORED, 'runbook-restore-mark', [folder, id], 60)
    return [{ ...step, run: [...step.run, { ...markRestored, on: host }], goal, withinSeconds: 10 }]
  }
  if (images?.kind !== 'copy') return []
  const storageArgs = [id, topology.storage.kind === 'path' ? topology.storage.path : '']
  // An earlier restore leaves a marker file that normally makes this step count as done.
  // Ignore the marker if images were lost since.
  const isDamaged =
    listBrokenTags({ tags: findImageSample(topology, facts)?.tags ?? [] }).length > 0 ||
    findRecordedImageLoss(topology, facts) !== undefined
  return [
    {
      ...imageRestoreDefaults,
      id: `restore.images@${host}`,
      kind: 'restore.images',
      title: `Restore the missing images from backup ${source.set.set} on ${host}`,
      host,
      needs,
      goal: isDamaged ? [] : goal,
      run: buildUnpackOps(source, storageArgs),
      withinSeconds: 10,
    },
  ]
}

function buildUnpackOps(source: RestoreSource, storageArgs: readonly string[]): readonly Op[] {
  const folder = restoreFolderOf(source)
  return [
    buildRequireDiskSpaceOp(folder, source.imagesMb),
    ...buildFetchImagesOps(source, storageArgs),
    scriptOp(RESTORE_IMAGES, 'runbook-restore-images', [folder, ...storageArgs], ARCHIVE_TIMEOUT_SECONDS),
  ]
}

const TEMPORARY_MOUNT = '/run/runbook-new-storage'

/** Builds the step that restores the images into a new folder or NFS export, before DTR is switched to that storage. */
export function buildFillNewStorageStep(
  { storage }: Topology,
  source: RestoreSource,
  { host, id }: ReplicaSpec,
): Step {
  const target = toDirectlyAccessibleStorage(storage)
  const mount = (...args: readonly string[]) =>
    scriptOp(MOUNT_SCRIPT, 'runbook-step-mount', [TEMPORARY_MOUNT, ...args], 120)
  const unmount = mount('', '', '')
  const unpack = buildUnpackOps(source, [id, target?.kind === 'path' ? target.path : TEMPORARY_MOUNT])
  return {
    ...imageRestoreDefaults,
    id: `restore.images@${host}`,
    kind: 'restore.images',
    title: `Add the images of backup ${source.set.set} to ${nameStorage(storage)}`,
    host,
    needs: [],
    run:
      target?.kind === 'nfs'
        ? [
            unmount,
            mount(`${target.server}:${target.export}`, 'nfs', `${target.options || 'defaults'},noauto`),
            ...unpack,
            unmount,
          ]
        : unpack,
    goal: [],
    withinSeconds: 10,
  }
}
