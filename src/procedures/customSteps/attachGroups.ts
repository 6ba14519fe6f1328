import type { StepSpec } from '../../playbook/steps.ts'
import { findGroupOwningRescueOrAlways } from '../../steps/entries.ts'
import type { ExpandedEntry } from './expansion.ts'
import { ITEM_NAME_PREFIX } from '../../plan/itemValues.ts'
import { isInRuntimeLoop } from '../../steps/language/registered.ts'

/**
 * Marks each step with the groups with `rescue`, `always` or `retries` that contain it.
 * Each item of a looped group is a separate group.
 * A group is identified by the slug of its first step, because group names need not be unique.
 */
export function attachGroups(expanded: readonly ExpandedEntry[]): readonly ExpandedEntry[] {
  const names = new Map<string, string>()
  return expanded.map(entry => {
    const { groups, path, items, slug } = entry
    const nameGroup = (group: StepSpec): string => {
      const lineage = groups.slice(0, groups.indexOf(group) + 1)
      const loopCount = lineage.filter(({ forEach }) => forEach !== undefined).length
      const key = JSON.stringify([path.slice(0, 2 * lineage.length), items.slice(0, loopCount)])
      const prefix = isInRuntimeLoop(items.slice(0, loopCount)) ? ITEM_NAME_PREFIX : ''
      return names.getOrInsertComputed(key, () => `${prefix}${slug}/${lineage.length}`)
    }
    const cleaned = findGroupOwningRescueOrAlways(entry)
    const within = groups
      .filter(group => group !== cleaned?.group && group.steps?.at(-1)?.cleanup)
      .map(nameGroup)
    // A retry comes before a group's own cleanup, and repeats the `always` steps of the groups inside it.
    const retried =
      cleaned?.part === 'rescue' ? [] : groups.slice(0, cleaned && groups.indexOf(cleaned.group))
    const retryGroups = retried.flatMap(group => {
      const { retries, retryDelaySeconds } = group
      if (retries === undefined) return []
      return {
        group: nameGroup(group),
        retries,
        ...(retryDelaySeconds !== undefined && { retryDelaySeconds }),
      }
    })
    if (within.length === 0 && !cleaned && retryGroups.length === 0) return entry
    const fields = {
      ...(within.length > 0 && { within }),
      ...(retryGroups.length > 0 && { retryGroups }),
      ...(cleaned && {
        cleanup: {
          group: nameGroup(cleaned.group),
          part: cleaned.part,
          ...(cleaned.group.continueAfterRescue && { continues: true as const }),
        },
      }),
    }
    return { ...entry, steps: entry.steps.map(step => ({ ...step, ...fields })) }
  })
}
