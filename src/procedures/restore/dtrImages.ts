import type { Context } from '../../compile/product.ts'
import { findRecordedImageLoss } from '../../diagnosis/imageLoss.ts'
import { scriptOp } from '../../os/scriptCall.ts'
import type { Step, StepId } from '../../plan/step.ts'
import type { ReplicaSpec } from '../../playbook/topology.ts'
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

/** Builds the step that restores DTR's images. Unless they are kept in a path of the host, the replica must run by then. */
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
  // The note of an earlier restore says nothing of files that were lost since.
  const isDamaged =
    listBrokenTags({ tags: findImageSample(topology, facts)?.tags ?? [] }).length > 0 ||
    findRecordedImageLoss(topology, facts) !== undefined
  return [
    {
      ...imageRestoreDefaults,
      id: `restore.images@${host}`,
      kind: 'restore.images',
      title: `Restore missing images from set ${source.set.set} to where ${host} keeps them`,
      host,
      needs,
      goal: isDamaged ? [] : goal,
      run: [
        buildRequireDiskSpaceOp(folder, source.imagesMb),
        ...buildFetchImagesOps(source, storageArgs),
        scriptOp(RESTORE_IMAGES, 'runbook-restore-images', [folder, ...storageArgs], ARCHIVE_TIMEOUT_SECONDS),
      ],
      withinSeconds: 10,
    },
  ]
}
