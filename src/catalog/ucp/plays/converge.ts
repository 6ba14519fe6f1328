import { lookUpAnswer, type Facts } from '../../../plan/fact.ts'
import type { HostName, Op, Step, StepId } from '../../../plan/step.ts'
import type { CertificateSpec, Topology, UcpSpec } from '../../../playbook/topology.ts'
import { engineRunningCheck } from '../../docker/engine.ts'
import { partitionImageSteps } from '../../images/ownImages.ts'
import { hasStuckJoin, getSwarmField } from '../../docker/preflight.ts'
import { stepDefaults } from '../../os/steps.ts'
import type { Play } from '../../product.ts'
import { buildRemoveDeadNodeSteps } from '../../swarm/plays/depart.ts'
import {
  prependCancelOfStuckJoin,
  isJoinStep,
  buildJoinSwarmStep,
  withoutUnavailableNodes,
} from '../../swarm/plays/join.ts'
import { markIfAlreadyMember } from '../../swarm/returning.ts'
import { buildReplaceCertificateSteps, isUcpInstalled } from './recertify.ts'
import { buildSetUcpConfigSteps, addCertificateNameSteps, buildDisableContentTrustSteps } from './settings.ts'
import { planInterleavedUpgrade } from '../../upgrades/climb.ts'
import { buildUpgradeUcpSteps, planUcpUpgradePath } from './upgrade.ts'
import {
  findManagerWithCertificate,
  pickPrimaryManager,
  buildLicenseStoredCheck,
  buildUcpManagerChecks,
  getRenewedLicenseExpiry,
  buildAdminSchedulingCheck,
  buildUcpWorkerChecks,
} from '../cluster.ts'
import {
  runInstallerOp,
  askBootstrapper,
  buildWriteCertificateCommand,
  buildSetConfigCommand,
  buildInstallCommand,
  LICENSE_PATH,
  buildUploadLicenseCommand,
} from '../commands.ts'
import { askLicense, askUcpNode } from '../facts.ts'

const MANAGERS = 'UCP managers'
const WORKERS = 'UCP workers'
const SETTINGS = 'UCP settings'

/**
 * Installs or upgrades UCP, joins the other managers one by one and the workers in parallel, then applies the licence
 * and settings. Each host waits only for its own images.
 */
export const convergeUcp: Play = ({ topology, facts: observed, after }) => {
  if (!topology.ucp) return []
  const climb = planInterleavedUpgrade(topology, observed)
  const facts = climb?.facts ?? observed
  const first = pickPrimaryManager(topology.ucp, facts)
  const isStuck = (host: HostName): boolean => hasStuckJoin(facts, host)
  const ucp = withoutUnavailableNodes(topology.ucp, facts)
  if (!ucp) return []
  const fetched = partitionImageSteps(after, 'ucp')
  const beginning = [...fetched.others, ...(fetched.of.get(first) ?? [])]
  const certificates =
    ucp.certificates && !isUcpInstalled(ucp, facts)
      ? [
          buildCopyCertificatesStep(
            ucp.certificates,
            findManagerWithCertificate(ucp, facts) ?? first,
            beginning,
          ),
        ]
      : []
  const removalSteps = buildRemoveDeadNodeSteps({ topology, facts }, after)
  const steps: Step[] = [...removalSteps, ...certificates]
  const before = [...certificates, ...removalSteps.slice(-1)].map(step => step.id)
  const opening = before.length > 0 ? before : after
  // Content trust would reject the new images, so it is disabled before upgrading if the playbook says so.
  const upgradeRoute = planUcpUpgradePath(ucp, facts)
  const isUpgrade = upgradeRoute?.kind === 'hops' && upgradeRoute.versions.length > 0
  const trust = isUpgrade || climb ? buildDisableContentTrustSteps(ucp, first, facts, opening) : []
  // A combined engine, UCP and DTR upgrade already contains these steps.
  if (!climb) steps.push(...trust)
  const upgrades = buildUpgradeUcpSteps(
    topology,
    topology.ucp,
    facts,
    first,
    trust.length > 0 && !climb ? trust.map(step => step.id) : opening,
  )
  // Node removal and upgrade steps already wait for the images of all hosts, so steps after them need no further wait.
  const images = (host: HostName): readonly StepId[] =>
    upgrades.length > 0 || removalSteps.length > 0 ? [] : (fetched.of.get(host) ?? [])
  // An existing older UCP is upgraded instead of installed.
  const founding =
    upgrades.length > 0
      ? upgrades
      : [buildInstallUcpStep(topology, ucp, first, before.length > 0 ? before : beginning, facts)]
  steps.push(...founding)
  const founded: StepId = founding.at(-1)?.id ?? ''
  let last = founded
  for (const host of ucp.managers.filter(manager => manager !== first)) {
    const join = buildJoinManagerStep(topology, ucp, host, first, [last, ...images(host)])
    steps.push(join)
    last = join.id
  }
  // Workers need only the first manager to join [docker/docs: ee/ucp/admin/install/index.md].
  const workers = ucp.workers.map(host =>
    buildJoinWorkerStep(topology, ucp, host, first, [founded, ...images(host)]),
  )
  steps.push(...workers)
  const joined = [...(last === founded && workers.length > 0 ? [] : [last]), ...workers.map(step => step.id)]
  const license = ucp.license ? [buildEnsureLicenseStep(ucp, ucp.license, first, joined, facts)] : []
  steps.push(...license)
  const settled = license.length > 0 ? license.map(step => step.id) : joined
  const scheduling = topology.dtr ? [buildEnableAdminSchedulingStep(ucp, first, settled)] : []
  const set = scheduling.length > 0 ? scheduling.map(step => step.id) : settled
  steps.push(
    ...scheduling,
    ...addCertificateNameSteps(ucp, facts, first, set),
    ...buildReplaceCertificateSteps(topology, ucp, facts, set),
  )
  const done = new Set(trust.map(step => step.id))
  steps.push(
    ...buildSetUcpConfigSteps(ucp, first, topology.dtr !== undefined, [steps.at(-1)?.id ?? last]).filter(
      step => !done.has(step.id),
    ),
  )
  // Let DTR's images keep downloading in parallel while a host installs or joins UCP.
  const besideOthers = (step: Step): Step => {
    const beside = isJoinStep(step) || step.kind === 'ucp.install' ? fetched.beside.get(step.host) : undefined
    return beside ? { ...step, beside } : step
  }
  return steps
    .map(besideOthers)
    .map(step =>
      markIfAlreadyMember(
        isStuck(step.host) ? prependCancelOfStuckJoin(step) : step,
        topology,
        ucp,
        first,
        facts,
      ),
    )
}

function buildCopyCertificatesStep(
  { ca, cert, key }: CertificateSpec,
  host: HostName,
  needs: readonly StepId[],
): Step {
  return {
    ...stepDefaults,
    id: `ucp.certificates@${host}`,
    kind: 'ucp.certificates',
    title: `Copy the playbook's certificate for UCP to ${host}`,
    section: MANAGERS,
    host,
    needs,
    requires: [{ fact: 'ucp.node', host, is: null }],
    goal: [{ fact: 'ucp.certificates', host, is: { ca: ca.sha256, cert: cert.sha256, key: true } }],
    run: [
      {
        exec: buildWriteCertificateCommand('ca.pem', { file: ca.file, sha256: ca.sha256 }),
        timeoutSeconds: 60,
      },
      {
        exec: buildWriteCertificateCommand('cert.pem', { file: cert.file, sha256: cert.sha256 }),
        timeoutSeconds: 60,
      },
      { exec: buildWriteCertificateCommand('key.pem', key), timeoutSeconds: 60 },
    ],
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
  const isMissing = lookUpAnswer(askUcpNode(host), facts) === null
  const isSwarm = isMissing && getSwarmField(facts, host, 'state') === 'active'
  const swarm = isSwarm ? 'into the swarm that is there' : 'which starts the swarm'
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
      // Wait for an installation that an interrupted run may have left running; it may complete this step.
      { fact: 'ucp.deploying', host, is: { atWork: false }, withinSeconds: 900 },
      { fact: 'ucp.node', host, is: null },
      // An installer container left by a failed run blocks the install and must be inspected first.
      { ...askBootstrapper(host), is: null },
    ],
    goal: buildUcpManagerChecks(ucp, host, host),
    run: [...license, runInstallerOp(buildInstallCommand(topology, ucp, host))],
    // UCP's agents are still starting when the installer exits.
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
  const until = getRenewedLicenseExpiry(ucp, facts, host)
  const end = until ?? lookUpAnswer(askLicense(host), facts)?.expires
  return {
    ...stepDefaults,
    id: `ucp.license@${host}`,
    kind: 'ucp.license',
    title:
      until === undefined
        ? 'Check that UCP has its licence'
        : `Give UCP the renewed licence, which ends ${until.slice(0, 10)}`,
    section: SETTINGS,
    host,
    needs,
    requires: buildUcpManagerChecks(ucp, host, host).slice(-1),
    // Prefer checking the expiry date, because an old licence would also pass the existence check.
    goal: [end !== undefined ? { ...askLicense(host), is: { expires: end } } : buildLicenseStoredCheck(host)],
    // A fresh install includes the licence. Only an existing UCP needs the API call.
    run:
      lookUpAnswer(askUcpNode(host), facts) === null
        ? []
        : [
            {
              exec: buildUploadLicenseCommand(ucp, { file: license.file, sha256: license.sha256 }),
              timeoutSeconds: 120,
            },
          ],
    withinSeconds: 60,
    takes: { p50Seconds: 2, p90Seconds: 10 },
  }
}

function buildEnableAdminSchedulingStep(ucp: UcpSpec, host: HostName, needs: readonly StepId[]): Step {
  return {
    ...stepDefaults,
    id: `ucp.scheduling@${host}`,
    kind: 'ucp.scheduling',
    title: 'Let administrators run containers on managers and DTR nodes',
    section: SETTINGS,
    host,
    needs,
    requires: buildUcpManagerChecks(ucp, host, host).slice(-1),
    goal: [buildAdminSchedulingCheck(ucp, host)],
    run: [
      {
        exec: buildSetConfigCommand(
          ucp.controllerPort,
          { section: 'scheduling_configuration', key: 'enable_admin_ucp_scheduling', value: 'true' },
          ucp,
        ),
        timeoutSeconds: 120,
      },
    ],
    withinSeconds: 60,
    takes: { p50Seconds: 3, p90Seconds: 15 },
  }
}
