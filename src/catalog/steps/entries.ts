import { getOrCompute } from '../../plan/cached.ts'
import type { Finding } from '../../plan/finding.ts'
import type { StepSpec } from '../../playbook/steps.ts'

/** A step or group of the playbook, with its position. */
export interface Entry {
  readonly spec: StepSpec
  /** Key path from the playbook's root, such as ['steps', 3] or ['steps', 3, 'steps', 0]. */
  readonly path: Finding['path']
  /** The enclosing groups, outermost first. */
  readonly groups: readonly StepSpec[]
}

/** Lists all steps except groups, in playbook order. */
export function entriesOf(specs: readonly StepSpec[]): readonly Entry[] {
  return read(specs).entries
}

/** Lists all groups, parents before their children. */
export function groupsOf(specs: readonly StepSpec[]): readonly Entry[] {
  return read(specs).groups
}

interface Read {
  readonly entries: readonly Entry[]
  readonly groups: readonly Entry[]
}

const known = new WeakMap<readonly StepSpec[], Read>()

function read(specs: readonly StepSpec[]): Read {
  return getOrCompute(known, specs, () => {
    const found = all(specs)
    return {
      entries: found.filter(({ spec }) => spec.steps === undefined),
      groups: found.filter(({ spec }) => spec.steps !== undefined),
    }
  })
}

function all(
  specs: readonly StepSpec[],
  parentPath: Finding['path'] = [],
  groups: readonly StepSpec[] = [],
): readonly Entry[] {
  return specs.flatMap((spec, i): readonly Entry[] => {
    const path = [...parentPath, 'steps', i]
    return [{ spec, path, groups }, ...all(spec.steps ?? [], path, [...groups, spec])]
  })
}

/** Returns the enclosing groups inside the innermost `uses` file. Names, loop items and conditions do not cross that boundary. */
export function sameFile(groups: readonly StepSpec[]): readonly StepSpec[] {
  return groups.slice(groups.findLastIndex(({ uses }) => uses !== undefined) + 1)
}

/** True if `name`, written in the step `from`, refers to `other` or to a group around it. Names are visible only within one file. */
export function isCalled(other: Entry, name: string, from: Pick<Entry, 'groups'>): boolean {
  const depth = from.groups.length - sameFile(from.groups).length
  if (from.groups.slice(0, depth).some((group, i) => other.groups[i] !== group)) return false
  const chain = [...other.groups, other.spec].slice(depth)
  const fileBoundary = chain.findIndex(({ uses }) => uses !== undefined)
  return chain.slice(0, fileBoundary < 0 ? undefined : fileBoundary + 1).some(spec => spec.name === name)
}
