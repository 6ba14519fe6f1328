/** Decides which of the playbook's custom steps `--only`, `--start-at`, `--tags` and `--skip-tags` select. Tags work as in Ansible. */
import type { StepSpec } from '../playbook/steps.ts'
import type { SelectedScope } from '../playbook/topology.ts'
import {
  findGroupOwningRescueOrAlways,
  findStepOrGroupCalled,
  isNamedWithinScopeOf,
  listStepEntries,
  type StepEntry,
} from './entries.ts'

type Selection = Pick<SelectedScope, 'steps' | 'startAt' | 'tags' | 'skippedTags'>

/** Built-in tags that can be used on the command line, even if no step has them. */
export const SPECIAL_TAGS: readonly string[] = ['all', 'tagged', 'untagged', 'always', 'never']

export function listTags({ spec, groups }: StepEntry): readonly string[] {
  return [...groups, spec].flatMap(({ tags = [] }) => tags)
}

/**
 * Returns the steps that the command-line flags select. Two kinds of steps are added automatically, unless `--skip-tags` excludes
 * them:
 * - the cleanup steps (`rescue`, `always`) of a group that contains a selected step
 * - the steps whose `onChange` names a selected step, like Ansible's handlers under `--tags`
 */
export function selectSteps(specs: readonly StepSpec[], selection: Selection = {}): ReadonlySet<StepSpec> {
  const { steps: names, startAt, tags: wanted = ['all'], skippedTags = [] } = selection
  const selected: StepEntry[] = []
  const begunGroups = new Set<StepSpec>()
  let hasStarted = startAt === undefined
  for (const entry of listStepEntries(specs)) {
    const { spec, groups } = entry
    const isCalled = (name: string): boolean => findStepOrGroupCalled(name, entry) !== undefined
    hasStarted ||= startAt !== undefined && isCalled(startAt)
    if (!hasStarted) continue
    const tags = listTags(entry)
    const skipsStep = (tag: string): boolean =>
      hasTag(tags, tag) && (tag !== 'all' || !tags.includes('always'))
    if (skippedTags.some(skipsStep)) continue
    const isNamed = names === undefined || names.some(isCalled)
    const isTagged = tags.includes('always') || wanted.some(tag => hasTag(tags, tag))
    const groupToCleanUp = findGroupOwningRescueOrAlways(entry)?.group
    const followsSelectedStep = ({ onChange = [] }: StepSpec, depth: number): boolean =>
      onChange.some(name =>
        selected.some(other => isNamedWithinScopeOf(other, name, { groups: groups.slice(0, depth) })),
      )
    const isCleanupOrHandlerOfSelected = (): boolean =>
      (groupToCleanUp !== undefined && begunGroups.has(groupToCleanUp)) ||
      (isNamed && [...groups, spec].some(followsSelectedStep))
    const isSelected =
      (isNamed && isTagged) || (!spec.tags?.includes('never') && isCleanupOrHandlerOfSelected())
    if (!isSelected) continue
    selected.push(entry)
    for (const group of groups) if (group !== groupToCleanUp) begunGroups.add(group)
  }
  return new Set(selected.map(({ spec }) => spec))
}

function hasTag(tags: readonly string[], tag: string): boolean {
  if (tag === 'untagged') return tags.length === 0
  if (tag === 'all' || tag === 'tagged') return !tags.includes('never') && (tag === 'all' || tags.length > 0)
  return tags.includes(tag)
}
