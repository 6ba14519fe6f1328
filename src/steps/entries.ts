import { getOrCompute } from '../plan/cached.ts'
import type { StepSpec } from '../playbook/steps.ts'
import type { KeyPath } from './errors.ts'

/** A step or group of the playbook, with its position. */
export interface StepEntry {
  readonly spec: StepSpec
  readonly path: KeyPath
  /** The enclosing groups, outermost first. */
  readonly groups: readonly StepSpec[]
}

export function listStepEntries(specs: readonly StepSpec[]): readonly StepEntry[] {
  return splitIntoStepsAndGroups(specs).entries
}

export function listGroupEntries(specs: readonly StepSpec[]): readonly StepEntry[] {
  return splitIntoStepsAndGroups(specs).groups
}

interface EntryIndex {
  readonly entries: readonly StepEntry[]
  readonly groups: readonly StepEntry[]
}

const indexCache = new WeakMap<readonly StepSpec[], EntryIndex>()

function splitIntoStepsAndGroups(specs: readonly StepSpec[]): EntryIndex {
  return getOrCompute(indexCache, specs, () => {
    const allEntries = flattenEntries(specs)
    return {
      entries: allEntries.filter(({ spec }) => spec.steps === undefined),
      groups: allEntries.filter(({ spec }) => spec.steps !== undefined),
    }
  })
}

function flattenEntries(
  specs: readonly StepSpec[],
  parentPath: KeyPath = [],
  groups: readonly StepSpec[] = [],
): readonly StepEntry[] {
  return specs.flatMap((spec, i): readonly StepEntry[] => {
    const path = locateStep(spec, parentPath, i)
    return [{ spec, path, groups }, ...flattenEntries(spec.steps ?? [], path, [...groups, spec])]
  })
}

/** Returns the key path of the child `index` of a group. */
export function locateStep({ cleanup }: StepSpec, groupPath: KeyPath, index: number): KeyPath {
  return [...groupPath, cleanup?.part ?? 'steps', cleanup?.index ?? index]
}

/** Returns the group that a step cleans up, if the step stands under `rescue` or `always` at any depth. */
export function findCleanedGroup({ spec, groups }: Pick<StepEntry, 'spec' | 'groups'>) {
  const lineage = [...groups, spec]
  const depth = lineage.findIndex(({ cleanup }) => cleanup !== undefined)
  const [group, part] = [groups[depth - 1], lineage[depth]?.cleanup?.part]
  return group && part && { group, part }
}

/** Returns the groups around a step, up to the start of its file. An included file cannot see the names or loops outside it. */
export function groupsInSameFile(groups: readonly StepSpec[]): readonly StepSpec[] {
  return groups.slice(groups.findLastIndex(({ uses }) => uses !== undefined) + 1)
}

/** True if `name` refers to the step `candidate` or to a group around it. Only names in the file of `referrer` are in scope. */
export function isNamedWithinScopeOf(
  candidate: StepEntry,
  name: string,
  referrer: Pick<StepEntry, 'groups'>,
): boolean {
  const includeDepth = referrer.groups.length - groupsInSameFile(referrer.groups).length
  const isInsideReferrersFile = referrer.groups
    .slice(0, includeDepth)
    .every((group, i) => candidate.groups[i] === group)
  if (!isInsideReferrersFile) return false
  const candidateAncestry = [...candidate.groups, candidate.spec].slice(includeDepth)
  const nestedIncludeIndex = candidateAncestry.findIndex(({ uses }) => uses !== undefined)
  return candidateAncestry
    .slice(0, nestedIncludeIndex < 0 ? undefined : nestedIncludeIndex + 1)
    .some(spec => spec.name === name)
}

/** Returns a step's actions, including those that are written as a single `${{ … }}` expression. */
export function listActions({ actions, whole = [] }: StepSpec) {
  return [...actions, ...whole]
}
