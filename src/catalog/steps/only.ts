import type { HostName } from '../../plan/step.ts'
import type { Choice } from '../../playbook/topology.ts'
import type { Entry } from './entries.ts'
import type { MadeSteps } from './make.ts'

/** True if `--only` names the step or an enclosing group, or names no steps at all. */
export function isNamed({ spec, groups }: Entry, { steps }: Choice): boolean {
  return steps === undefined || [...groups, spec].some(({ name }) => steps.includes(name))
}

/** Splits the steps into those that `--only` selects and the rest. */
export function parted(
  expanded: readonly MadeSteps[],
  only: Choice | undefined,
): { readonly chosen: readonly MadeSteps[]; readonly others: readonly MadeSteps[] } {
  if (only === undefined) return { chosen: expanded, others: [] }
  const filterSteps = (isSelected: boolean): readonly MadeSteps[] =>
    expanded.flatMap(entry => {
      const steps = entry.steps.filter(
        ({ host }) => (isNamed(entry, only) && only.hosts.includes(host)) === isSelected,
      )
      return steps.length === 0 ? [] : [{ ...entry, steps }]
    })
  return { chosen: filterSteps(true), others: filterSteps(false) }
}

/** True if a problem at this playbook path and host concerns a step that `--only` selects. */
export function isAbout(
  path: Entry['path'],
  host: HostName,
  entries: readonly Entry[],
  only: Choice | undefined,
): boolean {
  if (only === undefined) return true
  if (!only.hosts.includes(host)) return false
  // A problem in a group concerns every step inside the group.
  const stepPath = path.slice(0, path.findLastIndex((_, i) => path[i - 1] === 'steps') + 1)
  return entries.some(entry => isNamed(entry, only) && stepPath.every((key, i) => key === entry.path[i]))
}
