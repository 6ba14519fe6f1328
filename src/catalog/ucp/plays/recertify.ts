import { checkHolds } from '../../../plan/check.ts'
import { lookUpAnswer, type Facts } from '../../../plan/fact.ts'
import type { Change, Check, HostName, Op, Step, StepId } from '../../../plan/step.ts'
import type { CertificateSpec, Topology, UcpSpec } from '../../../playbook/topology.ts'
import { buildBackInBalancerChecks, waitForPeers } from '../../docker/inService.ts'
import { putBackIntoBalancers, takeOutOfBalancers } from '../../loadBalancer/drain.ts'
import { stepDefaults } from '../../os/steps.ts'
import { buildUcpHealthyCheck } from '../cluster.ts'
import { buildWriteCertificateCommand } from '../commands.ts'
import {
  askOwnCertificate,
  buildRestoreCertificateCommand,
  buildCertificateServedCheck,
  buildBackupCertificateCommand,
  restartControllerCommand,
} from '../ownCertificate.ts'
import { getUcpVersion } from '../facts.ts'

/** True if UCP is installed on at least one of the playbook's managers. */
export function isUcpInstalled(ucp: UcpSpec, facts: Facts): boolean {
  return ucp.managers.some(host => isUcpOnHost(facts, host))
}

export function isUcpOnHost(facts: Facts, host: HostName): boolean {
  return getUcpVersion(host, facts) !== undefined
}

/** Returns the managers whose current CA certificate differs from the playbook's. */
export function findManagersWithOtherCa(ucp: UcpSpec, facts: Facts): readonly HostName[] {
  const { certificates } = ucp
  if (!certificates) return []
  return ucp.managers.filter(host => {
    const ca = lookUpAnswer(askOwnCertificate(ucp, host), facts)?.ca
    return isUcpOnHost(facts, host) && ca !== undefined && ca !== certificates.ca.sha256
  })
}

/**
 * Replaces the certificate on one manager at a time. Returns no steps if the CA changes and DTR is present:
 * `dtr/plays/authority.ts` handles that case.
 */
export function buildReplaceCertificateSteps(
  topology: Topology,
  ucp: UcpSpec,
  facts: Facts,
  after: readonly StepId[],
): readonly Step[] {
  const { certificates } = ucp
  if (!certificates || !isUcpInstalled(ucp, facts)) return []
  if ((topology.dtr?.replicas.length ?? 0) > 0 && findManagersWithOtherCa(ucp, facts).length > 0) return []
  const steps: Step[] = []
  for (const host of ucp.managers.filter(manager => isUcpOnHost(facts, manager))) {
    const last = steps.at(-1)
    steps.push(
      buildReplaceCertificateStep(topology, ucp, certificates, facts, host, last ? [last.id] : after),
    )
  }
  return steps
}

/** Replaces the certificate on one manager, which is drained from the load balancer for the restart. */
export function buildReplaceCertificateStep(
  topology: Topology,
  ucp: UcpSpec,
  certificates: CertificateSpec,
  facts: Facts,
  host: HostName,
  needs: readonly StepId[],
): Step {
  const { ca, cert, key } = certificates
  const tag = cert.sha256.slice(0, 12)
  const drainOps = takeOutOfBalancers(topology, facts, host, ['ucp'])
  const enableOps = putBackIntoBalancers(topology, facts, host, ['ucp'])
  const put = (
    name: 'ca.pem' | 'cert.pem' | 'key.pem',
    content: Parameters<typeof buildWriteCertificateCommand>[1],
  ): Op => ({
    exec: buildWriteCertificateCommand(name, content),
    timeoutSeconds: 60,
  })
  const renewed = [buildCertificateServedCheck(ucp, certificates, host), buildUcpHealthyCheck(ucp, host)]
  // If a manager already has the certificate and is merely drained, do not restart it.
  const isDone = renewed.every(check => checkHolds(check, facts))
  const goal = [...renewed, ...(isDone ? [] : buildBackInBalancerChecks(topology, facts, host, ['ucp']))]
  const restart: readonly Op[] = [
    ...drainOps,
    { exec: restartControllerCommand, timeoutSeconds: 120 },
    { await: [buildUcpHealthyCheck(ucp, host)], withinSeconds: 600 },
    ...enableOps,
  ]
  const undo = buildCertificateUndo(ucp, facts, host, tag, restart)
  return {
    ...stepDefaults,
    id: `ucp.recertify@${host}`,
    kind: 'ucp.recertify',
    title: `Make UCP on ${host} serve the playbook's certificate`,
    section: 'UCP settings',
    host,
    needs,
    requires: ucp.managers.map(manager => buildUcpHealthyCheck(ucp, manager)),
    goal,
    run: [
      ...waitForPeers(topology, facts, host, ['ucp']),
      { exec: buildBackupCertificateCommand(tag), timeoutSeconds: 60 },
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
function buildCertificateUndo(
  ucp: UcpSpec,
  facts: Facts,
  host: HostName,
  backupTag: string,
  restartOps: readonly Op[],
): Change | undefined {
  const current = lookUpAnswer(askOwnCertificate(ucp, host), facts)
  if (!current?.cert || current.served !== true) return undefined
  const oldCertificateCheck: Check = { ...askOwnCertificate(ucp, host), is: current }
  return {
    goal: [oldCertificateCheck, buildUcpHealthyCheck(ucp, host)],
    run: [{ exec: buildRestoreCertificateCommand(backupTag), timeoutSeconds: 60 }, ...restartOps],
    withinSeconds: 300,
  }
}
