/** Decides the order in which cluster members are restarted. Members that are already down go first, and leaders go last. */
import type { Member } from '../../compile/member.ts'
import { factKey } from '../../plan/fact.ts'
import type { Step, StepId } from '../../plan/step.ts'
import type { Outage } from './outages.ts'

export type ListAncestors = (id: StepId) => ReadonlySet<StepId>

const BEFORE_ALL_HEALTHY_HOSTS = -1

export function rankForRollingRestartLowestFirst(members: Iterable<Member>): number {
  const all = [...members]
  const isDownAlready = all.some(({ isDownInLiveGroup }) => isDownInLiveGroup)
  if (isDownAlready) return BEFORE_ALL_HEALTHY_HOSTS
  const leaderElectionsCaused = all.filter(({ isLeader }) => isLeader).length
  return leaderElectionsCaused
}

const isSetUpByCustomSteps = ({ members }: Outage): boolean =>
  [...members].some(({ group }) => group?.isSetUpByCustomSteps)

/**
 * Sorts the hosts' downtimes as far as dependencies allow: stopped members first, then followers, then leaders.
 * A host's downtimes are kept together. Leaders are the exception, because each leader must go down last in its own cluster.
 */
export function sortOutages(outages: readonly Outage[], listAncestors: ListAncestors): readonly Outage[] {
  if (!outages.some(isSetUpByCustomSteps)) return outages
  const hosts = outages.map(({ first }) => first.host)
  const waiting = outages
    .map(outage => {
      const rank = rankForRollingRestartLowestFirst(outage.members)
      const ancestors = listAncestors(outage.first.id)
      const after = outages.filter(({ first }) => ancestors.has(first.id))
      return { outage, rank, position: rank > 0 ? 0 : hosts.indexOf(outage.first.host), after }
    })
    .sort((a, b) => a.rank - b.rank || a.position - b.position)
  const sorted = new Set<Outage>()
  while (waiting.length > 0) {
    const next = waiting.findIndex(({ after }) => after.every(earlier => sorted.has(earlier)))
    for (const { outage } of waiting.splice(next, 1)) sorted.add(outage)
  }
  return [...sorted]
}

/**
 * Some steps, such as a config change, trigger a cluster member's restart through `onChange`. This function delays those steps
 * until the member on the previous host is back up, so that a bad setting reaches only one host.
 */
export function delayTriggersUntilPeerIsBack(
  outages: readonly Outage[],
  steps: readonly Step[],
  listAncestors: ListAncestors,
  addNeed: (id: StepId, need: StepId) => void,
): void {
  for (const [i, outage] of outages.entries()) {
    if (!isSetUpByCustomSteps(outage)) continue
    const { host, goal } = outage.first
    const markers = new Set(goal.map(factKey))
    const causes = steps.filter(
      step => step.host === host && step.leaves?.some(left => markers.has(factKey(left))),
    )
    const earlierOnOtherHosts = outages.slice(0, i).filter(({ first }) => first.host !== host)
    const earlierEnds = earlierOnOtherHosts.flatMap(({ last }) => last?.id ?? [])
    for (const cause of causes) {
      const previousEnd = earlierEnds.findLast(id => !listAncestors(id).has(cause.id))
      if (previousEnd !== undefined && !listAncestors(cause.id).has(previousEnd))
        addNeed(cause.id, previousEnd)
    }
  }
}
