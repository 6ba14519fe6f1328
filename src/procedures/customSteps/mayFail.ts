import type { Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { ExpandedEntry } from './expansion.ts'

const WHOLE_PLAYBOOK = ''

/**
 * Stores on each step how many hosts may fail without stopping the run (`mayFail`). A limit for the whole playbook takes
 * precedence over the limit of the innermost step group.
 */
export function attachFailedHostLimitsToSteps(
  expanded: readonly ExpandedEntry[],
  { mayFail: maxFailedHosts }: Topology,
): readonly ExpandedEntry[] {
  const globalLimit =
    maxFailedHosts === undefined ? undefined : { group: WHOLE_PLAYBOOK, hosts: maxFailedHosts }
  return expanded.map(entry => {
    const limit = globalLimit ?? findLimitOfInnermostGroup(entry)
    if (limit === undefined) return entry
    return { ...entry, steps: entry.steps.map(step => ({ ...step, mayFail: limit })) }
  })
}

function findLimitOfInnermostGroup({ groups }: ExpandedEntry): Step['mayFail'] {
  const group = groups.findLast(({ mayFail }) => mayFail !== undefined)
  if (group?.mayFail === undefined) return undefined
  const { name, hosts, mayFail } = group
  const maxHosts = typeof mayFail === 'number' ? mayFail : (hosts.length * Number.parseInt(mayFail, 10)) / 100
  return { group: name, hosts: Math.floor(maxHosts) }
}
