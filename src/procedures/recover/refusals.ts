import { assessDtr } from '../../diagnosis/lostMembers.ts'
import type { RecipeName } from '../../diagnosis/recipeName.ts'
import type { RecoveryContext } from '../../diagnosis/recoveryContext.ts'
import { listHostsRefusedByStorage } from '../../diagnosis/storage.ts'
import { type Finding, createFinding } from '../../findings/finding.ts'
import type { Facts } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { ProductRecovery } from './defineRecipe.ts'
import type { ClusterSection, Recipe } from './recipe.ts'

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

/**
 * Adds a warning to a recovery if a host still cannot access the storage.
 * The warning keeps `runbook status` and `runbook repair` from choosing this recovery.
 */
export function withWarningWhileStorageIsAway(
  recoveries: readonly ProductRecovery[],
  lost: readonly HostName[],
) {
  return recoveries.map((recovery): ProductRecovery => {
    if (recovery.productName !== 'storage') return recovery
    const findings = (topology: Topology, facts: Facts): readonly Finding[] => {
      const ofStorage = recovery.findings?.(topology, facts) ?? []
      const hosts = listHostsRefusedByStorage({ topology, facts, lost })
      if (hosts.length === 0) return ofStorage
      const message = `the storage still denies access to ${formatHostList(hosts)}, so this recovery will fail at its first step`
      const help = 'repair the storage first (server, export, network), then repeat this command'
      return [...ofStorage, createFinding('RB1288', ['storage'], message, help)]
    }
    return { ...recovery, findings }
  })
}

/** Refuses a recovery procedure for UCP if the playbook has a plain swarm, and vice versa. */
export function onlyForClusterKind(
  section: ClusterSection,
  recipe: RecipeName,
  checkPreconditions: (context: RecoveryContext, recipe: RecipeName) => readonly Finding[],
): Recipe['applies'] {
  return context => {
    const sectionInPlaybook = context.topology.swarm ? 'swarm' : 'ucp'
    if (sectionInPlaybook === section) return checkPreconditions(context, recipe)
    return refuseRecovery(recipe, `the playbook has no '${section}'`, [section])
  }
}

export function refuseRecovery(
  recipe: RecipeName,
  reason: string,
  path: Finding['path'] = [],
): readonly Finding[] {
  const message = `${recipe} does not match the state of the hosts: ${reason}`
  const help = 'runbook recover FILE lists the recovery procedures and marks the one that fits'
  return [createFinding('RB0862', path, message, help)]
}

export function formatHostList(hosts: readonly string[]): string {
  return hosts.length === 0 ? 'none' : hosts.join(', ')
}
