import { scriptOp } from '../../os/scriptCall.ts'
import type { Op, Step } from '../../plan/step.ts'
import { archiveFileName, namePartFile, type StoredDataPart } from '../../products/backupSets/backupSet.ts'
import { ARCHIVE_TIMEOUT_SECONDS } from '../../products/backupSets/limits.ts'
import { findDownloadedFile } from '../../products/backupSets/snapshot.ts'
import { buildFetchSnapshotOp, CHECK_BLOBS } from '../../products/restic/commands.ts'
import { buildFetchArchiveOp, getDataPathInStore, restoreFolderOf, type RestoreSource } from './steps.ts'

export function buildFetchDataOp(source: RestoreSource, part: StoredDataPart, to: string): Op {
  const { sha256, snapshot } = part
  const fetch = getDataPathInStore(source, part)
  if (snapshot) return buildFetchSnapshotOp(source.restic, 'fetch-file', snapshot, fetch, [to, snapshot.path])
  return { fetch, to, mode: '0600', sha256, store: source.store, timeoutSeconds: ARCHIVE_TIMEOUT_SECONDS }
}

/**
 * Builds the download of a volume's backup. If the backup is a restic snapshot of the volume's files, restic writes the files (or
 * just `path`) straight into the new volume, and the archive file is left empty.
 */
export function buildFetchVolumeOp(
  source: RestoreSource,
  part: StoredDataPart,
  volume: string,
  archive: string,
  path = '',
): Op {
  const { snapshot } = part
  if (snapshot?.kind !== 'folder') return buildFetchDataOp(source, part, archive)
  const args = [volume, archive, snapshot.path, path]
  return buildFetchSnapshotOp(source.restic, 'fetch-volume', snapshot, getDataPathInStore(source, part), args)
}

/**
 * Builds the commands that download the backed-up images as images.tar. restic may write the layers straight into the registry's
 * storage. images.tar then contains only links to the layers.
 * @param storageArgs the arguments of fetchBlobs.sh
 */
export function buildFetchImagesOps(
  source: RestoreSource,
  storageArgs: readonly string[],
  archive = `${restoreFolderOf(source)}/${archiveFileName('images')}`,
): readonly Op[] {
  const { restic, imagesSnapshot: resticSnapshot, set: manifest } = source
  if (!resticSnapshot)
    return [buildFetchArchiveOp(source, 'images'), ...buildCheckBlobsOps(source, storageArgs)]
  const { set: backupName } = manifest
  const pointerFile = `${backupName}/${namePartFile(manifest, 'images')}`
  const archiveArgs = [archive, resticSnapshot.path]
  const fetchArchive = buildFetchSnapshotOp(restic, 'fetch-file', resticSnapshot, pointerFile, archiveArgs)
  const doesArchiveIncludeLayers = resticSnapshot.kind !== 'images'
  if (doesArchiveIncludeLayers) return [fetchArchive]
  return [fetchArchive, buildFetchSnapshotOp(restic, 'fetch-blobs', resticSnapshot, pointerFile, storageArgs)]
}

/**
 * Builds the command that sets aside half-written image layers before the images are unpacked.
 * Only an earlier, failed restore with restic can have left such layers, so without restic there is no command.
 */
export function buildCheckBlobsOps({ restic }: RestoreSource, storageArgs: readonly string[]): readonly Op[] {
  return restic ? [scriptOp(CHECK_BLOBS, 'runbook-check-blobs', storageArgs, ARCHIVE_TIMEOUT_SECONDS)] : []
}

/**
 * Splits a restore step in two, so that the download can run before the services are stopped.
 * The remaining step still has its download command, but skips it if the file is already on the host.
 * @param prepare the commands that make room for the file
 */
export function splitOffDownload(
  step: Step,
  data: string,
  prepare: readonly Op[] = [],
): { readonly download?: Step; readonly load: Step } {
  const fetch = step.run.find(findDownloadedFile)
  if (!fetch) return { load: step }
  const { notes: _, mayPrint: __, ...common } = step
  return {
    download: {
      ...common,
      id: step.id.replace(step.kind, 'restore.download'),
      kind: 'restore.download',
      title: `Download ${data} to ${step.host}`,
      run: [...prepare, fetch],
      goal: [],
      onlyFor: step.goal,
    },
    load: { ...step, run: step.run.map(op => (op === fetch ? withReuse(op) : op)) },
  }
}

function withReuse(op: Op): Op {
  if ('exec' in op) return { ...op, exec: { ...op.exec, env: { ...op.exec.env, RB_RESTIC_REUSES: 'yes' } } }
  return 'fetch' in op ? { ...op, reuses: true } : op
}
