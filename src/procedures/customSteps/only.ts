import type { HostName, Step } from '../../plan/step.ts'
import type { StepSpec } from '../../playbook/steps.ts'
import type { Topology } from '../../playbook/topology.ts'
import { findStepOrGroupCalled, listStepEntries, type StepEntry } from '../../steps/entries.ts'
import { selectSteps } from '../../steps/selection.ts'
import type { ExpandedEntry } from './expansion.ts'
import { fillStartTime } from '../../plan/startTime.ts'
import { getTemplateId } from '../../plan/itemValues.ts'

const selectionCache = new WeakMap<Topology, ReadonlySet<StepSpec>>()

function isSelected({ spec }: StepEntry, topology: Topology): boolean {
  const select = () => selectSteps(topology.steps ?? [], topology.only)
  return selectionCache.getOrInsertComputed(topology, select).has(spec)
}

export function splitIntoSelectedAndOtherSteps(
  expanded: readonly ExpandedEntry[],
  topology: Topology,
): { readonly chosen: readonly ExpandedEntry[]; readonly others: readonly ExpandedEntry[] } {
  const { only } = topology
  if (only === undefined)
    return {
      chosen: expanded.filter(entry => isSelected(entry, topology)),
      others: expanded.filter(entry => !isSelected(entry, topology)),
    }
  const filterSteps = (isWanted: boolean): readonly ExpandedEntry[] =>
    expanded.flatMap(entry => {
      const steps = entry.steps.filter(
        ({ host }) => (isSelected(entry, topology) && only.hosts.includes(host)) === isWanted,
      )
      return steps.length === 0 ? [] : [{ ...entry, steps }]
    })
  return { chosen: filterSteps(true), others: filterSteps(false) }
}

/** True if a problem at this playbook path and host concerns a step that `--only` selects. */
export function isLocationInSelectedSteps(
  path: StepEntry['path'],
  host: HostName,
  topology: Topology,
): boolean {
  const { only, steps = [] } = topology
  if (only === undefined) return true
  if (!only.hosts.includes(host)) return false
  // A problem in a group concerns every step inside the group.
  const stepPath = getPathOfEnclosingStepOrGroup(path)
  const isAtOrBelowStepPath = (entry: StepEntry) => stepPath.every((key, i) => key === entry.path[i])
  return listStepEntries(steps).some(entry => isSelected(entry, topology) && isAtOrBelowStepPath(entry))
}

function getPathOfEnclosingStepOrGroup(path: StepEntry['path']): StepEntry['path'] {
  const isStepList = (key: unknown) => key === 'steps' || key === 'rescue' || key === 'always'
  const positionOfLastStepIndex = path.findLastIndex((_, i) => isStepList(path[i - 1]))
  return path.slice(0, positionOfLastStepIndex + 1)
}

const withLoopRepeated = (step: Step): Step =>
  step.loop ? { ...step, loop: { ...step.loop, repeats: true } } : step

/**
 * For `runbook resume --edited`, removes the steps that the earlier runs have finished. If the user asked to run again from a
 * certain step, that step and all later steps are kept.
 */
export function withoutFinishedSteps(
  entries: readonly ExpandedEntry[],
  { continues }: Topology,
): readonly ExpandedEntry[] {
  if (continues === undefined) return entries
  const finished = new Set(continues.finished)
  const { repeatsFrom = '' } = continues
  // The user names the step to restart from. An included file can repeat a name, so take the last step of that name that has run.
  const begunIds = finished.union(new Set(continues.finished.map(getTemplateId)))
  const begun = entries.filter(({ steps }) => steps.some(({ id }) => begunIds.has(id)))
  const restart = begun.flatMap(entry => findStepOrGroupCalled(repeatsFrom, entry) ?? []).at(-1)
  // The user names a step in a loop by its title in the plan, which includes the loop item.
  const hasTitle = ({ title, host }: Step): boolean =>
    [repeatsFrom, `${repeatsFrom} on ${host}`].includes(title)
  const restartIndex = entries.findIndex(({ groups, spec, steps }) =>
    restart ? [...groups, spec].includes(restart) : steps.some(hasTitle),
  )
  return entries.flatMap((entry, i) => {
    const isRepeated = restartIndex >= 0 && i >= restartIndex
    // Use the start time of the original run.
    // Paths can contain that time, and must match the paths that the finished steps created.
    const open = isRepeated
      ? entry.steps.map(withLoopRepeated)
      : entry.steps.filter(({ id }) => !finished.has(id))
    const steps = fillStartTime(open, continues.first)
    return steps.length === 0 && entry.steps.length > 0 ? [] : { ...entry, steps }
  })
}
