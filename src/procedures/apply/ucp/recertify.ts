import { isUcpInstalled, isUcpOnHost, findManagersAwaitingNewCa } from '../../../diagnosis/ucpNodes.ts'
import { stepDefaults } from '../../../os/steps.ts'
import { checkHolds } from '../../../plan/check.ts'
import { chainSteps } from '../../../plan/dependencies.ts'
import { lookUpAnswer, type Facts } from '../../../plan/fact.ts'
import type { Change, Check, HostName, Op, Step, StepId } from '../../../plan/step.ts'
import type { CertificateSpec, Topology, UcpSpec } from '../../../playbook/topology.ts'
import { putBackIntoBalancers, takeOutOfBalancers } from '../../../products/balancer/drain.ts'
import { buildUcpHealthyCheck } from '../../../products/ucp/cluster.ts'
import { buildWriteCertificateOps } from '../../../products/ucp/commands.ts'
import {
  customCertificateQuery,
  buildRestoreCertificateCommand,
  buildCertificateServedCheck,
  buildBackupCertificateCommand,
  restartControllerCommand,
} from '../../../products/ucp/customCertificate.ts'
import { buildBackInLoadBalancerChecks, waitForPeers } from '../../upgrade/inService.ts'

/**
 * Replaces UCP's certificate on one manager at a time. If the CA changes too and the cluster has DTR, the DTR plugin plans this
 * work, because DTR must start trusting the new CA halfway through.
 */
export function buildReplaceCertificateSteps(
  topology: Topology,
  ucp: UcpSpec,
  facts: Facts,
  after: readonly StepId[],
): readonly Step[] {
  const { certificates } = ucp
  if (!certificates || !isUcpInstalled(ucp, facts)) return []
  if ((topology.dtr?.replicas.length ?? 0) > 0 && findManagersAwaitingNewCa(ucp, facts).length > 0) return []
  // A manager that starts or joins during this plan inherits the old certificate from the running managers.
  // So it needs a replacement step too.
  const isChanging = ucp.managers.some(
    host =>
      isUcpOnHost(facts, host) &&
      lookUpAnswer(customCertificateQuery(ucp, host), facts) !== undefined &&
      !checkHolds(buildCertificateServedCheck(ucp, certificates, host), facts),
  )
  const steps = ucp.managers
    .filter(host => isChanging || isUcpOnHost(facts, host))
    .map(host => buildReplaceCertificateStep(topology, ucp, certificates, facts, host))
  return chainSteps(after, steps)
}

export function buildReplaceCertificateStep(
  topology: Topology,
  ucp: UcpSpec,
  certificates: CertificateSpec,
  facts: Facts,
  host: HostName,
): Step {
  const backupTag = certificates.cert.sha256.slice(0, 12)
  const drainOps = takeOutOfBalancers(topology, facts, host, ['ucp'])
  const enableOps = putBackIntoBalancers(topology, facts, host, ['ucp'])
  const renewed = [buildCertificateServedCheck(ucp, certificates, host), buildUcpHealthyCheck(ucp, host)]
  // Skip the load balancer check if the manager already serves the new certificate.
  // A failing check makes this step run, which would needlessly restart a manager that someone has drained.
  const isDone = renewed.every(check => checkHolds(check, facts))
  const goal = [...renewed, ...(isDone ? [] : buildBackInLoadBalancerChecks(topology, facts, host, ['ucp']))]
  const restart: readonly Op[] = [
    ...drainOps,
    { exec: restartControllerCommand, timeoutSeconds: 120 },
    { await: [buildUcpHealthyCheck(ucp, host)], withinSeconds: 600 },
    ...enableOps,
  ]
  const undo = buildRestoreOldCertificateChange(ucp, facts, host, backupTag, restart)
  return {
    ...stepDefaults,
    id: `ucp.recertify@${host}`,
    kind: 'ucp.recertify',
    title: `Switch UCP to the playbook's certificate on ${host}`,
    section: 'UCP settings',
    host,
    needs: [],
    requires: ucp.managers.map(manager => buildUcpHealthyCheck(ucp, manager)),
    goal,
    run: [
      ...waitForPeers(topology, facts, host, ['ucp']),
      { exec: buildBackupCertificateCommand(backupTag), timeoutSeconds: 60 },
      ...buildWriteCertificateOps(certificates),
      ...restart,
    ],
    withinSeconds: 300,
    risk: 'interrupts',
    takes: { p50Seconds: 30, p90Seconds: 300 },
    ...(undo === undefined ? {} : { undo }),
  }
}

/** Returns the rollback to UCP's previous certificate; undefined unless the manager was serving it at planning time. */
function buildRestoreOldCertificateChange(
  ucp: UcpSpec,
  facts: Facts,
  host: HostName,
  backupTag: string,
  restartOps: readonly Op[],
): Change | undefined {
  const current = lookUpAnswer(customCertificateQuery(ucp, host), facts)
  if (!current?.cert || current.served !== true) return undefined
  const oldCertificateCheck: Check = { ...customCertificateQuery(ucp, host), is: current }
  return {
    goal: [oldCertificateCheck, buildUcpHealthyCheck(ucp, host)],
    run: [{ exec: buildRestoreCertificateCommand(backupTag), timeoutSeconds: 60 }, ...restartOps],
    withinSeconds: 300,
  }
}
