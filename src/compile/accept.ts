import type { Finding } from '../findings/finding.ts'
import { getPage } from '../findings/registry.ts'
import type { Topology } from '../playbook/topology.ts'

/** Turns errors and warnings into notes if the playbook lists their code under `accept`. Not every rule can be accepted. */
export function downgradeAcceptedFindings(
  topology: Topology,
  findings: readonly Finding[],
): readonly Finding[] {
  return findings.map(finding => {
    const accepted = topology.accepts?.find(({ code }) => code === finding.code)
    if (accepted === undefined || getPage(finding.code).acceptable !== true || finding.severity === 'note')
      return finding
    return { ...finding, severity: 'note', message: `${finding.message} (accepted: ${accepted.reason})` }
  })
}
