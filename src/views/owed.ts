import { owedAfterwards } from '../plan/only.ts'
import type { Follower } from '../plan/step.ts'
import { hostsNamed } from './alike.ts'
import type { PlanReport } from './text.ts'

/** Lists follow-up work that a partial plan leaves for the next full apply: 'owed afterwards: Time service on w1'. */
export function owedLines({ plan, outlooks }: Pick<PlanReport, 'plan' | 'outlooks'>): readonly string[] {
  const { sure, may } = owedAfterwards(plan, outlooks)
  return [
    ...(sure.length === 0 ? [] : [`owed afterwards: ${named(sure)}`]),
    ...(may.length === 0 ? [] : [`owed afterwards, if something changes: ${named(may)}`]),
  ]
}

function named(followers: readonly Follower[]): string {
  const byName = new Map<string, string[]>()
  for (const { name, host } of followers) byName.set(name, [...(byName.get(name) ?? []), host])
  return [...byName].map(([name, hosts]) => `${name} on ${hostsNamed(hosts)}`).join('; ')
}
