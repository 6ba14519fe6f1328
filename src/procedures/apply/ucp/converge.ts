import type { StepPlanner } from '../../../compile/product.ts'
import { diagnoseHost, isActiveNode, reportsNoSwarm } from '../../../diagnosis/hosts.ts'
import { pickPrimaryManager } from '../../../diagnosis/primaryManager.ts'
import { isUcpInstalled, planUcpUpgradePath } from '../../../diagnosis/ucpNodes.ts'
import { stepDefaults } from '../../../os/steps.ts'
import { lookUpAnswer, type Facts } from '../../../plan/fact.ts'
import type { HostName, Op, Step, StepId } from '../../../plan/step.ts'
import type { CertificateSpec, Topology, UcpSpec } from '../../../playbook/topology.ts'
import {
  listReplicasCutOffFromUcpBalancer,
  listRouteOpenChecks,
} from '../../../products/balancer/ucpRoute.ts'
import { engineRunningCheck } from '../../../products/docker/engine.ts'
import { groupImagePullStepIdsByHost } from '../../../products/images/ownImages.ts'
import {
  findManagerWithCertificate,
  buildLicenseStoredCheck,
  buildUcpManagerChecks,
  getPlaybookLicenseExpiryIfLater,
  buildAdminSchedulingCheck,
  buildUcpWorkerChecks,
  buildUcpHealthyCheck,
} from '../../../products/ucp/cluster.ts'
import {
  runInstallerOp,
  bootstrapperQuery,
  buildSetConfigCommand,
  buildInstallCommand,
  LICENSE_PATH,
  buildUploadLicenseCommand,
  buildWriteCertificateOps,
  sweepUcpOp,
} from '../../../products/ucp/commands.ts'
import { licenseQuery, ucpNodeQuery } from '../../../products/ucp/facts.ts'
import { planInterleavedUpgrade } from '../../upgrade/interleaved.ts'
import { buildRemoveDeadNodeSteps } from '../swarm/depart.ts'
import {
  prependCancelOfStuckJoin,
  isJoinStep,
  buildJoinSwarmStep,
  dropUnavailableNodesIfSafe,
} from '../swarm/join.ts'
import { withSkipIfNodeReconnectsByItself } from '../swarm/returning.ts'
import { joinByPromotion, listWorkersToPromote } from './promote.ts'
import { buildReplaceCertificateSteps } from './recertify.ts'
import {
  buildSetUcpConfigSteps,
  buildAddCertificateNamesSteps,
  buildDisableContentTrustSteps,
} from './settings.ts'
import { buildUpgradeUcpSteps } from './upgrade.ts'
import { getEffects } from '../../../products/stepEffects.ts'

const MANAGERS = 'UCP managers'
const WORKERS = 'UCP workers'
const SETTINGS = 'UCP settings'

/** Installs or upgrades UCP, joins the managers one by one and the workers in parallel, then applies the settings. */
export const convergeUcp: StepPlanner = ({ topology, facts: observed, after }) => {
  if (!topology.ucp) return []
  const interleavedUpgrade = planInterleavedUpgrade(topology, observed)
  const facts = interleavedUpgrade?.facts ?? observed
  const primary = pickPrimaryManager(topology.ucp, facts)
  const ucp = dropUnavailableNodesIfSafe(topology.ucp, facts)
  if (!ucp) return []
  const imagePulls = groupImagePullStepIdsByHost(after, 'ucp')
  const afterPrimaryImages = [...imagePulls.remainingIds, ...(imagePulls.ownPullsByHost.get(primary) ?? [])]
  const certificateHost = findManagerWithCertificate(ucp, facts) ?? primary
  const certificates =
    ucp.certificates && !isUcpInstalled(ucp, facts)
      ? [buildCopyCertificatesStep(ucp.certificates, certificateHost, afterPrimaryImages)]
      : []
  const removalSteps = buildRemoveDeadNodeSteps({ topology, facts }, after)
  const steps: Step[] = [...removalSteps, ...certificates]
  const preparation = [...certificates, ...removalSteps.slice(-1)]
  const afterPreparation = stepIdsOrElse(preparation, after)
  // UCP's content trust would reject the new images, so it is turned off before an upgrade if the playbook says so.
  const upgradeRoute = planUcpUpgradePath(ucp, facts)
  const isUpgrade = upgradeRoute?.kind === 'hops' && upgradeRoute.versions.length > 0
  const trustSteps =
    isUpgrade || interleavedUpgrade
      ? buildDisableContentTrustSteps(ucp, primary, facts, afterPreparation)
      : []
  // An upgrade that alternates between Docker Engine, UCP and DTR has its own steps to turn off content trust.
  if (!interleavedUpgrade) steps.push(...trustSteps)
  const afterTrust = interleavedUpgrade ? afterPreparation : stepIdsOrElse(trustSteps, afterPreparation)
  const upgrades = buildUpgradeUcpSteps(topology, topology.ucp, facts, primary, afterTrust)
  // Returns the image downloads that a host must wait for before it joins UCP. Upgrades and node removals already wait for them.
  const imagePullsOf = (host: HostName): readonly StepId[] =>
    upgrades.length > 0 || removalSteps.length > 0 ? [] : (imagePulls.ownPullsByHost.get(host) ?? [])
  const installOrUpgrade =
    upgrades.length > 0
      ? upgrades
      : [buildInstallUcpStep(topology, ucp, primary, stepIdsOrElse(preparation, afterPrimaryImages), facts)]
  steps.push(...installOrUpgrade)
  const primaryReadyId: StepId = installOrUpgrade.at(-1)?.id ?? ''
  const workersToPromote = listWorkersToPromote(topology, topology.ucp, observed)
  let lastManagerId = primaryReadyId
  for (const host of ucp.managers.filter(manager => manager !== primary)) {
    const join = buildJoinManagerStep(topology, ucp, host, primary, [lastManagerId, ...imagePullsOf(host)])
    const worker = workersToPromote.find(node => node.hostname === host)
    if (worker && topology.keepsRoles) continue
    steps.push(worker ? joinByPromotion(join, worker, primary) : join)
    lastManagerId = join.id
  }
  // Workers can join as soon as the first UCP manager is up; they need not wait for the other managers.
  const workers = ucp.workers.map(host =>
    buildJoinWorkerStep(topology, ucp, host, primary, [primaryReadyId, ...imagePullsOf(host)]),
  )
  steps.push(...workers)
  const afterJoins = [
    ...(lastManagerId === primaryReadyId && workers.length > 0 ? [] : [lastManagerId]),
    ...workers.map(step => step.id),
  ]
  const license = ucp.license ? [buildEnsureLicenseStep(ucp, ucp.license, primary, afterJoins, facts)] : []
  steps.push(...license)
  const afterLicense = stepIdsOrElse(license, afterJoins)
  const scheduling = topology.dtr ? [buildEnableAdminSchedulingStep(ucp, primary, afterLicense)] : []
  const afterScheduling = stepIdsOrElse(scheduling, afterLicense)
  steps.push(
    ...scheduling,
    ...buildAddCertificateNamesSteps(ucp, facts, primary, afterScheduling),
    ...buildReplaceCertificateSteps(topology, ucp, facts, afterScheduling),
  )
  const configSteps = buildSetUcpConfigSteps(ucp, primary, topology.dtr !== undefined, [
    steps.at(-1)?.id ?? lastManagerId,
  ])
  steps.push(...configSteps.filter(step => !trustSteps.some(({ id }) => id === step.id)))
  // Let DTR's images keep downloading in parallel while a host installs or joins UCP.
  const allowParallelImagePulls = (step: Step): Step => {
    const beside =
      isJoinStep(step) || step.kind === 'ucp.install' ? imagePulls.otherPullsByHost.get(step.host) : undefined
    return beside ? { ...step, beside } : step
  }
  return steps
    .map(allowParallelImagePulls)
    .map(step => prependSweepOfLeftovers(step, ucp, facts))
    .map(step => assumeDtrReachesUcpAfterNewManager(step, topology, facts))
    .map(step => (diagnoseHost(facts, step.host).is === 'joining' ? prependCancelOfStuckJoin(step) : step))
    .map(step => withSkipIfNodeReconnectsByItself(step, ucp, primary, facts))
}

/**
 * Makes a join step first delete the UCP containers and volumes that remain from the host's earlier swarm membership.
 * They would keep the host on its old UCP version, either now or at the next upgrade.
 */
function prependSweepOfLeftovers(step: Step, ucp: UcpSpec, facts: Facts): Step {
  const leftovers = reportsNoSwarm(facts, step.host) && lookUpAnswer(ucpNodeQuery(step.host), facts)
  if (!isJoinStep(step) || !leftovers) return step
  return {
    ...step,
    title: `${step.title}, after deleting the leftovers of UCP ${leftovers.version}`,
    run: [sweepUcpOp, ...step.run],
    // Leftovers of the same UCP version are safe to delete, because the join recreates them.
    ...(leftovers.version !== ucp.version && { risk: 'irreversible' }),
  }
}

function assumeDtrReachesUcpAfterNewManager(step: Step, topology: Topology, facts: Facts): Step {
  const blockedReplicas = listReplicasCutOffFromUcpBalancer(topology, facts)
  const hasBalancerNoHealthyManager = blockedReplicas.some(({ obstacle }) => obstacle === 'unhealthy')
  const addsManager = step.kind === 'ucp.install' || getEffects(step).joins === 'manager'
  if (!hasBalancerNoHealthyManager || !addsManager) return step
  const checksAssumedToPassAfterStep = listRouteOpenChecks(topology)
  return { ...step, afterwards: checksAssumedToPassAfterStep }
}

function stepIdsOrElse(steps: readonly Step[], fallback: readonly StepId[]): readonly StepId[] {
  return steps.length > 0 ? steps.map(step => step.id) : fallback
}

function buildCopyCertificatesStep(files: CertificateSpec, host: HostName, needs: readonly StepId[]): Step {
  const { ca, cert } = files
  return {
    ...stepDefaults,
    id: `ucp.certificates@${host}`,
    kind: 'ucp.certificates',
    title: `Copy the playbook's UCP certificate to ${host}`,
    section: MANAGERS,
    host,
    needs,
    requires: [{ fact: 'ucp.node', host, is: null }],
    goal: [{ fact: 'ucp.certificates', host, is: { ca: ca.sha256, cert: cert.sha256, key: true } }],
    run: buildWriteCertificateOps(files),
    withinSeconds: 5,
    takes: { p50Seconds: 2, p90Seconds: 5 },
  }
}

function buildInstallUcpStep(
  topology: Topology,
  ucp: UcpSpec,
  host: HostName,
  needs: readonly StepId[],
  facts: Facts,
): Step {
  const isMissing = lookUpAnswer(ucpNodeQuery(host), facts) === null
  const isSwarm = isMissing && isActiveNode(facts, host)
  const swarm = isSwarm ? 'into the existing swarm' : 'creating the swarm'
  const license: readonly Op[] = ucp.license
    ? [
        { exec: { argv: ['install', '-d', '-m', '0700', '/etc/runbook'] }, timeoutSeconds: 10 },
        {
          write: LICENSE_PATH,
          content: { file: ucp.license.file, sha256: ucp.license.sha256 },
          mode: '0600',
        },
      ]
    : []
  return {
    ...stepDefaults,
    id: `ucp.install@${host}`,
    kind: 'ucp.install',
    title: `Install UCP ${ucp.version} on ${host}, ${swarm}`,
    section: MANAGERS,
    host,
    needs,
    requires: [
      engineRunningCheck(topology.docker, host),
      { fact: 'docker.swarm', host, is: { worker: false } },
      // A UCP installation from an interrupted run may still be in progress. Wait for it: if it succeeds, this step is not
      // needed.
      { fact: 'ucp.deploying', host, is: { atWork: false }, withinSeconds: 900 },
      { fact: 'ucp.node', host, is: null },
      // A container left by a failed run of UCP's installer blocks the install; the operator must look at it first.
      { ...bootstrapperQuery(host), is: null },
    ],
    goal: buildUcpManagerChecks(ucp, host, host),
    run: [...license, runInstallerOp(buildInstallCommand(topology, ucp, host))],
    // Allow ten minutes for UCP to become healthy, because its agents are still starting when the installer exits.
    withinSeconds: 600,
    takes: { p50Seconds: 60, p90Seconds: 300 },
  }
}

function buildJoinManagerStep(
  topology: Topology,
  ucp: UcpSpec,
  host: HostName,
  primaryManager: HostName,
  needs: readonly StepId[],
): Step {
  return buildJoinSwarmStep(topology, [host, 'manager'], primaryManager, needs, {
    title: `Join ${host} as a manager and wait until its UCP is healthy`,
    section: MANAGERS,
    goal: buildUcpManagerChecks(ucp, host, primaryManager),
    withinSeconds: 600,
    takes: { p50Seconds: 120, p90Seconds: 300 },
  })
}

function buildJoinWorkerStep(
  topology: Topology,
  ucp: UcpSpec,
  host: HostName,
  primaryManager: HostName,
  needs: readonly StepId[],
): Step {
  return buildJoinSwarmStep(topology, [host, 'worker'], primaryManager, needs, {
    title: `Join ${host} as a worker`,
    section: WORKERS,
    goal: buildUcpWorkerChecks(ucp, host, primaryManager),
    withinSeconds: 300,
    takes: { p50Seconds: 30, p90Seconds: 180 },
  })
}

function buildEnsureLicenseStep(
  ucp: UcpSpec,
  license: { readonly file: string; readonly sha256: string },
  host: HostName,
  needs: readonly StepId[],
  facts: Facts,
): Step {
  const renewedExpiry = getPlaybookLicenseExpiryIfLater(ucp, facts, host)
  const expiry = renewedExpiry ?? lookUpAnswer(licenseQuery(host), facts)?.expires
  const upload = buildUploadLicenseCommand(ucp, { file: license.file, sha256: license.sha256 })
  return {
    ...stepDefaults,
    id: `ucp.license@${host}`,
    kind: 'ucp.license',
    title:
      renewedExpiry === undefined
        ? 'Check that UCP has its licence'
        : `Give UCP the renewed licence, which expires ${renewedExpiry.slice(0, 10)}`,
    section: SETTINGS,
    host,
    needs,
    requires: [buildUcpHealthyCheck(ucp, host)],
    // Verify the upload by the new licence's expiry date, if known. Checking only that UCP has a licence would accept the
    // old one too.
    goal: [
      expiry !== undefined
        ? { ...licenseQuery(host), is: { expires: expiry } }
        : buildLicenseStoredCheck(host),
    ],
    // Upload the licence only to an existing swarm. In a new swarm, UCP gets it from the installer or from a backup.
    run:
      lookUpAnswer(ucpNodeQuery(host), facts) === null && !isActiveNode(facts, host)
        ? []
        : [{ exec: upload, timeoutSeconds: 120 }],
    withinSeconds: 60,
    takes: { p50Seconds: 2, p90Seconds: 10 },
  }
}

function buildEnableAdminSchedulingStep(ucp: UcpSpec, host: HostName, needs: readonly StepId[]): Step {
  const setting = { section: 'scheduling_configuration', key: 'enable_admin_ucp_scheduling', value: 'true' }
  return {
    ...stepDefaults,
    id: `ucp.scheduling@${host}`,
    kind: 'ucp.scheduling',
    title: 'Let administrators run containers on managers and DTR nodes',
    section: SETTINGS,
    host,
    needs,
    requires: [buildUcpHealthyCheck(ucp, host)],
    goal: [buildAdminSchedulingCheck(ucp, host)],
    run: [{ exec: buildSetConfigCommand(ucp.controllerPort, setting, ucp), timeoutSeconds: 120 }],
    withinSeconds: 60,
    takes: { p50Seconds: 3, p90Seconds: 15 },
  }
}
