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
  return indexCache.getOrInsertComputed(specs, () => {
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

export function locateStep({ cleanup }: StepSpec, groupPath: KeyPath, index: number): KeyPath {
  return [...groupPath, cleanup?.part ?? 'steps', cleanup?.index ?? index]
}

export function findGroupOwningRescueOrAlways({ spec, groups }: Pick<StepEntry, 'spec' | 'groups'>) {
  const outermostFirst = [...groups, spec]
  const cleanupStepIndex = outermostFirst.findIndex(({ cleanup }) => cleanup !== undefined)
  const rescueOrAlways = outermostFirst[cleanupStepIndex]?.cleanup?.part
  const parentGroup = outermostFirst[cleanupStepIndex - 1]
  return parentGroup && rescueOrAlways && { group: parentGroup, part: rescueOrAlways }
}

/** Returns the groups around a step, up to the start of its file. An included file cannot see the names or loops outside it. */
export function groupsInSameFile(groups: readonly StepSpec[]): readonly StepSpec[] {
  return groups.slice(groups.findLastIndex(includesFile) + 1)
}

const includesFile = ({ uses }: StepSpec): boolean => uses !== undefined

/**
 * Separates the parts of an included step's display name. If the step 'app' includes a file with a step 'Restart', plans and logs
 * show that step as 'app: Restart'.
 */
export const FILE_NAME_SEPARATOR = ': '

/**
 * Returns a step's full name, such as 'app: Restart'. The name is prefixed with the names of the `uses` steps that include its
 * file.
 */
export function qualifyName({ spec, groups }: Pick<StepEntry, 'spec' | 'groups'>): string {
  return [...groups.filter(includesFile), spec].map(({ name }) => name).join(FILE_NAME_SEPARATOR)
}

/**
 * Returns the step itself, or the innermost enclosing group, whose name matches a name given on the command line. Both the plain
 * name ('Restart') and the full name ('app: Restart') match.
 */
export function findStepOrGroupCalled(name: string, { spec, groups }: StepEntry): StepSpec | undefined {
  return [...groups, spec].findLast(
    (one, depth) => one.name === name || qualifyName({ spec: one, groups: groups.slice(0, depth) }) === name,
  )
}

/**
 * True if `name` refers to the step `candidate` or to a group around it. The name is resolved from the step `referrer`.
 * Steps in the same file have plain names, and steps in included files have names such as 'app: Restart'.
 */
export function isNamedWithinScopeOf(
  candidate: StepEntry,
  name: string,
  referrer: Pick<StepEntry, 'groups'>,
): boolean {
  const depthOfFile = referrer.groups.findLastIndex(includesFile) + 1
  const pathToFile = referrer.groups.slice(0, depthOfFile)
  const isInReferrersFile = pathToFile.every((group, i) => candidate.groups[i] === group)
  if (!isInReferrersFile) return false
  let prefix = ''
  for (const stepOrGroup of [...candidate.groups, candidate.spec].slice(depthOfFile)) {
    if (prefix + stepOrGroup.name === name) return true
    if (includesFile(stepOrGroup)) prefix += stepOrGroup.name + FILE_NAME_SEPARATOR
  }
  return false
}

/** Returns the enclosing group from which a step inherits its `onChange`. If the step inherits none, returns the step itself. */
export function findOwnerOfOnChange(entry: StepEntry): StepEntry {
  const depth = entry.groups.findLastIndex(({ onChange }) => onChange !== undefined)
  const group = entry.groups[depth]
  if (!entry.spec.followsGroup || group === undefined) return entry
  return { spec: group, path: entry.path.slice(0, 2 * (depth + 1)), groups: entry.groups.slice(0, depth) }
}

/** Returns a step's actions, including those that are written as a single `${{ … }}` expression. */
export function listActions({ actions, whole = [] }: StepSpec) {
  return [...actions, ...whole]
}

/** Returns the `uses` step whose included file stores its facts under the given name prefix. */
export function findFileOfFact(
  specs: readonly StepSpec[],
  prefix: string | undefined,
): StepEntry | undefined {
  return prefix === undefined
    ? undefined
    : listGroupEntries(specs).find(({ spec }) => spec.uses?.factPrefix === prefix)
}
