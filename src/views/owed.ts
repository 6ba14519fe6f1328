import { listPendingFollowers } from '../plan/only.ts'
import type { Follower } from '../plan/step.ts'
import { formatHostRanges } from './hostRanges.ts'
import type { PlanReport } from './text.ts'

/** Lists the triggered steps that a partial plan leaves for the next full apply: 'owed afterwards: Time service on w1'. */
export function describeDeferredWork({
  plan,
  outlooks,
}: Pick<PlanReport, 'plan' | 'outlooks'>): readonly string[] {
  const { sure, may } = listPendingFollowers(plan, outlooks)
  return [
    ...(sure.length === 0 ? [] : [`owed afterwards: ${formatFollowers(sure)}`]),
    ...(may.length === 0 ? [] : [`owed afterwards, if something changes: ${formatFollowers(may)}`]),
  ]
}

function formatFollowers(followers: readonly Follower[]): string {
  const byName = new Map<string, string[]>()
  for (const { name, host } of followers) byName.set(name, [...(byName.get(name) ?? []), host])
  return [...byName].map(([name, hosts]) => `${name} on ${formatHostRanges(hosts)}`).join('; ')
}
