import { answerTo, type Facts } from '../../../plan/fact.ts'
import type { Check, HostName, Step, StepId } from '../../../plan/step.ts'
import { compareVersions } from '../../../plan/version.ts'
import type { Topology, UcpSpec } from '../../../playbook/topology.ts'
import { alone, type HopsBeside, type UpgradePath } from '../../hops.ts'
import { plain } from '../../os/steps.ts'
import { askEngine } from '../../docker/preflight.ts'
import { databasesAreDown, databasesRun, isHealthy, nodeIs, ucpRuns } from '../cluster.ts'
import { bootstrap, askBootstrapper, releaseCommand, upgradeCommand, workersAtOnce } from '../commands.ts'
import { atVersion, upgradePath } from '../hops.ts'
import { nodesSeen, otherVoters } from '../leavers.ts'
import { trustIsOff } from '../trust.ts'
import { versionOn } from '../facts.ts'

/** Returns the oldest UCP version on the playbook's nodes, or undefined if UCP is not installed. */
export function runningVersion(ucp: UcpSpec, facts: Facts): string | undefined {
  return runningVersions(ucp, facts)[0]
}

function runningVersions(ucp: UcpSpec, facts: Facts): readonly string[] {
  return [...ucp.managers, ...ucp.workers].flatMap(host => versionOn(host, facts) ?? []).sort(compareVersions)
}

/** Returns the upgrade path to the playbook's version, or undefined if UCP is not installed. */
export function wayOf(ucp: UcpSpec, facts: Facts): UpgradePath | undefined {
  const versions = runningVersions(ucp, facts)
  const [from] = versions
  return from === undefined ? undefined : upgradePath(from, ucp.version, versions.at(-1))
}

function isPresent(facts: Facts, host: HostName): boolean {
  return versionOn(host, facts) !== undefined
}

/** Returns the swarm's managers whose engine is stopped. Their UCP version is unknown. */
function managersOff(topology: Topology, ucp: UcpSpec, facts: Facts): readonly HostName[] {
  const listed = nodesSeen(ucp, facts).map(node => node.hostname)
  return ucp.managers.filter(
    host => listed.includes(host) && answerTo(askEngine(topology, host), facts)?.running === false,
  )
}

/** Waits until freshly started managers are healthy, because an upgrade takes managers down one by one. */
function wellAgain(
  ucp: UcpSpec,
  primary: HostName,
  hosts: readonly HostName[],
  needs: readonly StepId[],
): Step {
  const goal = hosts.flatMap(host => [
    nodeIs(primary, host, { role: 'manager', state: 'ready', reachability: 'reachable' }),
    databasesRun(host),
    isHealthy(ucp, host),
  ])
  return {
    ...plain,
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
export function upgrade(
  topology: Topology,
  ucp: UcpSpec,
  facts: Facts,
  primary: HostName,
  after: readonly StepId[],
  part: HopsBeside = alone,
): readonly Step[] {
  const route = wayOf(ucp, facts)
  if (route?.kind !== 'hops') return []
  const stoppedManagers = route.versions.length === 0 ? [] : managersOff(topology, ucp, facts)
  const steps: Step[] = stoppedManagers.length === 0 ? [] : [wellAgain(ucp, primary, stoppedManagers, after)]
  // Managers that the playbook does not name also count towards quorum.
  const voters = ucp.managers.length + otherVoters(topology, facts).length
  let from = runningVersion(ucp, facts) ?? ''
  let needs = steps.length === 0 ? after : steps.map(step => step.id)
  route.versions.forEach((version, i) => {
    const [at, of] = [part.before + i + 1, part.before + route.versions.length + part.after]
    const counted = of === 1 ? '' : ` (hop ${at} of ${of})`
    const to = atVersion(ucp, version)
    const title = `Upgrade UCP from ${from} to ${version} with ${to.image}${counted}`
    const isLast = at === of
    const first = hop(to, facts, primary, stoppedManagers, [title, isLast, voters], needs)
    steps.push(first)
    needs = [first.id]
    for (const wave of wavesOf(topology, to, facts)) {
      const released = wave.map(host => worker(to, facts, primary, [host, isLast], needs))
      steps.push(...released)
      needs = released.map(step => step.id)
    }
    from = version
  })
  return steps
}

/** Splits the workers into upgrade batches, DTR hosts last. Empty if UCP upgrades the workers itself. */
function wavesOf({ dtr }: Topology, ucp: UcpSpec, facts: Facts): readonly (readonly HostName[])[] {
  const size = workersAtOnce(ucp)
  if (size === undefined) return []
  const hasReplica = (host: HostName): boolean =>
    dtr?.replicas.some(replica => replica.host === host) === true
  const present = ucp.workers.filter(host => isPresent(facts, host))
  const ordered = [...present.filter(host => !hasReplica(host)), ...present.filter(hasReplica)]
  return Array.from({ length: Math.ceil(ordered.length / size) }, (_, i) =>
    ordered.slice(i * size, (i + 1) * size),
  )
}

function reached(host: HostName, version: string): Check {
  return { fact: 'ucp.reached', host, args: { least: version }, is: { reached: true } }
}

/** Upgrades a held-back worker by removing its hold label. */
function worker(
  ucp: UcpSpec,
  facts: Facts,
  primary: HostName,
  [host, isLast]: readonly [HostName, boolean],
  needs: readonly StepId[],
): Step {
  const managers = ucp.managers.filter(manager => isPresent(facts, manager))
  return {
    ...plain,
    id: `ucp.upgradeWorker@${host}:${ucp.version}`,
    kind: 'ucp.upgradeWorker',
    title: `Upgrade ${host} to UCP ${ucp.version} as well`,
    section: 'UCP upgrade',
    host,
    needs,
    requires: [
      nodeIs(primary, host, { state: 'ready' }),
      ...managers.flatMap(manager => [reached(manager, ucp.version), isHealthy(ucp, manager)]),
    ],
    goal: [
      reached(host, ucp.version),
      ...(isLast ? [ucpRuns(ucp, host)] : []),
      nodeIs(primary, host, { state: 'ready' }),
    ],
    run: [{ exec: releaseCommand(host), on: primary, timeoutSeconds: 60 }],
    withinSeconds: 900,
    risk: 'irreversible',
    takes: { p50Seconds: 60, p90Seconds: 600 },
  }
}

function hop(
  ucp: UcpSpec,
  facts: Facts,
  primary: HostName,
  stoppedManagers: readonly HostName[],
  [title, isLast, voters]: readonly [string, boolean, number],
  needs: readonly StepId[],
): Step {
  const { version } = ucp
  const managers = ucp.managers.filter(host => isPresent(facts, host) || stoppedManagers.includes(host))
  const workers = ucp.workers.filter(host => isPresent(facts, host))
  const isBatched = workersAtOnce(ucp) !== undefined
  const nodes = isBatched ? managers : [...managers, ...workers]
  const last = managers.at(-1)
  // Images were not pulled in advance on nodes that the playbook does not name.
  const named = [...ucp.managers, ...ucp.workers]
  const mayPull = nodesSeen(ucp, facts).some(({ hostname }) => !named.includes(hostname))
  return {
    ...plain,
    id: `ucp.upgrade@${primary}:${version}`,
    kind: 'ucp.upgrade',
    title: isBatched ? `${title}, managers first` : title,
    section: 'UCP upgrade',
    host: primary,
    needs,
    requires: [
      { ...askBootstrapper(primary), is: null },
      trustIsOff(ucp, primary, facts),
      ...managers.flatMap(host => [
        nodeIs(primary, host, { role: 'manager', state: 'ready', reachability: 'reachable' }),
        isHealthy(ucp, host),
      ]),
      ...workers.map(host => nodeIs(primary, host, { state: 'ready' })),
    ],
    // The upgrade stops one manager's databases at a time. With fewer than three managers an outage is unavoidable.
    during: voters < 3 || last === undefined ? [] : [databasesAreDown(last)],
    goal: [
      ...nodes.map(host => reached(host, version)),
      ...(isLast ? nodes.map(host => ucpRuns(ucp, host)) : []),
      ...managers.map(host => isHealthy(ucp, host)),
    ],
    run: [bootstrap(upgradeCommand(ucp, primary, mayPull))],
    withinSeconds: 1800,
    risk: 'irreversible',
    lane: 'ucp bootstrapper',
    takes: { p50Seconds: 120 * nodes.length, p90Seconds: 600 * nodes.length },
  }
}
