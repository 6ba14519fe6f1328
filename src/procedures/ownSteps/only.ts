import type { HostName } from '../../plan/step.ts'
import type { SelectedScope } from '../../playbook/topology.ts'
import type { StepEntry } from '../../steps/entries.ts'
import type { ExpandedEntry } from './expand.ts'

/** True if `--only` names the step or an enclosing group, or names no steps at all. */
export function isSelectedByName({ spec, groups }: StepEntry, { steps }: SelectedScope): boolean {
  return steps === undefined || [...groups, spec].some(({ name }) => steps.includes(name))
}

export function splitIntoSelectedAndOtherSteps(
  expanded: readonly ExpandedEntry[],
  selection: SelectedScope | undefined,
): { readonly chosen: readonly ExpandedEntry[]; readonly others: readonly ExpandedEntry[] } {
  if (selection === undefined) return { chosen: expanded, others: [] }
  const filterSteps = (isSelected: boolean): readonly ExpandedEntry[] =>
    expanded.flatMap(entry => {
      const steps = entry.steps.filter(
        ({ host }) => (isSelectedByName(entry, selection) && selection.hosts.includes(host)) === isSelected,
      )
      return steps.length === 0 ? [] : [{ ...entry, steps }]
    })
  return { chosen: filterSteps(true), others: filterSteps(false) }
}

/** True if a problem at this playbook path and host concerns a step that `--only` selects. */
export function isLocationInSelectedSteps(
  path: StepEntry['path'],
  host: HostName,
  entries: readonly StepEntry[],
  selection: SelectedScope | undefined,
): boolean {
  if (selection === undefined) return true
  if (!selection.hosts.includes(host)) return false
  // A problem in a group concerns every step inside the group.
  const stepPath = path.slice(0, path.findLastIndex((_, i) => path[i - 1] === 'steps') + 1)
  return entries.some(
    entry => isSelectedByName(entry, selection) && stepPath.every((key, i) => key === entry.path[i]),
  )
}
