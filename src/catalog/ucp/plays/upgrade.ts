import { lookUpAnswer, type Facts } from '../../../plan/fact.ts'
import type { Check, HostName, Step, StepId } from '../../../plan/step.ts'
import { compareVersions } from '../../../plan/version.ts'
import type { Topology, UcpSpec } from '../../../playbook/topology.ts'
import { noSurroundingHops, type SurroundingHops, type UpgradePath } from '../../hops.ts'
import { stepDefaults } from '../../os/steps.ts'
import { askEngine } from '../../docker/preflight.ts'
import {
  buildDatabasesDownCheck,
  buildDatabasesRunningCheck,
  buildUcpHealthyCheck,
  buildNodeByNameCheck,
  buildUcpVersionCheck,
} from '../cluster.ts'
import {
  runInstallerOp,
  askBootstrapper,
  buildReleaseWorkerCommand,
  buildUpgradeCommand,
  getWorkerBatchSize,
} from '../commands.ts'
import { ucpSpecAtVersion, findUcpUpgradePath } from '../hops.ts'
import { listSwarmNodes, findUnlistedVoters } from '../leavers.ts'
import { buildContentTrustOffCheck } from '../trust.ts'
import { getUcpVersion } from '../facts.ts'

/** Returns the oldest UCP version on the playbook's nodes, or undefined if UCP is not installed. */
export function getOldestUcpVersion(ucp: UcpSpec, facts: Facts): string | undefined {
  return listUcpVersions(ucp, facts)[0]
}

function listUcpVersions(ucp: UcpSpec, facts: Facts): readonly string[] {
  return [...ucp.managers, ...ucp.workers]
    .flatMap(host => getUcpVersion(host, facts) ?? [])
    .sort(compareVersions)
}

/** Returns the upgrade path to the playbook's version, or undefined if UCP is not installed. */
export function planUcpUpgradePath(ucp: UcpSpec, facts: Facts): UpgradePath | undefined {
  const versions = listUcpVersions(ucp, facts)
  const [from] = versions
  return from === undefined ? undefined : findUcpUpgradePath(from, ucp.version, versions.at(-1))
}

function hasUcp(facts: Facts, host: HostName): boolean {
  return getUcpVersion(host, facts) !== undefined
}

/** Returns the swarm's managers whose engine is stopped. Their UCP version is unknown. */
function findStoppedManagers(topology: Topology, ucp: UcpSpec, facts: Facts): readonly HostName[] {
  const swarmHostnames = listSwarmNodes(ucp, facts).map(node => node.hostname)
  return ucp.managers.filter(
    host =>
      swarmHostnames.includes(host) && lookUpAnswer(askEngine(topology, host), facts)?.running === false,
  )
}

/** Waits until freshly started managers are healthy, because an upgrade takes managers down one by one. */
function buildWaitForManagersStep(
  ucp: UcpSpec,
  primaryManager: HostName,
  hosts: readonly HostName[],
  needs: readonly StepId[],
): Step {
  const goal = hosts.flatMap(host => [
    buildNodeByNameCheck(primaryManager, host, {
      role: 'manager',
      state: 'ready',
      reachability: 'reachable',
    }),
    buildDatabasesRunningCheck(host),
    buildUcpHealthyCheck(ucp, host),
  ])
  return {
    ...stepDefaults,
    id: `ucp.nodesBack@${primaryManager}`,
    kind: 'ucp.nodesBack',
    title: `Wait for ${hosts.join(', ')} to be healthy before the upgrade`,
    section: 'UCP upgrade',
    host: primaryManager,
    needs,
    run: [{ await: goal, withinSeconds: 600 }],
    goal,
    withinSeconds: 10,
    takes: { p50Seconds: 60, p90Seconds: 300 },
  }
}

/**
 * Upgrades UCP one minor version at a time.
 * With `workersAtOnce`, the workers are upgraded in batches after each version.
 * `part` gives the number of upgrades planned elsewhere, so that step titles are numbered correctly.
 */
export function buildUpgradeUcpSteps(
  topology: Topology,
  ucp: UcpSpec,
  facts: Facts,
  primaryManager: HostName,
  after: readonly StepId[],
  part: SurroundingHops = noSurroundingHops,
): readonly Step[] {
  const route = planUcpUpgradePath(ucp, facts)
  if (route?.kind !== 'hops') return []
  const stoppedManagers = route.versions.length === 0 ? [] : findStoppedManagers(topology, ucp, facts)
  const steps: Step[] =
    stoppedManagers.length === 0
      ? []
      : [buildWaitForManagersStep(ucp, primaryManager, stoppedManagers, after)]
  // Managers that the playbook does not name also count towards quorum.
  const voters = ucp.managers.length + findUnlistedVoters(topology, facts).length
  let from = getOldestUcpVersion(ucp, facts) ?? ''
  let needs = steps.length === 0 ? after : steps.map(step => step.id)
  route.versions.forEach((version, i) => {
    const [at, of] = [part.before + i + 1, part.before + route.versions.length + part.after]
    const counted = of === 1 ? '' : ` (hop ${at} of ${of})`
    const to = ucpSpecAtVersion(ucp, version)
    const title = `Upgrade UCP from ${from} to ${version} with ${to.image}${counted}`
    const isLast = at === of
    const first = buildUpgradeToVersionStep(
      to,
      facts,
      primaryManager,
      stoppedManagers,
      [title, isLast, voters],
      needs,
    )
    steps.push(first)
    needs = [first.id]
    for (const wave of splitWorkersIntoBatches(topology, to, facts)) {
      const released = wave.map(host =>
        buildUpgradeWorkerStep(to, facts, primaryManager, [host, isLast], needs),
      )
      steps.push(...released)
      needs = released.map(step => step.id)
    }
    from = version
  })
  return steps
}

/** Splits the workers into upgrade batches, DTR hosts last. Empty if UCP upgrades the workers itself. */
function splitWorkersIntoBatches(
  { dtr }: Topology,
  ucp: UcpSpec,
  facts: Facts,
): readonly (readonly HostName[])[] {
  const size = getWorkerBatchSize(ucp)
  if (size === undefined) return []
  const hasReplica = (host: HostName): boolean =>
    dtr?.replicas.some(replica => replica.host === host) === true
  const installedWorkers = ucp.workers.filter(host => hasUcp(facts, host))
  const ordered = [
    ...installedWorkers.filter(host => !hasReplica(host)),
    ...installedWorkers.filter(hasReplica),
  ]
  return Array.from({ length: Math.ceil(ordered.length / size) }, (_, i) =>
    ordered.slice(i * size, (i + 1) * size),
  )
}

function buildMinVersionCheck(host: HostName, version: string): Check {
  return { fact: 'ucp.reached', host, args: { least: version }, is: { reached: true } }
}

/** Upgrades a held-back worker by removing its hold label. */
function buildUpgradeWorkerStep(
  ucp: UcpSpec,
  facts: Facts,
  primaryManager: HostName,
  [host, isLast]: readonly [HostName, boolean],
  needs: readonly StepId[],
): Step {
  const managers = ucp.managers.filter(manager => hasUcp(facts, manager))
  return {
    ...stepDefaults,
    id: `ucp.upgradeWorker@${host}:${ucp.version}`,
    kind: 'ucp.upgradeWorker',
    title: `Upgrade ${host} to UCP ${ucp.version} as well`,
    section: 'UCP upgrade',
    host,
    needs,
    requires: [
      buildNodeByNameCheck(primaryManager, host, { state: 'ready' }),
      ...managers.flatMap(manager => [
        buildMinVersionCheck(manager, ucp.version),
        buildUcpHealthyCheck(ucp, manager),
      ]),
    ],
    goal: [
      buildMinVersionCheck(host, ucp.version),
      ...(isLast ? [buildUcpVersionCheck(ucp, host)] : []),
      buildNodeByNameCheck(primaryManager, host, { state: 'ready' }),
    ],
    run: [{ exec: buildReleaseWorkerCommand(host), on: primaryManager, timeoutSeconds: 60 }],
    withinSeconds: 900,
    risk: 'irreversible',
    takes: { p50Seconds: 60, p90Seconds: 600 },
  }
}

function buildUpgradeToVersionStep(
  ucp: UcpSpec,
  facts: Facts,
  primaryManager: HostName,
  stoppedManagers: readonly HostName[],
  [title, isLast, voters]: readonly [string, boolean, number],
  needs: readonly StepId[],
): Step {
  const { version } = ucp
  const managers = ucp.managers.filter(host => hasUcp(facts, host) || stoppedManagers.includes(host))
  const workers = ucp.workers.filter(host => hasUcp(facts, host))
  const isBatched = getWorkerBatchSize(ucp) !== undefined
  const nodes = isBatched ? managers : [...managers, ...workers]
  const last = managers.at(-1)
  // Images were not pulled in advance on nodes that the playbook does not name.
  const named = [...ucp.managers, ...ucp.workers]
  const mayPull = listSwarmNodes(ucp, facts).some(({ hostname }) => !named.includes(hostname))
  return {
    ...stepDefaults,
    id: `ucp.upgrade@${primaryManager}:${version}`,
    kind: 'ucp.upgrade',
    title: isBatched ? `${title}, managers first` : title,
    section: 'UCP upgrade',
    host: primaryManager,
    needs,
    requires: [
      { ...askBootstrapper(primaryManager), is: null },
      buildContentTrustOffCheck(ucp, primaryManager, facts),
      ...managers.flatMap(host => [
        buildNodeByNameCheck(primaryManager, host, {
          role: 'manager',
          state: 'ready',
          reachability: 'reachable',
        }),
        buildUcpHealthyCheck(ucp, host),
      ]),
      ...workers.map(host => buildNodeByNameCheck(primaryManager, host, { state: 'ready' })),
    ],
    // The upgrade stops one manager's databases at a time. With fewer than three managers an outage is unavoidable.
    during: voters < 3 || last === undefined ? [] : [buildDatabasesDownCheck(last)],
    goal: [
      ...nodes.map(host => buildMinVersionCheck(host, version)),
      ...(isLast ? nodes.map(host => buildUcpVersionCheck(ucp, host)) : []),
      ...managers.map(host => buildUcpHealthyCheck(ucp, host)),
    ],
    run: [runInstallerOp(buildUpgradeCommand(ucp, primaryManager, mayPull))],
    withinSeconds: 1800,
    risk: 'irreversible',
    lane: 'ucp bootstrapper',
    takes: { p50Seconds: 120 * nodes.length, p90Seconds: 600 * nodes.length },
  }
}
