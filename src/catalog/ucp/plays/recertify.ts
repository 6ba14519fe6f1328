import { holds } from '../../../plan/check.ts'
import { answerTo, type Facts } from '../../../plan/fact.ts'
import type { Change, Check, HostName, Op, Step, StepId } from '../../../plan/step.ts'
import type { CertificateSpec, Topology, UcpSpec } from '../../../playbook/topology.ts'
import { isBackInService, waitForPeers } from '../../docker/inService.ts'
import { putBack, takeOut } from '../../loadBalancer/bracket.ts'
import { plain } from '../../os/steps.ts'
import { isHealthy } from '../cluster.ts'
import { certificatePut } from '../commands.ts'
import { askOwnCertificate, backCommand, isInForce, keepCommand, restartCommand } from '../ownCertificate.ts'
import { versionOn } from '../facts.ts'

/** True if UCP is installed on at least one of the playbook's managers. */
export function stands(ucp: UcpSpec, facts: Facts): boolean {
  return ucp.managers.some(host => runsOn(facts, host))
}

export function runsOn(facts: Facts, host: HostName): boolean {
  return versionOn(host, facts) !== undefined
}

/** Returns the managers whose current CA certificate differs from the playbook's. */
export function ofAnotherAuthority(ucp: UcpSpec, facts: Facts): readonly HostName[] {
  const { certificates } = ucp
  if (!certificates) return []
  return ucp.managers.filter(host => {
    const ca = answerTo(askOwnCertificate(ucp, host), facts)?.ca
    return runsOn(facts, host) && ca !== undefined && ca !== certificates.ca.sha256
  })
}

/**
 * Replaces the certificate on one manager at a time. Returns no steps if the CA changes and DTR is present:
 * `dtr/plays/authority.ts` handles that case.
 */
export function recertifySteps(
  topology: Topology,
  ucp: UcpSpec,
  facts: Facts,
  after: readonly StepId[],
): readonly Step[] {
  const { certificates } = ucp
  if (!certificates || !stands(ucp, facts)) return []
  if ((topology.dtr?.replicas.length ?? 0) > 0 && ofAnotherAuthority(ucp, facts).length > 0) return []
  const steps: Step[] = []
  for (const host of ucp.managers.filter(manager => runsOn(facts, manager))) {
    const last = steps.at(-1)
    steps.push(recertify(topology, ucp, certificates, facts, host, last ? [last.id] : after))
  }
  return steps
}

/** Replaces the certificate on one manager, which is drained from the load balancer for the restart. */
export function recertify(
  topology: Topology,
  ucp: UcpSpec,
  certificates: CertificateSpec,
  facts: Facts,
  host: HostName,
  needs: readonly StepId[],
): Step {
  const { ca, cert, key } = certificates
  const tag = cert.sha256.slice(0, 12)
  const drainOps = takeOut(topology, facts, host, ['ucp'])
  const enableOps = putBack(topology, facts, host, ['ucp'])
  const put = (
    name: 'ca.pem' | 'cert.pem' | 'key.pem',
    content: Parameters<typeof certificatePut>[1],
  ): Op => ({
    exec: certificatePut(name, content),
    timeoutSeconds: 60,
  })
  const renewed = [isInForce(ucp, certificates, host), isHealthy(ucp, host)]
  // Do not restart a manager that already has the certificate just because the manager is drained.
  const isDone = renewed.every(check => holds(check, facts))
  const goal = [...renewed, ...(isDone ? [] : isBackInService(topology, facts, host, ['ucp']))]
  const restart: readonly Op[] = [
    ...drainOps,
    { exec: restartCommand, timeoutSeconds: 120 },
    { await: [isHealthy(ucp, host)], withinSeconds: 600 },
    ...enableOps,
  ]
  const undo = undoOf(ucp, facts, host, tag, restart)
  return {
    ...plain,
    id: `ucp.recertify@${host}`,
    kind: 'ucp.recertify',
    title: `Make UCP on ${host} serve the playbook's certificate`,
    section: 'UCP settings',
    host,
    needs,
    requires: ucp.managers.map(manager => isHealthy(ucp, manager)),
    goal,
    run: [
      ...waitForPeers(topology, facts, host, ['ucp']),
      { exec: keepCommand(tag), timeoutSeconds: 60 },
      put('ca.pem', { file: ca.file, sha256: ca.sha256 }),
      put('cert.pem', { file: cert.file, sha256: cert.sha256 }),
      put('key.pem', key),
      ...restart,
    ],
    withinSeconds: 300,
    risk: 'interrupts',
    takes: { p50Seconds: 30, p90Seconds: 300 },
    ...(undo === undefined ? {} : { undo }),
  }
}

/** Returns the rollback to the previous certificate, or undefined if that certificate was not seen in use. */
function undoOf(
  ucp: UcpSpec,
  facts: Facts,
  host: HostName,
  tag: string,
  restart: readonly Op[],
): Change | undefined {
  const current = answerTo(askOwnCertificate(ucp, host), facts)
  if (!current?.cert || current.served !== true) return undefined
  const before: Check = { ...askOwnCertificate(ucp, host), is: current }
  return {
    goal: [before, isHealthy(ucp, host)],
    run: [{ exec: backCommand(tag), timeoutSeconds: 60 }, ...restart],
    withinSeconds: 300,
  }
}
