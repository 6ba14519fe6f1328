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
  return indexEntries(specs).entries
}

export function listGroupEntries(specs: readonly StepSpec[]): readonly StepEntry[] {
  return indexEntries(specs).groups
}

interface EntryIndex {
  readonly entries: readonly StepEntry[]
  readonly groups: readonly StepEntry[]
}

const indexCache = new WeakMap<readonly StepSpec[], EntryIndex>()

function indexEntries(specs: readonly StepSpec[]): EntryIndex {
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
    const path = [...parentPath, 'steps', i]
    return [{ spec, path, groups }, ...flattenEntries(spec.steps ?? [], path, [...groups, spec])]
  })
}

/** Names, loop items and conditions are local to an included (`uses`) file, so groups outside that file are dropped. */
export function groupsInSameFile(groups: readonly StepSpec[]): readonly StepSpec[] {
  return groups.slice(groups.findLastIndex(({ uses }) => uses !== undefined) + 1)
}

/** True if the `referrer` step can use `name` for `candidate` or a group around it. Step names are local to a file. */
export function isReferredToAs(
  candidate: StepEntry,
  name: string,
  referrer: Pick<StepEntry, 'groups'>,
): boolean {
  const fileDepth = referrer.groups.length - groupsInSameFile(referrer.groups).length
  if (referrer.groups.slice(0, fileDepth).some((group, i) => candidate.groups[i] !== group)) return false
  const candidateAncestry = [...candidate.groups, candidate.spec].slice(fileDepth)
  const fileBoundary = candidateAncestry.findIndex(({ uses }) => uses !== undefined)
  return candidateAncestry
    .slice(0, fileBoundary < 0 ? undefined : fileBoundary + 1)
    .some(spec => spec.name === name)
}

/** Returns a step's actions, including those that are written as a single `${{ … }}` expression. */
export function listActions({ actions, whole = [] }: StepSpec) {
  return [...actions, ...whole]
}
