import { listSecretReferences } from '../../adapters/secrets/secrets.ts'
import type { Facts } from '../../plan/fact.ts'
import { listStepsThatMayRun } from '../../plan/forecast.ts'
import type { Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { CERTIFICATE_SECTIONS, checkCustomCertificates } from './certificates.ts'
import type { Observation } from './observation.ts'
import { readManagers } from '../../diagnosis/nodeGroups.ts'
import { listNewcomers } from '../../diagnosis/groups.ts'

/**
 * Checks the playbook's TLS certificates and adds the problems to `findings`. A problem blocks the run in two cases only:
 * the plan installs the faulty certificate, or it adds a UCP manager that the certificate does not cover.
 */
export function addCertificateFindings<S extends Pick<Observation, 'plan' | 'facts' | 'findings'>>(
  observed: S,
  { topology, folder }: { readonly topology: Topology; readonly folder: string },
  secret?: (reference: string) => string,
): S {
  const availableSecrets = new Set(secret === undefined ? [] : listSecretReferences(observed.plan.steps))
  const lookUpSecret = (reference: string) =>
    availableSecrets.has(reference) ? secret?.(reference) : undefined
  const findings = checkCustomCertificates(topology, folder, lookUpSecret)
  if (findings.length === 0) return observed
  const pendingSteps = listStepsThatMayRun(observed.plan, observed.facts)
  const pendingText = JSON.stringify(pendingSteps)
  const topologyBeforeJoins = withoutJoiningManagers(topology, observed.facts, pendingSteps)
  const findingsBeforeJoins = checkCustomCertificates(topologyBeforeJoins, folder, lookUpSecret)
  const adjusted = findings.map(finding => {
    const section = CERTIFICATE_SECTIONS.find(name => name === finding.path[0])
    const spec = section && topology[section]?.certificates
    const willBeInstalled = spec !== undefined && pendingText.includes(spec.cert.sha256)
    const omitsNewManager = !findingsBeforeJoins.some(({ message }) => message === finding.message)
    return finding.severity === 'error' && !willBeInstalled && !omitsNewManager
      ? { ...finding, severity: 'warning' as const }
      : finding
  })
  return { ...observed, findings: [...observed.findings, ...adjusted] }
}

/** Returns the cluster description without the UCP managers that these steps add to the cluster for the first time. */
function withoutJoiningManagers(topology: Topology, facts: Facts, steps: readonly Step[]): Topology {
  const { ucp } = topology
  if (!ucp) return topology
  const managers = readManagers({ topology, facts, lost: [] })
  const newcomers = managers.quorum === 'held' ? listNewcomers(managers) : []
  const isJoining = (manager: string): boolean =>
    newcomers.includes(manager) &&
    steps.some(
      ({ kind, host }) => (kind === 'ucp.joinManager' || kind === 'swarm.promote') && host === manager,
    )
  return { ...topology, ucp: { ...ucp, managers: ucp.managers.filter(manager => !isJoining(manager)) } }
}
