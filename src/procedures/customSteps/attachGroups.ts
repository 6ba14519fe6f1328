import type { StepSpec } from '../../playbook/steps.ts'
import { findGroupOwningRescueOrAlways } from '../../steps/entries.ts'
import type { ExpandedEntry } from './expansion.ts'
import { ITEM_NAME_PREFIX } from '../../plan/itemValues.ts'
import { isInRuntimeLoop } from '../../steps/language/registered.ts'

/**
 * Records on each step the enclosing groups that have `rescue`, `always` or `retries`.
 * This is needed because a plan is a flat list of steps. Each iteration of a `forEach` group counts as a separate group.
 * Group names need not be unique, so a group's id is derived from its first step.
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
    // Find the groups whose `retries` repeat this step. A retry does not repeat the group's own `rescue` and `always` steps.
    // It does repeat the `always` steps of nested groups.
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
