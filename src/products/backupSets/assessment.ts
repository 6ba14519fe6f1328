import {
  CHANGED_DURING_COPY,
  COUNT_FAILED,
  DATABASE_CHANGED,
  DUMP_LACKS,
  LOGIN_REFUSED,
  UNCHECKED_PIPE,
} from '../../findings/volumes.ts'
import {
  compareInventories,
  formatTagShare,
  formatCount,
  type Inventory,
  listBrokenTags,
  listUncheckedTags,
  nameSomeTags,
  type InventoryFailure,
} from '../inventory/inventory.ts'
import type { StoredDataPart } from './backupSet.ts'

/**
 * The file in a backup that says whether the backup shows signs of data loss.
 * It contains no image names, and can be read without the encryption key.
 */
export const ASSESSMENT_FILE = 'assessment.json'

/** A sign, found in a backup, that one volume or service has lost data. */
export type Mark = {
  /** The name of the volume or service, such as 'volume shop_orders'. `file` is the backup file that holds its data. */
  readonly part: string
  readonly file: string
  readonly why: string
  /** True if the data is much smaller than in an earlier backup. runbook cannot tell whether it was deleted on purpose. */
  readonly hasShrunk?: true
  /** Set if a warning during the backup makes the saved data unreliable: the code of that warning. The live data is not lost. */
  readonly caveat?: string
}

/** The result of checking a backup for data loss, such as how many image tags could be pulled and whether any were lost. */
export interface Assessment {
  readonly format: 'runbook.assessment/1'
  /** Number of image tags that could be pulled. Absent if the registry did not return a list of its tags. */
  readonly tags?: number
  /**
   * Number of image tags that could not be checked. A backup with such tags never counts as a replacement for an older backup.
   */
  readonly unchecked?: number
  /**
   * Describes the data loss that this backup shows, if any. Such a backup is restored only if the user asks for it by name, and
   * it never counts as a replacement for an older backup.
   */
  readonly marked?: string
  /**
   * True if images were lost, but DTR's database of tags is intact.
   * The database counts as intact if it still has at least half of the tags of the last good backup.
   */
  readonly keepsTags?: true
  /** The signs of data loss for each volume and service. Backups made by older runbook versions lack this list. */
  readonly marks?: readonly Mark[]
}

interface EarlierBackup {
  readonly name: string
  readonly inventory: Inventory
}

/**
 * Checks the image tags of a new backup for signs of data loss. Returns the result, and some of the lost tags as examples.
 * @param earlierBackup the newest good backup of the same registry. Tags that were already broken then are not a new loss.
 */
export function assessInventory(
  inventory: Inventory | InventoryFailure | undefined,
  earlierBackup: EarlierBackup | undefined,
): { readonly assessment: Assessment; readonly examples?: string } {
  const format = 'runbook.assessment/1'
  if (inventory?.tags === undefined) return { assessment: { format } }
  const brokenTags = listBrokenTags(inventory)
  const unchecked = listUncheckedTags(inventory).length
  const tags = inventory.tags.length - brokenTags.length - unchecked
  const counts = { format, tags, ...(unchecked > 0 && { unchecked }) } as const
  const earlierTags = earlierBackup?.inventory.tags ?? []
  const knownBroken = new Set(listBrokenTags({ tags: earlierTags }).map(({ tag }) => tag))
  const newlyBroken = brokenTags.filter(({ tag }) => !knownBroken.has(tag))
  if (newlyBroken.length > 0) {
    const marked = `${formatTagShare(newlyBroken.length, inventory.tags.length)} cannot be pulled`
    return { assessment: { ...counts, marked }, examples: nameSomeTags(newlyBroken) }
  }
  const expected = earlierTags.filter(({ tag }) => !knownBroken.has(tag))
  const { missing } = compareInventories(expected, inventory.tags)
  // Users also delete tags on purpose, so missing tags count as data loss only if more than half of the tags are gone.
  if (!earlierBackup || missing.length <= expected.length / 2) return { assessment: counts }
  const marked = `${formatTagShare(missing.length, expected.length)} of backup ${earlierBackup.name} are gone`
  const examples = nameSomeTags(missing.map(({ tag, digest }) => ({ tag, digest })))
  return { assessment: { ...counts, marked }, examples }
}

/** True if the registry still lists at least half of the earlier tags, whether or not the layers of those images still exist. */
export function hasKeptAtLeastHalfOfTags(inventory: Inventory, earlier: Inventory): boolean {
  const listed = new Set(inventory.tags.map(({ tag }) => tag))
  const gone = earlier.tags.filter(({ tag }) => !listed.has(tag))
  return gone.length <= earlier.tags.length / 2
}

const CAVEATS = new Map([
  [CHANGED_DURING_COPY, 'changed during the copy'],
  [DATABASE_CHANGED, 'with a database that may be corrupt'],
  [UNCHECKED_PIPE, 'piped without pipefail'],
  [DUMP_LACKS, 'without some of its data'],
  [COUNT_FAILED, 'not fully counted'],
  [LOGIN_REFUSED, "refuses its service's password"],
])

/** A warning that was raised while a volume or service was backed up. It still applies even if the backup's checksums match. */
export type Caveat = { readonly data: string; readonly code: string }

export function listCaveats(parts: readonly StoredDataPart[]): readonly Caveat[] {
  return parts.flatMap(({ name, warnings = [] }) => warnings.map(code => ({ data: name, code })))
}

const nameCaveat = (code: string): string => `${CAVEATS.get(code) ?? 'with a warning'}: ${code}`

export const describeCaveat = ({ data, code }: Caveat): string => `${data} (${nameCaveat(code)})`

export function describeDataPart({ name, count, unit, laterSet, warnings = [] }: StoredDataPart): string {
  const singularUnit = unit.slice(0, -1)
  const origin = laterSet === undefined ? '' : `, from the later backup ${laterSet}`
  const caveats = warnings.map(code => `, ${nameCaveat(code)}`).join('')
  return `${name} (${formatCount(count)} ${count === 1 ? singularUnit : unit}${origin}${caveats})`
}
