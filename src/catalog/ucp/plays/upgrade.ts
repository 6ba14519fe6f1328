import { lookUpAnswer, type Facts } from '../../../plan/fact.ts'
import type { Check, HostName, Step, StepId } from '../../../plan/step.ts'
import { compareVersions } from '../../../plan/version.ts'
import type { Topology, UcpSpec } from '../../../playbook/topology.ts'
import { noSurroundingHops, type SurroundingHops, type UpgradePath } from '../../hops.ts'
import { stepDefaults } from '../../os/steps.ts'
import { askEngine } from '../../docker/preflight.ts'
import {
  databasesDownCheck,
  databasesRunningCheck,
  ucpHealthyCheck,
  nodeByNameCheck,
  ucpVersionCheck,
} from '../cluster.ts'
import {
  runInstallerOp,
  askBootstrapper,
  releaseWorkerCommand,
  upgradeCommand,
  getWorkerBatchSize,
} from '../commands.ts'
import { ucpSpecAtVersion, findUcpUpgradePath } from '../hops.ts'
import { listSwarmNodes, findUnlistedVoters } from '../leavers.ts'
import { contentTrustOffCheck } from '../trust.ts'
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
  const listed = listSwarmNodes(ucp, facts).map(node => node.hostname)
  return ucp.managers.filter(
    host => listed.includes(host) && lookUpAnswer(askEngine(topology, host), facts)?.running === false,
  )
}

/** Waits until freshly started managers are healthy, because an upgrade takes managers down one by one. */
function waitForManagersStep(
  ucp: UcpSpec,
  primary: HostName,
  hosts: readonly HostName[],
  needs: readonly StepId[],
): Step {
  const goal = hosts.flatMap(host => [
    nodeByNameCheck(primary, host, { role: 'manager', state: 'ready', reachability: 'reachable' }),
    databasesRunningCheck(host),
    ucpHealthyCheck(ucp, host),
  ])
  return {
    ...stepDefaults,
    id: `ucp.nodesBack@${primary}`,
    kind: 'ucp.nodesBack',
    title: `Wait for ${hosts.join(', ')} to be healthy before the upgrade`,
    section: 'UCP upgrade',
    host: primary,
    needs,
    run: [{ await: goal, withinSeconds: 600 }],
    goal,
    withinSeconds: 10,
    takes: { p50Seconds: 60, p90Seconds: 300 },
  }
}

/**
 * Upgrades UCP one minor version at a time. With `workersAtOnce`, workers follow each version in batches. `part` counts
 * the versions that other calls handle, for the numbering in step titles.
 */
export function upgradeUcpSteps(
  topology: Topology,
  ucp: UcpSpec,
  facts: Facts,
  primary: HostName,
  after: readonly StepId[],
  part: SurroundingHops = noSurroundingHops,
): readonly Step[] {
  const route = planUcpUpgradePath(ucp, facts)
  if (route?.kind !== 'hops') return []
  const stoppedManagers = route.versions.length === 0 ? [] : findStoppedManagers(topology, ucp, facts)
  const steps: Step[] =
    stoppedManagers.length === 0 ? [] : [waitForManagersStep(ucp, primary, stoppedManagers, after)]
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
    const first = upgradeToVersionStep(to, facts, primary, stoppedManagers, [title, isLast, voters], needs)
    steps.push(first)
    needs = [first.id]
    for (const wave of splitWorkersIntoBatches(topology, to, facts)) {
      const released = wave.map(host => upgradeWorkerStep(to, facts, primary, [host, isLast], needs))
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
  const present = ucp.workers.filter(host => hasUcp(facts, host))
  const ordered = [...present.filter(host => !hasReplica(host)), ...present.filter(hasReplica)]
  return Array.from({ length: Math.ceil(ordered.length / size) }, (_, i) =>
    ordered.slice(i * size, (i + 1) * size),
  )
}

function minVersionCheck(host: HostName, version: string): Check {
  return { fact: 'ucp.reached', host, args: { least: version }, is: { reached: true } }
}

/** Upgrades a held-back worker by removing its hold label. */
function upgradeWorkerStep(
  ucp: UcpSpec,
  facts: Facts,
  primary: HostName,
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
      nodeByNameCheck(primary, host, { state: 'ready' }),
      ...managers.flatMap(manager => [minVersionCheck(manager, ucp.version), ucpHealthyCheck(ucp, manager)]),
    ],
    goal: [
      minVersionCheck(host, ucp.version),
      ...(isLast ? [ucpVersionCheck(ucp, host)] : []),
      nodeByNameCheck(primary, host, { state: 'ready' }),
    ],
    run: [{ exec: releaseWorkerCommand(host), on: primary, timeoutSeconds: 60 }],
    withinSeconds: 900,
    risk: 'irreversible',
    takes: { p50Seconds: 60, p90Seconds: 600 },
  }
}

function upgradeToVersionStep(
  ucp: UcpSpec,
  facts: Facts,
  primary: HostName,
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
    id: `ucp.upgrade@${primary}:${version}`,
    kind: 'ucp.upgrade',
    title: isBatched ? `${title}, managers first` : title,
    section: 'UCP upgrade',
    host: primary,
    needs,
    requires: [
      { ...askBootstrapper(primary), is: null },
      contentTrustOffCheck(ucp, primary, facts),
      ...managers.flatMap(host => [
        nodeByNameCheck(primary, host, { role: 'manager', state: 'ready', reachability: 'reachable' }),
        ucpHealthyCheck(ucp, host),
      ]),
      ...workers.map(host => nodeByNameCheck(primary, host, { state: 'ready' })),
    ],
    // The upgrade stops one manager's databases at a time. With fewer than three managers an outage is unavoidable.
    during: voters < 3 || last === undefined ? [] : [databasesDownCheck(last)],
    goal: [
      ...nodes.map(host => minVersionCheck(host, version)),
      ...(isLast ? nodes.map(host => ucpVersionCheck(ucp, host)) : []),
      ...managers.map(host => ucpHealthyCheck(ucp, host)),
    ],
    run: [runInstallerOp(upgradeCommand(ucp, primary, mayPull))],
    withinSeconds: 1800,
    risk: 'irreversible',
    lane: 'ucp bootstrapper',
    takes: { p50Seconds: 120 * nodes.length, p90Seconds: 600 * nodes.length },
  }
}
