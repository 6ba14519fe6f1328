import type { BackupSummary } from '../../adapters/stores/backupSets.ts'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand, insertPlaybookPath } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { listSwarmIds } from '../../diagnosis/backupFreshness.ts'
import type { DataState } from '../../diagnosis/diagnosis.ts'
import { acceptsLostImages, provesNoImageIsLost } from '../../diagnosis/imageLoss.ts'
import { IMAGES_LOST } from '../../findings/backups.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import type { Facts } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'
import { describeImageLoss } from '../../procedures/backup/lossFindings.ts'
import { wasClusterResetSinceBackup } from '../../procedures/backup/resetNote.ts'
import { findSnapshotRestore } from '../../procedures/restore/steps.ts'
import {
  isSetName,
  RENAME_HELP,
  substituteBackupName,
  type BackupSet,
} from '../../products/backupSets/backupSet.ts'
import { findImageSample, listRegistryAccesses } from '../../products/inventory/facts.ts'
import {
  compareInventories,
  type Comparison,
  formatCount,
  formatTagShare,
  listBrokenTags,
  type ListedTag,
  listUncheckedTags,
  nameSomeTags,
  TAG_IS_GONE,
} from '../../products/inventory/inventory.ts'
import type { ImageLoss } from '../../products/inventory/lossNote.ts'
import { explainBrokenImages } from '../../products/inventory/status.ts'
import { StoreError } from '../../run/store.ts'
import type { Connection } from '../observe/hostSessions.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import { listBackupsToChooseFrom, adviseToMendBackupFirstIfDamaged } from '../observe/restorable.ts'
import type { DataLossReport } from '../observe/observation.ts'
import { hasSoundInventory, readPullableTags } from './assessedBackups.ts'
import { readBackupsQuietly } from './backups.ts'
import { pullAllTags } from './registryHosts.ts'
import { isMarked } from '../../diagnosis/soundBackups.ts'
import { chooseRestore } from '../../diagnosis/chooseRestore.ts'
import { isBackupOf } from '../../diagnosis/backupOwner.ts'
import { findLostStorage, reportLostStorage } from '../../diagnosis/lostStorage.ts'

/**
 * Finds out whether images in the registry were lost, and how to restore them. Any of these counts as a loss:
 * - Some images in a sample cannot be pulled.
 * - The hosts remember an earlier loss, or the registry's storage was wiped.
 * - The registry is empty, although a backup lists image tags.
 */
export async function findLostImages(
  playbook: ValidPlaybook,
  facts: Facts,
  knownLoss: ImageLoss | undefined,
  connection: Connection,
  io: Io,
): Promise<DataLossReport | undefined> {
  const { topology, file } = playbook
  const lostStorage = findLostStorage(topology, facts)
  if (lostStorage) return findBackupForNewStorage(playbook, lostStorage, facts, connection, io)
  const signs = collectSignsOfImageLoss(topology, facts, knownLoss)
  const { unpullableTags, unexpectedPullError, isUnexpectedlyEmpty: isEmpty, unacceptedLoss: loss } = signs
  if (!loss && (!topology.backup || (unexpectedPullError === undefined && !isEmpty))) return undefined
  const listing = await listBackupsToChooseFrom(playbook, connection, io)
  if ('unreadable' in listing) {
    const finding = reportUnreadableStore(listing.unreadable, file)
    const help = `${finding.help ?? ''}: ${listing.unreadable}`
    if (loss) return reportLoss(describeImageLoss(loss), adviseManualRepair(help))
    return isEmpty ? { finding, data: { is: 'intact' } } : undefined
  }
  const accepts = (backup: BackupSummary): boolean =>
    isUnmarkedBackupOfRunningRegistry(topology, facts, backup) && !mayLackLostImagesUnnoticed(backup, loss)
  const source = chooseImageBackup(topology, listing, accepts)
  const tagsOfBackup = source && (await readTagsIfPossible(playbook, source, io))
  // Images were lost earlier, yet a sample of tags looks fine. Pull all tags, since the sample may contain only newer images.
  const isUnclear = loss && unpullableTags?.length === 0
  const tags = isUnclear ? await pullTags(topology, facts, connection) : undefined
  // Compare with the backup's tags.
  // Without a backup, use the tags whose pull got no answer, so that they are reported as unchecked.
  const comparison = tags && compareInventories(tagsOfBackup ?? listUncheckedTags({ tags }), tags)
  const isBackupUnread = source !== undefined && tagsOfBackup === undefined
  if (loss && comparison && !isBackupUnread && provesNoImageIsLost(topology, comparison, tagsOfBackup)) {
    const later = source && chooseRestore(topology, listing, { name: source.name })?.laterImages
    const report = later && (await findLostImagesOfLaterBackup(playbook, later, tags, loss, io))
    return report ?? reportThatImageLossIsOver(loss, source)
  }

  const symptom =
    unexpectedPullError ??
    (isEmpty ? describeEmptiedRegistry(topology, listing, accepts) : describeMissingTags(comparison, source))
  const message = [symptom, loss && describeImageLoss(loss)].filter(Boolean).join('; ')
  if (message === '') return undefined
  const brokenSampleTags = unexpectedPullError === undefined ? undefined : unpullableTags
  const lostTags = comparison ? listRestorableTags(topology, comparison) : brokenSampleTags
  if (source && source.name !== loss?.triedSet && mayBackupContainLostImages(tagsOfBackup, lostTags))
    return adviseToMendBackupFirstIfDamaged(
      { ...reportLoss(message, chooseRestoreOption(topology, source.set, isEmpty, file)), source },
      file,
    )
  // Return nothing for a few images that cannot be pulled. A separate check reports those.
  return loss || isEmpty ? reportLoss(message, adviseManualRepair(NO_BACKUP_HELP)) : undefined
}

/**
 * Reports lost images that only a later backup can restore.
 * This happens when images were lost twice. A backup from between the two losses is flagged as incomplete.
 * Still, it has the only copy of the images that were pushed after the first loss.
 */
async function findLostImagesOfLaterBackup(
  playbook: ValidPlaybook,
  later: BackupSummary & { readonly set: BackupSet },
  tags: readonly ListedTag[],
  loss: ImageLoss,
  io: Io,
): Promise<DataLossReport | undefined> {
  const comparison = compareInventories((await readTagsIfPossible(playbook, later, io)) ?? [], tags)
  const symptom = describeMissingTags(comparison, later)
  if (symptom === undefined) return undefined
  const wayBack =
    later.name === loss.triedSet
      ? adviseManualRepair(NO_BACKUP_HELP)
      : chooseRestoreOption(playbook.topology, later.set, false, playbook.file)
  return { ...reportLoss(`${symptom}; ${describeImageLoss(loss)}`, wayBack), source: later }
}

/**
 * Finds the backup from which to fill a new image storage that replaces an unreachable storage. The old storage may come back, so
 * its images are not considered lost for good yet.
 */
async function findBackupForNewStorage(
  playbook: ValidPlaybook,
  lostStorage: string,
  facts: Facts,
  connection: Connection,
  io: Io,
): Promise<DataLossReport | undefined> {
  const { topology, file } = playbook
  const listing = await listBackupsToChooseFrom(playbook, connection, io)
  if ('unreadable' in listing)
    return { finding: reportUnreadableStore(listing.unreadable, file), data: { is: 'unknown' } }
  const source = chooseImageBackup(topology, listing, one =>
    isUnmarkedBackupOfRunningRegistry(topology, facts, one),
  )
  if (!source) return undefined
  const data: DataState = {
    is: 'lost',
    part: 'images',
    isUnseen: true,
    lostStorage,
    wayBack: { set: source.name },
  }
  const finding = reportLostStorage(topology, lostStorage)
  const help = insertPlaybookPath(finding.help ?? '', file)
  return adviseToMendBackupFirstIfDamaged({ finding: { ...finding, help }, data, source }, file)
}

type BackupTest = (backup: BackupSummary) => boolean

function chooseImageBackup(topology: Topology, backupSets: readonly BackupSummary[], isUsable: BackupTest) {
  const choose = (accepts: BackupTest) => chooseRestore(topology, backupSets, { accepts })?.source
  return choose(backup => isUsable(backup) && backup.set?.images?.kind !== 'elsewhere') ?? choose(isUsable)
}

/** In the result, `unpullableTags` is undefined if the registry's tags could not be sampled. */
function collectSignsOfImageLoss(topology: Topology, facts: Facts, knownLoss: ImageLoss | undefined) {
  const sample = findImageSample(topology, facts)
  const sampledTagCount = sample?.tags?.length
  const doesSampleCoverRegistry = sample?.isWhole === true
  const isRegistryEmpty = doesSampleCoverRegistry && sampledTagCount === 0
  const isLossAccepted = acceptsLostImages(topology)
  return {
    unpullableTags: sample?.tags && listBrokenTags(sample),
    unexpectedPullError: explainBrokenImages(topology, facts),
    isUnexpectedlyEmpty: isRegistryEmpty && !isLossAccepted,
    unacceptedLoss: isLossAccepted ? undefined : knownLoss,
  }
}

const NO_BACKUP_HELP = `check first that the right storage is mounted. No backup can bring the missing images back: push the images that you still have, then accept ${IMAGES_LOST} in the playbook and apply it`

interface RestoreOption {
  readonly help: string
  readonly wayBack: Extract<DataState, { is: 'lost' }>['wayBack']
}

function adviseManualRepair(help: string): RestoreOption {
  return { help, wayBack: { explain: IMAGES_LOST, help } }
}

function reportLoss(message: string, { help, wayBack }: RestoreOption): DataLossReport {
  const finding = createFinding(IMAGES_LOST, [], message, help)
  return { finding, data: { is: 'lost', part: 'images', wayBack } }
}

function reportThatImageLossIsOver(loss: ImageLoss, backup: BackupSummary | undefined): DataLossReport {
  const tags = backup ? `every tag of backup ${backup.name}` : 'every tag'
  const message = `${tags} can be pulled again after this loss: ${describeImageLoss(loss)}`
  const howToDismiss = `to clear this message, make a backup or accept ${IMAGES_LOST}`
  const finding = createFinding('RB1122', [], message, howToDismiss)
  return { finding: { ...finding, severity: 'note' }, data: { is: 'intact' } }
}

function describeEmptiedRegistry(
  topology: Topology,
  backupSets: readonly BackupSummary[],
  isUsable: BackupTest,
): string | undefined {
  const accepts: BackupTest = backup => isUsable(backup) && hasSoundInventory(backup)
  const { name = '', assessment } = chooseRestore(topology, backupSets, { accepts })?.source ?? {}
  if (!assessment?.tags) return undefined
  return `the registry has no images, but had ${formatCount(assessment.tags)} tags when backup ${name} was made: its storage was emptied`
}

function describeMissingTags(
  comparison: Comparison | undefined,
  backupSet: BackupSummary | undefined,
): string | undefined {
  if (!comparison?.missing.length || !backupSet) return undefined
  const { missing, expected } = comparison
  return `${formatTagShare(missing.length, expected)} of backup ${backupSet.name} cannot be pulled: ${nameSomeTags(missing)}`
}

/** Returns undefined if the registry does not list its tags. */
async function pullTags(topology: Topology, facts: Facts, connection: Connection) {
  const [access] = listRegistryAccesses(topology, facts)
  return access && (await pullAllTags(access, connection))?.tags
}

/**
 * Lists the lost tags that restoring the image files could bring back.
 * That does not work for a tag that is missing from DTR's database.
 */
function listRestorableTags({ dtr }: Topology, { missing, otherBroken }: Comparison): readonly ListedTag[] {
  return [...missing.filter(({ fault }) => !dtr || fault !== TAG_IS_GONE), ...otherBroken]
}

/** True if restoring the backup might bring back a lost image. Pass undefined for a list of tags that is unknown. */
function mayBackupContainLostImages(
  backedUpTags?: readonly ListedTag[],
  lostTags?: readonly ListedTag[],
): boolean {
  if (backedUpTags?.length === 0) return false
  if (!backedUpTags || !lostTags) return true
  const tagsAndDigests = new Set(backedUpTags.flatMap(({ tag, digest }) => [tag, digest]))
  return lostTags.some(({ tag, digest }) => tagsAndDigests.has(digest === '' ? tag : digest))
}

function reportUnreadableStore(reason: string, file: string): Finding {
  const message = `the registry has no images, and runbook cannot tell whether it had any, because the backup store cannot be read: ${reason}`
  const help = `make the backup store readable, and test it with \`${formatCommand({ verb: 'backup list', file })}\``
  return createFinding('RB1124', ['backup', 'to'], message, help)
}

function isUnmarkedBackupOfRunningRegistry(topology: Topology, facts: Facts, backup: BackupSummary): boolean {
  const { name, set: backupSet } = backup
  if (isMarked(backup)) return false
  // The check for a reset below applies only to DTR.
  // `runbook reset` deletes DTR's tags, but keeps the open-source registry's images.
  if (!topology.dtr) return backupSet?.registry !== undefined
  const swarmIds = listSwarmIds(topology, facts)
  const isOfRunningDtr = backupSet?.dtr !== undefined && isBackupOf(topology, backupSet, { swarmIds })
  return isOfRunningDtr && !wasClusterResetSinceBackup(topology, facts, name)
}

/**
 * True if images may be missing from this backup although it is not flagged.
 * That happens if the images were lost before the backup, and runbook was killed before it could check the backup.
 */
function mayLackLostImagesUnnoticed(
  { assessment, keptAt: storedAt = '' }: BackupSummary,
  loss: ImageLoss | undefined,
): boolean {
  const wasStoredAfterLoss = loss !== undefined && Date.parse(storedAt) >= Date.parse(loss.since)
  const wasNeverCheckedForLostImages = assessment === undefined
  return wasStoredAfterLoss && wasNeverCheckedForLostImages
}

async function readTagsIfPossible(
  playbook: ValidPlaybook,
  backupSet: BackupSummary,
  io: Io,
): Promise<readonly ListedTag[] | undefined> {
  try {
    return await readBackupsQuietly(playbook, io, ({ store }) => readPullableTags(store, backupSet))
  } catch (error) {
    if (error instanceof StoreError || error instanceof CommandError) return undefined
    throw error
  }
}

function chooseRestoreOption(
  topology: Topology,
  { set: backupName, images }: BackupSet,
  isEmpty: boolean,
  file: string,
): RestoreOption {
  if (images?.kind === 'elsewhere')
    return adviseManualRepair(
      `backup ${backupName} has no copy of the images, but records where they are: ${images.where}`,
    )
  if (images && !isSetName(backupName))
    return adviseManualRepair(`backup '${backupName}' has the images: ${RENAME_HELP}`)
  // Restoring a storage snapshot replaces the whole storage. If DTR is running, or if the registry still has images, the user has
  // to do that by hand.
  if (images?.kind === 'snapshot' && (topology.dtr || !isEmpty)) {
    const declared = findSnapshotRestore(topology)
    const how = declared
      ? `To restore it, run on ${declared.host}: ${substituteBackupName(declared.restore, backupName).join(' ')}`
      : 'The playbook has no command to restore it'
    return adviseManualRepair(
      `snapshot ${backupName} has the images, except any that were pushed after it. ${how}`,
    )
  }
  if (!images) return adviseManualRepair(NO_BACKUP_HELP)
  const restore = formatCommand({ verb: 'restore', file, flags: { backup: backupName } })
  return { help: `backup ${backupName} has the images: run \`${restore}\``, wayBack: { set: backupName } }
}
