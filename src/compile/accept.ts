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
 * Turns errors and warnings into notes if the playbook lists their code under `accept:`. Not every code can be accepted.
 * Commands that maintain a running cluster, such as a backup, also turn the errors marked `isRisk` into warnings.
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
 * Use this for an error about the harm that a pending playbook change would do, so that the error blocks only `runbook apply`.
 * Commands that maintain the running cluster, such as a backup, do not apply the change. They get a plain warning, and do not
 * report the cluster as at risk.
 */
export function refuseOnlyApply({ toleratesRisks }: Topology, finding: Finding): Finding {
  return toleratesRisks && finding.severity === 'error' ? { ...finding, severity: 'warning' } : finding
}

/**
 * Use this for a warning that some data may be impossible to restore. Commands such as `runbook status` then report the cluster
 * as at risk. The warning does not block `runbook apply`, because applying the playbook may fix the problem.
 */
export function asRiskUnlessAccepted(topology: Topology, warning: Finding): Finding {
  const isRisk = topology.toleratesRisks && !isAccepted(topology, warning.code, warning.data)
  return isRisk ? { ...warning, isRisk } : warning
}

/** True if this is an error, and the playbook's `accept:` list does not downgrade it. */
export function isRefusal(topology: Topology, finding: Finding): boolean {
  return downgradeAcceptedFindings(topology, [finding])[0]?.severity === 'error'
}
