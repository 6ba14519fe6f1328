import { parseJson, getProperty } from '../../os/text.ts'
import {
  compareInventories,
  formatTagShare,
  formatCount,
  type Inventory,
  listBrokenTags,
  listUncheckedTags,
  nameSomeTags,
  type Unlisted,
} from '../inventory/inventory.ts'
import type { StoredDataPart } from './set.ts'

/** The tags of a backup set. In an encrypted store the file is encrypted, because it names images. */
export const INVENTORY_FILE = 'inventory.txt'
/** The assessment of a backup set. The file names no image, and can be read without the key. */
export const ASSESSMENT_FILE = 'assessment.json'

/** The verdict on a backup set's inventory: how many tags could be pulled, and whether any were lost. */
export interface Assessment {
  readonly format: 'runbook.assessment/1'
  /** Number of tags that could be pulled. Absent if the registry did not list them. */
  readonly tags?: number
  /** Number of tags for which the registry gave no verdict. A set that has any replaces no older set. */
  readonly unchecked?: number
  /** The loss that the set shows. A marked set is restored only by name, and replaces no older set. */
  readonly marked?: string
}

interface EarlierSet {
  readonly name: string
  readonly inventory: Inventory
}

/**
 * Judges a new set by its inventory. Returns the assessment, and the names of some of the lost tags.
 * @param earlierSet the newest set of the same registry that is not marked. Tags that were broken in it count as known.
 */
export function assessInventory(
  inventory: Inventory | Unlisted | undefined,
  earlierSet: EarlierSet | undefined,
): { readonly assessment: Assessment; readonly examples?: string } {
  const format = 'runbook.assessment/1'
  if (inventory?.tags === undefined) return { assessment: { format } }
  const brokenTags = listBrokenTags(inventory)
  const unchecked = listUncheckedTags(inventory).length
  const tags = inventory.tags.length - brokenTags.length - unchecked
  const counts = { format, tags, ...(unchecked > 0 && { unchecked }) } as const
  const earlierTags = earlierSet?.inventory.tags ?? []
  const knownBroken = new Set(listBrokenTags({ tags: earlierTags }).map(({ tag }) => tag))
  const newlyBroken = brokenTags.filter(({ tag }) => !knownBroken.has(tag))
  if (newlyBroken.length > 0) {
    const marked = `${formatTagShare(newlyBroken.length, inventory.tags.length)} cannot be pulled`
    return { assessment: { ...counts, marked }, examples: nameSomeTags(newlyBroken) }
  }
  const expected = earlierTags.filter(({ tag }) => !knownBroken.has(tag))
  const { missing } = compareInventories(expected, inventory.tags)
  // Tags are also deleted on purpose, so only the loss of more than half marks the set.
  if (!earlierSet || missing.length <= expected.length / 2) return { assessment: counts }
  const marked = `${formatTagShare(missing.length, expected.length)} of set ${earlierSet.name} are gone`
  const examples = nameSomeTags(missing.map(({ tag, digest }) => ({ tag, digest })))
  return { assessment: { ...counts, marked }, examples }
}

export function describeDataPart({ name, count, unit, laterSet }: StoredDataPart): string {
  const singularUnit = unit.slice(0, -1)
  const origin = laterSet === undefined ? '' : `, from the later set ${laterSet}`
  return `${name} (${formatCount(count)} ${count === 1 ? singularUnit : unit}${origin})`
}

/**
 * Explains why a set's data looks lost: a part has shrunk to under a tenth, or has a `doubt`. Undefined if it looks sound.
 * @param earlierSets the sets without a mark, newest first
 */
export function explainDataLoss(
  parts: readonly StoredDataPart[],
  earlierSets: readonly { readonly name: string; readonly data: readonly StoredDataPart[] }[],
): string | undefined {
  return parts.flatMap(part => {
    const isSamePart = ({ name, unit }: StoredDataPart): boolean => name === part.name && unit === part.unit
    const lastSet = earlierSets.find(set => set.data.some(isSamePart))
    const lastCount = lastSet?.data.find(isSamePart)?.count ?? 0
    const hasShrunk = part.count * 10 < lastCount
    if (!lastSet || !hasShrunk) return part.doubt ?? []
    return `${part.name} has ${formatCount(part.count)} ${part.unit}, and had ${formatCount(lastCount)} in set ${lastSet.name}`
  })[0]
}

export function parseAssessment(text: string | undefined): Assessment | undefined {
  const value = parseJson(text ?? '')
  return getProperty(value, 'format') === 'runbook.assessment/1'
    ? (value as unknown as Assessment)
    : undefined
}
