import { type Finding, tolerateRisk } from '../findings/finding.ts'
import { type Code, getFindingDoc } from '../findings/registry.ts'
import type { Acceptance, Topology } from '../playbook/topology.ts'

/**
 * Returns the entry of the playbook's `accept:` list that allows this error code. An entry may be limited to one volume, query or
 * host. Such an entry matches only if `data` names the same volume, query or host.
 */
export function findAcceptance(
  { accepts }: Topology,
  code: Code,
  data?: Finding['data'],
): Acceptance | undefined {
  const limits = ['volume', 'query', 'host'] as const
  return accepts?.find(
    entry =>
      entry.code === code && limits.every(key => entry[key] === undefined || entry[key] === data?.[key]),
  )
}

export function isAccepted(topology: Topology, code: Code, data?: Finding['data']): boolean {
  return findAcceptance(topology, code, data) !== undefined
}

/**
 * Lowers the severity of the errors and warnings that the user has chosen to tolerate.
 * A code under the playbook's `accept:` becomes a note, though not every code can be accepted.
 * For commands that maintain a running cluster, such as a backup, an error marked `isRisk` becomes a warning.
 * Call this where all results are collected, not in an individual check.
 */
export function downgradeAcceptedFindings(
  topology: Topology,
  findings: readonly Finding[],
): readonly Finding[] {
  return findings.map(finding => {
    const accepted = findAcceptance(topology, finding.code, finding.data)
    if (!accepted || !getFindingDoc(finding.code).acceptable || finding.severity === 'note')
      return topology.toleratesRisks ? tolerateRisk(finding) : finding
    return { ...finding, severity: 'note', message: `${finding.message} (accepted: ${accepted.reason})` }
  })
}

/**
 * Makes an error block only `runbook apply`. Use it when applying a playbook change would do harm.
 * Other commands, such as a backup, do not apply the change. They just warn, and do not report the cluster as at risk.
 */
export function refuseOnlyApply({ toleratesRisks }: Topology, finding: Finding): Finding {
  return toleratesRisks && finding.severity === 'error' ? { ...finding, severity: 'warning' } : finding
}

/**
 * Marks a warning as a risk of data loss, so that commands such as `runbook status` report the cluster as at risk.
 * The warning does not block `runbook apply`, because applying the playbook may fix the problem.
 */
export function asRiskUnlessAccepted(topology: Topology, warning: Finding): Finding {
  const isRisk = topology.toleratesRisks && !isAccepted(topology, warning.code, warning.data)
  return isRisk ? { ...warning, isRisk } : warning
}

/** True if this is an error, and the playbook's `accept:` list does not downgrade it. */
export function isRefusal(topology: Topology, finding: Finding): boolean {
  return downgradeAcceptedFindings(topology, [finding])[0]?.severity === 'error'
}
