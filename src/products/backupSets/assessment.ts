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

/** The assessment of a backup set. The file names no image, and can be read without the key. */
export const ASSESSMENT_FILE = 'assessment.json'

/** The loss that a backup set shows for one volume or service. */
export type Mark = {
  /** The name of the `DataPart`, and of its file in the backup sets that have it. */
  readonly part: string
  readonly file: string
  readonly why: string
  /** True if the data has shrunk. Only a person knows whether that was meant. */
  readonly hasShrunk?: true
  /** The code of a warning that makes this copy doubtful. The live data is not lost then. */
  readonly caveat?: string
}

/** The verdict on a backup set's inventory: how many tags could be pulled, and whether any were lost. */
export interface Assessment {
  readonly format: 'runbook.assessment/1'
  /** Number of tags that could be pulled. Absent if the registry did not list them. */
  readonly tags?: number
  /** Number of tags for which the registry gave no verdict. A backup set that has any replaces no older set. */
  readonly unchecked?: number
  /** The loss that the backup set shows. A marked set is restored only by name, and replaces no older set. */
  readonly marked?: string
  /** True if the backup set is marked for its images, but still lists the tags of the last sound set. DTR's database is sound then. */
  readonly keepsTags?: true
  /** The marks of its volumes and services. Sets of earlier releases have only `marked`. */
  readonly marks?: readonly Mark[]
}

interface EarlierBackup {
  readonly name: string
  readonly inventory: Inventory
}

/**
 * Judges a new backup set by its inventory. Returns the assessment, and the names of some of the lost tags.
 * @param earlierBackup the newest set of the same registry that is not marked. Tags that were broken in it count as known.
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
  // Tags are also deleted on purpose, so only the loss of more than half marks the backup set.
  if (!earlierBackup || missing.length <= expected.length / 2) return { assessment: counts }
  const marked = `${formatTagShare(missing.length, expected.length)} of set ${earlierBackup.name} are gone`
  const examples = nameSomeTags(missing.map(({ tag, digest }) => ({ tag, digest })))
  return { assessment: { ...counts, marked }, examples }
}

/** True unless more than half of the earlier tags are no longer listed. A tag without its layers counts as listed. */
export function hasKeptAtLeastHalfOfTags(inventory: Inventory, earlier: Inventory): boolean {
  const listed = new Set(inventory.tags.map(({ tag }) => tag))
  const gone = earlier.tags.filter(({ tag }) => !listed.has(tag))
  return gone.length <= earlier.tags.length / 2
}

const CAVEATS = new Map([
  [CHANGED_DURING_COPY, 'changed during the copy'],
  [DATABASE_CHANGED, 'with a database that may be corrupt'],
  [UNCHECKED_PIPE, 'from an unchecked pipe'],
  [DUMP_LACKS, 'without some of its data'],
  [COUNT_FAILED, 'not fully counted'],
  [LOGIN_REFUSED, "refuses its service's password"],
])

/** A warning of a copy or dump, which matching checksums do not rule out. */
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
