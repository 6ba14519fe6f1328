import { visitNestedObjects } from './collections.ts'
import type { HostName, Plan } from './step.ts'

export function listInvolvedHosts(plan: Pick<Plan, 'hosts' | 'steps' | 'quorums'>): readonly HostName[] {
  const mentionedHosts = new Set<unknown>()
  visitNestedObjects([plan.steps, plan.quorums], object => {
    if ('host' in object) mentionedHosts.add(object.host)
    if ('on' in object) mentionedHosts.add(object.on)
  })
  return Object.keys(plan.hosts).filter(host => mentionedHosts.has(host))
}

/** Returns all hosts of the plan except those used only as SSH jump hosts. These are the hosts that a run may have locked. */
export function listHostsExceptPureJumpHosts(plan: Plan): readonly HostName[] {
  const involved = new Set(listInvolvedHosts(plan))
  const jumpHosts = new Set(Object.values(plan.hosts).flatMap(({ jump }) => jump ?? []))
  return Object.keys(plan.hosts).filter(host => involved.has(host) || !jumpHosts.has(host))
}
