import { getOrCompute } from '../plan/cached.ts'
import type { Finding } from '../plan/finding.ts'
import type { StepSpec } from '../playbook/steps.ts'

/** A step or group of the playbook, with its position. */
export interface StepEntry {
  readonly spec: StepSpec
  /** Key path from the playbook's root, such as ['steps', 3] or ['steps', 3, 'steps', 0]. */
  readonly path: Finding['path']
  /** The enclosing groups, outermost first. */
  readonly groups: readonly StepSpec[]
}

/** Lists all steps except groups, in playbook order. */
export function listStepEntries(specs: readonly StepSpec[]): readonly StepEntry[] {
  return indexEntries(specs).entries
}

/** Lists all groups, parents before their children. */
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
  parentPath: Finding['path'] = [],
  groups: readonly StepSpec[] = [],
): readonly StepEntry[] {
  return specs.flatMap((spec, i): readonly StepEntry[] => {
    const path = [...parentPath, 'steps', i]
    return [{ spec, path, groups }, ...flattenEntries(spec.steps ?? [], path, [...groups, spec])]
  })
}

/**
 * Returns a step's enclosing groups, up to the included (`uses`) file that defines it.
 * Names, loop items and conditions are local to that file.
 */
export function groupsInSameFile(groups: readonly StepSpec[]): readonly StepSpec[] {
  return groups.slice(groups.findLastIndex(({ uses }) => uses !== undefined) + 1)
}

/** True if `name`, written in the step `from`, refers to `other` or to a group around it. Names are visible only within one file. */
export function isReferredToAs(
  candidate: StepEntry,
  name: string,
  referrer: Pick<StepEntry, 'groups'>,
): boolean {
  const depth = referrer.groups.length - groupsInSameFile(referrer.groups).length
  if (referrer.groups.slice(0, depth).some((group, i) => candidate.groups[i] !== group)) return false
  const chain = [...candidate.groups, candidate.spec].slice(depth)
  const fileBoundary = chain.findIndex(({ uses }) => uses !== undefined)
  return chain.slice(0, fileBoundary < 0 ? undefined : fileBoundary + 1).some(spec => spec.name === name)
}
