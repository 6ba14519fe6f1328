import type { Finding } from '../findings/finding.ts'
import { type Code, getPage } from '../findings/registry.ts'
import type { Acceptance, Topology } from '../playbook/topology.ts'

/** Returns the playbook's entry under `accept` for a code. */
export function findAcceptance({ accepts }: Topology, code: Code): Acceptance | undefined {
  return accepts?.find(entry => entry.code === code)
}

export function isAccepted(topology: Topology, code: Code): boolean {
  return findAcceptance(topology, code) !== undefined
}

/**
 * Turns errors and warnings into notes if the playbook lists their code under `accept`. Not every rule can be accepted.
 * The collectors of findings call this. Products and their checks do not.
 */
export function downgradeAcceptedFindings(
  topology: Topology,
  findings: readonly Finding[],
): readonly Finding[] {
  return findings.map(finding => {
    const accepted = findAcceptance(topology, finding.code)
    if (accepted === undefined || getPage(finding.code).acceptable !== true || finding.severity === 'note')
      return finding
    return { ...finding, severity: 'note', message: `${finding.message} (accepted: ${accepted.reason})` }
  })
}

/** True for an error that the playbook does not accept. */
export function isRefusal(topology: Topology, finding: Finding): boolean {
  return downgradeAcceptedFindings(topology, [finding])[0]?.severity === 'error'
}
