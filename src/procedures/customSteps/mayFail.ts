import type { Step } from '../../plan/step.ts'
import type { StepSpec } from '../../playbook/steps.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { ExpandedEntry } from './expansion.ts'

/** Sets on each step how many hosts may fail, from the playbook-wide limit or else from the innermost group with `mayFail`. */
export function attachFailedHostLimitsToSteps(
  expanded: readonly ExpandedEntry[],
  { mayFail }: Topology,
): readonly ExpandedEntry[] {
  return expanded.map(entry => {
    const group = entry.groups.findLast(enclosing => enclosing.mayFail !== undefined)
    const limit: Step['mayFail'] =
      mayFail === undefined ? computeMaxFailedHosts(group) : { group: '', hosts: mayFail }
    return limit === undefined
      ? entry
      : { ...entry, steps: entry.steps.map(step => ({ ...step, mayFail: limit })) }
  })
}

function computeMaxFailedHosts(group: StepSpec | undefined): Step['mayFail'] {
  if (group?.mayFail === undefined) return undefined
  const { name, hosts, mayFail } = group
  const maxHosts = typeof mayFail === 'number' ? mayFail : (hosts.length * Number.parseInt(mayFail, 10)) / 100
  return { group: name, hosts: Math.floor(maxHosts) }
}
