import { isEngineStopped } from '../../../diagnosis/hosts.ts'
import { listSwarmManagersNotInPlaybook } from '../../../diagnosis/nodesToRemove.ts'
import { listSwarmNodes } from '../../../diagnosis/swarmNodes.ts'
import { isUcpOnHost, getOldestUcpVersion, planUcpUpgradePath } from '../../../diagnosis/ucpNodes.ts'
import { stepDefaults } from '../../../os/steps.ts'
import type { Facts } from '../../../plan/fact.ts'
import type { Check, HostName, Step, StepId } from '../../../plan/step.ts'
import type { Topology, UcpSpec } from '../../../playbook/topology.ts'
import { noSurroundingHops, type SurroundingHops } from '../../../products/hops.ts'
import { buildNodeByNameCheck, buildManagerReachableCheck } from '../../../products/swarm/checks.ts'
import {
  buildUcpDatabasesDownCheck,
  buildDatabasesRunningCheck,
  buildUcpHealthyCheck,
  buildUcpVersionCheck,
} from '../../../products/ucp/cluster.ts'
import {
  runInstallerOp,
  bootstrapperQuery,
  buildReleaseWorkerCommand,
  buildUpgradeCommand,
  getWorkerBatchSize,
} from '../../../products/ucp/commands.ts'
import { buildContentTrustOffCheck } from '../../../products/ucp/trust.ts'
import { ucpSpecAtVersion } from '../../../products/ucp/upgradePath.ts'

/** Returns the swarm managers whose Docker Engine is stopped, so that their UCP version is unknown. */
function findStoppedManagers(ucp: UcpSpec, facts: Facts): readonly HostName[] {
  const swarmHostnames = listSwarmNodes(ucp, facts).map(node => node.hostname)
  return ucp.managers.filter(host => swarmHostnames.includes(host) && isEngineStopped(facts, host))
}

/** Waits until managers that were just started are healthy, because a UCP upgrade takes managers down one by one. */
function buildWaitForManagersStep(
  ucp: UcpSpec,
  primaryManager: HostName,
  hosts: readonly HostName[],
  needs: readonly StepId[],
): Step {
  const goal = hosts.flatMap(host => [
    buildManagerReachableCheck(primaryManager, host),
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
 * Upgrades UCP one minor version at a time. If the playbook asks for it, the workers follow in batches after each version.
 * @param otherHops the number of UCP upgrades that the plan has before and after these; used for titles such as "hop 2 of 3"
 */
export function buildUpgradeUcpSteps(
  topology: Topology,
  ucp: UcpSpec,
  facts: Facts,
  primaryManager: HostName,
  after: readonly StepId[],
  otherHops: SurroundingHops = noSurroundingHops,
): readonly Step[] {
  const route = planUcpUpgradePath(ucp, facts)
  if (route?.kind !== 'hops') return []
  const stoppedManagers = route.versions.length === 0 ? [] : findStoppedManagers(ucp, facts)
  const steps: Step[] =
    stoppedManagers.length === 0
      ? []
      : [buildWaitForManagersStep(ucp, primaryManager, stoppedManagers, after)]
  // Swarm managers that the playbook does not name also count towards quorum.
  const voterCount = ucp.managers.length + listSwarmManagersNotInPlaybook(topology, facts).length
  let from = getOldestUcpVersion(ucp, facts) ?? ''
  let needs = steps.length === 0 ? after : steps.map(step => step.id)
  route.versions.forEach((version, i) => {
    const hopNumber = otherHops.before + i + 1
    const hopCount = otherHops.before + route.versions.length + otherHops.after
    const hopSuffix = hopCount === 1 ? '' : ` (hop ${hopNumber} of ${hopCount})`
    const target = ucpSpecAtVersion(ucp, version)
    const title = `Upgrade UCP from ${from} to ${version} with ${target.image}${hopSuffix}`
    const isLast = hopNumber === hopCount
    const hop = { title, isLast, voterCount }
    const upgrade = buildUpgradeToVersionStep(target, facts, primaryManager, stoppedManagers, hop, needs)
    steps.push(upgrade)
    needs = [upgrade.id]
    for (const batch of splitWorkersIntoBatches(topology, target, facts)) {
      const workerSteps = batch.map(host =>
        buildUpgradeWorkerStep(target, facts, primaryManager, host, isLast, needs),
      )
      steps.push(...workerSteps)
      needs = workerSteps.map(step => step.id)
    }
    from = version
  })
  return steps
}

/** Splits the workers into upgrade batches, DTR hosts last. Empty if UCP upgrades all workers by itself. */
function splitWorkersIntoBatches(
  { dtr }: Topology,
  ucp: UcpSpec,
  facts: Facts,
): readonly (readonly HostName[])[] {
  const size = getWorkerBatchSize(ucp)
  if (size === undefined) return []
  const hasReplica = (host: HostName): boolean =>
    dtr?.replicas.some(replica => replica.host === host) === true
  const installedWorkers = ucp.workers.filter(host => isUcpOnHost(facts, host))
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

/** Lets UCP upgrade one worker, by removing the node label that has held the worker back. */
function buildUpgradeWorkerStep(
  ucp: UcpSpec,
  facts: Facts,
  primaryManager: HostName,
  host: HostName,
  isLast: boolean,
  needs: readonly StepId[],
): Step {
  const managers = ucp.managers.filter(manager => isUcpOnHost(facts, manager))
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
  hop: { readonly title: string; readonly isLast: boolean; readonly voterCount: number },
  needs: readonly StepId[],
): Step {
  const { version } = ucp
  const { title, isLast, voterCount } = hop
  const managers = ucp.managers.filter(host => isUcpOnHost(facts, host) || stoppedManagers.includes(host))
  const workers = ucp.workers.filter(host => isUcpOnHost(facts, host))
  const isBatched = getWorkerBatchSize(ucp) !== undefined
  const nodes = isBatched ? managers : [...managers, ...workers]
  const lastManager = managers.at(-1)
  // Nodes outside the playbook did not get UCP's images in advance, so the installer must be allowed to pull.
  const playbookNodes = [...ucp.managers, ...ucp.workers]
  const mayPull = listSwarmNodes(ucp, facts).some(({ hostname }) => !playbookNodes.includes(hostname))
  return {
    ...stepDefaults,
    id: `ucp.upgrade@${primaryManager}:${version}`,
    kind: 'ucp.upgrade',
    title: isBatched ? `${title}, managers first` : title,
    section: 'UCP upgrade',
    host: primaryManager,
    needs,
    requires: [
      { ...bootstrapperQuery(primaryManager), is: null },
      buildContentTrustOffCheck(ucp, primaryManager, facts),
      ...managers.flatMap(host => [
        buildManagerReachableCheck(primaryManager, host),
        buildUcpHealthyCheck(ucp, host),
      ]),
      ...workers.map(host => buildNodeByNameCheck(primaryManager, host, { state: 'ready' })),
    ],
    // Tell the planner that the upgrade stops UCP's databases on one manager at a time, so it can verify that the rest keep a
    // quorum.
    // With fewer than three managers the quorum is always lost, so leave this out; the planner would reject the upgrade.
    during: voterCount < 3 || lastManager === undefined ? [] : [buildUcpDatabasesDownCheck(lastManager)],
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
