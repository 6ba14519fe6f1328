import { listBackupSummaries, type BackupSummary } from '../../adapters/stores/backupSets.ts'
import { isAccepted } from '../../compile/accept.ts'
import { acceptsLostImages, provesNoImageIsLost } from '../../diagnosis/imageLoss.ts'
import { listMarks } from '../../diagnosis/soundBackups.ts'
import { DATA_LOST } from '../../findings/volumes.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listDataItems } from '../../procedures/catalog/endpoints.ts'
import { listMarksOfDoubts } from '../../procedures/status/doubtfulData.ts'
import {
  ASSESSMENT_FILE,
  assessInventory,
  type Assessment,
  hasKeptAtLeastHalfOfTags,
} from '../../products/backupSets/assessment.ts'
import { INVENTORY_FILE } from '../../products/backupSets/backupSet.ts'
import {
  compareInventories,
  type Inventory,
  type ListedTag,
  listPullableTags,
  parseInventory,
  type InventoryFailure,
} from '../../products/inventory/inventory.ts'
import { readLimitedText } from '../../run/bytes.ts'
import { ignoreStoreError, MAX_LIST_BYTES, type Store, StoreError, streamText } from '../../run/store.ts'
import { isBackupOf } from '../../diagnosis/backupOwner.ts'

/**
 * Reads the list of image tags that was saved with a backup. Returns undefined if the backup has no such list.
 * @throws StoreError
 */
export async function readInventory(
  store: Store,
  { name, set: backupSet }: Pick<BackupSummary, 'name' | 'set'>,
): Promise<Inventory | InventoryFailure | undefined> {
  if (backupSet?.inventory !== true) return undefined
  const text = await readLimitedText(store.get(`${name}/${INVENTORY_FILE}`), MAX_LIST_BYTES)
  const inventory = text === undefined ? undefined : parseInventory(text)
  if (inventory !== undefined) return inventory
  throw new StoreError(`${name}/${INVENTORY_FILE} is corrupt`, 'make a new backup')
}

/** Reads the tags that could be pulled when the backup set was made. Returns undefined if they are not known. */
export async function readPullableTags(
  store: Store,
  backupSet: BackupSummary,
): Promise<readonly ListedTag[] | undefined> {
  const inventory = await readInventory(store, backupSet)
  return inventory?.tags && listPullableTags(inventory)
}

/** A backup together with the result of checking it for lost images or data. `examples` names some of the lost image tags. */
export interface AssessedBackup extends BackupSummary {
  readonly isNewlyAssessed?: true
  readonly examples?: string
  /** True if this backup was flagged only because application data is missing, not because images are missing. */
  readonly isMarkedForData?: true
}

/**
 * Lists the backups in the store, newest first, and says for each whether images or data are missing from it. Writes nothing.
 * A backup of this cluster that was never checked for that, such as a drill's backup, is checked now.
 * @param isLossOpen true if images are known to be lost. The newest backup is then flagged unless it has all images.
 */
export async function listAssessedBackups(
  store: Store,
  topology: Topology,
  isLossOpen = false,
): Promise<readonly AssessedBackup[]> {
  const backupSets: AssessedBackup[] = []
  const summaries = await listBackupSummaries(store)
  const newest = summaries.find(({ set: backupSet }) => isBackupOf(topology, backupSet, 'name'))
  for (const summary of summaries.toReversed()) {
    const { set: backupSet, missing, assessment } = summary
    const needsAssessment =
      isBackupOf(topology, backupSet, 'name') && missing.length === 0 && assessment === undefined
    const followsLoss = isLossOpen && summary === newest
    const older = backupSets.filter(one => summary.replacedAt !== undefined || one.replacedAt === undefined)
    // If the backup's list of image tags is unreadable, skip the check for lost images. `runbook backup verify` and
    // `runbook restore` will report the unreadable file.
    const assessed = needsAssessment
      ? await assessBackup(store, summary, older, topology, followsLoss).catch(ignoreStoreError)
      : undefined
    backupSets.unshift(needsAssessment ? markLostAppData(assessed ?? summary, older, topology) : summary)
  }
  return backupSets
}

function markLostAppData(
  summary: AssessedBackup,
  olderBackups: readonly BackupSummary[],
  topology: Topology,
): AssessedBackup {
  const { data, assessment } = summary
  const declaredParts = listDataItems(topology).flatMap(({ name, isDataPart }) => (isDataPart ? name : []))
  const found = listMarks(summary, olderBackups, declaredParts)
  if (data.length === 0 && found.length === 0) return summary
  const losses = isAccepted(topology, DATA_LOST) ? [] : found
  const marks = [...losses, ...listMarksOfDoubts(topology, summary, olderBackups)]
  const isMarkedForData = assessment?.marked === undefined && marks.length > 0
  const marked = marks.map(({ why }) => why).join('; ')
  return {
    ...summary,
    assessment: { format: 'runbook.assessment/1', ...assessment, marks, ...(isMarkedForData && { marked }) },
    isNewlyAssessed: true,
    ...(isMarkedForData && { isMarkedForData }),
  }
}

async function assessBackup(
  store: Store,
  summary: BackupSummary,
  olderBackups: readonly BackupSummary[],
  topology: Topology,
  followsLoss: boolean,
): Promise<AssessedBackup | undefined> {
  const inventory = await readInventory(store, summary)
  if (inventory === undefined && !followsLoss) return undefined
  const lastSoundBackup = olderBackups.find(
    older => hasSoundInventory(older) && isBackupOf(summary.set, older.set, 'registry'),
  )
  const lastInventory =
    lastSoundBackup && (await readInventory(store, lastSoundBackup).catch(ignoreStoreError))
  const earlierBackup =
    lastSoundBackup && lastInventory?.tags
      ? { name: lastSoundBackup.name, inventory: lastInventory }
      : undefined
  const { assessment, examples } = assessInventory(inventory, earlierBackup)
  const { marked: _, ...unmarked } = assessment
  const expectedTags = earlierBackup ? listPullableTags(earlierBackup.inventory) : []
  const isComparable =
    inventory?.tags !== undefined && (earlierBackup !== undefined || lastSoundBackup === undefined)
  const lacksProof =
    followsLoss &&
    !(
      isComparable &&
      provesNoImageIsLost(topology, compareInventories(expectedTags, inventory.tags), expectedTags)
    )
  const lossMark = lacksProof && { marked: 'it was made after a loss of images' }
  const showsLoss = lacksProof || assessment.marked !== undefined
  const keepsTags =
    showsLoss &&
    inventory?.tags &&
    earlierBackup &&
    hasKeptAtLeastHalfOfTags(inventory, earlierBackup.inventory)
  return {
    ...summary,
    assessment: acceptsLostImages(topology)
      ? unmarked
      : { ...lossMark, ...assessment, ...(keepsTags && { keepsTags }) },
    isNewlyAssessed: true,
    ...(examples !== undefined && { examples }),
  }
}

/** True if the backup is complete, has a list of its image tags, and is not flagged as showing a loss. */
export function hasSoundInventory({ missing, assessment }: BackupSummary): boolean {
  return missing.length === 0 && assessment?.tags !== undefined && assessment.marked === undefined
}

export async function saveAssessment(store: Store, name: string, assessment: Assessment): Promise<void> {
  await store.put(`${name}/${ASSESSMENT_FILE}`, streamText(`${JSON.stringify(assessment, null, 2)}\n`))
}
