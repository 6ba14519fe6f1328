import { assessDtr } from '../../diagnosis/lostMembers.ts'
import type { RecipeName } from '../../diagnosis/recipeName.ts'
import type { RecoveryContext } from '../../diagnosis/recoveryContext.ts'
import { type Finding, createFinding } from '../../findings/finding.ts'
import type { ClusterSection } from './recipe.ts'

/** Refuses to add DTR replicas while an interrupted upgrade has left mixed versions. `runbook apply` must finish the upgrade first. */
export function reportDtrJoinDuringUnfinishedUpgrade(context: RecoveryContext): readonly Finding[] {
  const { membership } = assessDtr(context) ?? {}
  if (membership?.hasMixedVersions !== true || membership.database !== 'listed') return []
  const isIntactMember = (id: string): boolean =>
    membership.members.some(
      member => member.id === id && (member.state === 'healthy' || member.state === 'stopped'),
    )
  const joining = (context.topology.dtr?.replicas ?? []).filter(
    ({ id, host }) => !context.lost.includes(host) && !isIntactMember(id),
  )
  if (joining.length === 0) return []
  const message = `a DTR upgrade was interrupted, and ${formatHostList(joining.map(({ host }) => host))} would join DTR before that upgrade is finished`
  const help = `runbook apply FILE removes the lost replicas, finishes the upgrade and joins them again. If a replica is running but unhealthy, first list it in the playbook: 'absent: {replicas: ["${joining[0]?.id ?? ''}"]}'`
  return [createFinding('RB0894', ['dtr', 'replicas'], message, help)]
}

/** Refuses a recovery procedure for UCP if the playbook has a plain swarm, and vice versa. */
export function refuseRecoveryForOtherClusterKind(
  { topology }: RecoveryContext,
  section: ClusterSection,
  recipe: RecipeName,
): readonly Finding[] {
  const isSectionMissing = (topology.swarm ? 'swarm' : 'ucp') !== section
  return isSectionMissing ? refuseRecovery(recipe, `the playbook has no '${section}'`, [section]) : []
}

export function refuseRecovery(
  recipe: RecipeName,
  reason: string,
  path: Finding['path'] = [],
): readonly Finding[] {
  const message = `${recipe} does not match the state of the hosts: ${reason}`
  const help = 'runbook recover FILE lists the recipes and marks the one that fits'
  return [createFinding('RB0862', path, message, help)]
}

export function formatHostList(hosts: readonly string[]): string {
  return hosts.length === 0 ? 'none' : hosts.join(', ')
}
