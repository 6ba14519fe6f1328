import { type Finding, tolerateRisk } from '../findings/finding.ts'
import { type Code, getFindingDoc } from '../findings/registry.ts'
import type { Acceptance, Topology } from '../playbook/topology.ts'

/** Returns the playbook's entry under `accept` for a code. An entry that names a volume, query or host counts only for that `data`. */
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
 * Turns errors and warnings into notes if the playbook lists their code under `accept`. Not every rule can be accepted.
 * Other risks become warnings if the command tolerates them. The collectors of findings call this. Products and their checks do not.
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

/** For the harm of a change that is yet to be applied. A command that works on what runs only warns of it, and is not at risk. */
export function refuseOnlyApply({ toleratesRisks }: Topology, finding: Finding): Finding {
  return toleratesRisks && finding.severity === 'error' ? { ...finding, severity: 'warning' } : finding
}

/** For a warning about data that may not come back. It counts as a risk, but does not refuse `apply`, which may be the cure. */
export function asRiskUnlessAccepted(topology: Topology, warning: Finding): Finding {
  const isRisk = topology.toleratesRisks && !isAccepted(topology, warning.code, warning.data)
  return isRisk ? { ...warning, isRisk } : warning
}

/** True for an error that the playbook does not accept. */
export function isRefusal(topology: Topology, finding: Finding): boolean {
  return downgradeAcceptedFindings(topology, [finding])[0]?.severity === 'error'
}
