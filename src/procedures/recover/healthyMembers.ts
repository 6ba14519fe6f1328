/** The law of a repair: it changes no healthy member's version, storage, port, release or place, and takes no quorum away. */
import { listHealthyMembersToRemove } from '../../diagnosis/absentMembers.ts'
import { isActiveNode } from '../../diagnosis/hosts.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import type { Facts } from '../../plan/fact.ts'
import { forecastPlan } from '../../plan/forecast.ts'
import { findQuorumBreakingSteps } from '../../plan/majority.ts'
import type { Plan, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { classifyChange } from '../catalog/changingKinds.ts'

/** Refuses the pending steps that break the law. A playbook's `accept:` does not lift it. */
export function checkHealthyMembersStay(plan: Plan, facts: Facts, topology: Topology): readonly Finding[] {
  const forecasts = forecastPlan(plan, facts)
  const pending = plan.steps.filter((_, i) => forecasts[i]?.will !== 'hold')
  const isRestored = (part: string): boolean => pending.some(({ kind }) => kind === `restore.${part}`)
  const isAboutBrokenMember = ({ id, kind, host }: Step): boolean => {
    if (kind === 'dtr.remove')
      return !listHealthyMembersToRemove(topology, facts).some(replicaId => id.endsWith(`:${replicaId}`))
    // A node that has outlived its managers is not healthy. The versions and images of the registries still count.
    if (isRestored('swarm') || isRestored('ucp')) return !/^(dtr\.(upgrade|migrate)|registry\.)/.test(kind)
    if (kind === 'docker.upgrade') return !isActiveNode(facts, host)
    return kind === 'dtr.reconfigure' && isRestored('dtr')
  }
  const changes = pending.flatMap(step => {
    const { property } = classifyChange(step.kind)
    if (!property || isAboutBrokenMember(step)) return []
    return `this stage would change the ${property} of a healthy member: ${step.title}`
  })
  const quorumLosses = findQuorumBreakingSteps(plan, facts).map(
    ({ step, groups }) =>
      `${step} would cost ${groups.map(({ quorum }) => quorum.name).join(', ')} the quorum`,
  )
  const help = 'take the edit out of the playbook until the repair is done, or carry it out with apply'
  return [...changes, ...quorumLosses].map(message => createFinding('RB1289', [], message, help))
}
