import type { HostName, Plan } from './step.ts'

/** Returns the hosts that a plan's steps or quorums refer to. Pure jump hosts and unused hosts are left out. */
export function listInvolvedHosts({
  hosts,
  steps,
  quorums,
}: Pick<Plan, 'hosts' | 'steps' | 'quorums'>): readonly HostName[] {
  const involved = new Set<string>()
  const visit = (value: unknown): void => {
    if (typeof value !== 'object' || value === null) return
    if (Array.isArray(value)) {
      value.forEach(visit)
      return
    }
    for (const [key, member] of Object.entries(value)) {
      if ((key === 'host' || key === 'on') && typeof member === 'string') involved.add(member)
      else visit(member)
    }
  }
  visit([steps, quorums])
  return Object.keys(hosts).filter(host => involved.has(host))
}

/** Returns every host that a run of this plan may have locked, in any version of runbook: all except pure jump hosts. */
export function listLockableHosts(plan: Plan): readonly HostName[] {
  const involved = new Set(listInvolvedHosts(plan))
  const jumpHosts = new Set(Object.values(plan.hosts).flatMap(({ jump }) => jump ?? []))
  return Object.keys(plan.hosts).filter(host => involved.has(host) || !jumpHosts.has(host))
}
