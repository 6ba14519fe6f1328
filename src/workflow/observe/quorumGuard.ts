import { downgradeAcceptedFindings } from '../../compile/accept.ts'
import type { Finding } from '../../findings/finding.ts'
import { nameQuorums } from '../../plan/quorumNames.ts'
import { findQuorumBreakingSteps, MAJORITY_LOSS_CODE } from '../../plan/majority.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { checkBackupRequired } from '../../procedures/backup/backupRequired.ts'
import { excludeHosts } from './excludeHosts.ts'
import type { Observation } from './observation.ts'

/**
 * Adds an error for each unsafe step of the plan. A step is unsafe if it would leave a cluster without a majority of its
 * members. An irreversible step is also unsafe if there is no recent backup. Steps on excluded hosts are dropped first.
 * @param needsBackup false for plans that are themselves a recovery or a reset
 */
export function addSafetyFindings<S extends Pick<Observation, 'plan' | 'facts' | 'findings' | 'refs'>>(
  observed: S,
  excluded: readonly HostName[],
  topology: Topology,
  needsBackup = true,
): S {
  const reduced = excludeHosts(observed, excluded)
  const quorumFindings = findQuorumBreakingSteps(reduced.plan, reduced.facts).flatMap(({ step, groups }) =>
    groups.map(({ quorum, up, members }): Finding => ({
      code: MAJORITY_LOSS_CODE,
      severity: 'error',
      path: [],
      message: `step ${step} would leave ${nameQuorums([quorum.name])} without a quorum: only ${up} of ${members} members would be up`,
      help: `first repair the cluster member that is down. If an earlier step stops it, add a step that starts it again. To proceed anyway, accept ${MAJORITY_LOSS_CODE} with a reason, under the playbook's \`accept\` key`,
    })),
  )
  const backupFindings = needsBackup ? checkBackupRequired(topology, reduced.plan, reduced.facts) : []
  const afterAcceptances = downgradeAcceptedFindings(topology, [...quorumFindings, ...backupFindings])
  return { ...reduced, findings: [...reduced.findings, ...afterAcceptances] }
}
