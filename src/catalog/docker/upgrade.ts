import { lookUpAnswer, factQuery, type Facts } from '../../plan/fact.ts'
import type { Check, HostName, Op, Step, StepId } from '../../plan/step.ts'
import type { IntermediateEngine, Topology } from '../../playbook/topology.ts'
import { putBackIntoBalancers, takeOutOfBalancers } from '../loadBalancer/drain.ts'
import { stepDefaults, serviceRunningCheck } from '../os/steps.ts'
import { engineRunningCheck } from './engine.ts'
import { buildEnginePackageOps } from './packages.ts'
import { engineMinVersionFact } from './facts.ts'
import { findServedProducts, buildBackInBalancerChecks, waitForPeers } from './inService.ts'
import { askEngine, getSwarmField } from './preflight.ts'
import { createUnlockWrapper } from './unlock.ts'
import { classifyVersionChange } from './versions.ts'
import { buildRestartReplicaOps, buildPeerHealthChecks, listPassingHealthChecks } from './voters.ts'
import { askSwarm } from './swarmFacts.ts'
import { askPing } from '../dtr/questions.ts'
import { getClusterSpec } from '../swarm/clusterSpec.ts'
import { buildDatabasesDownCheck } from '../ucp/cluster.ts'

/** Returns the hosts with an outdated engine in the vendor's upgrade order: managers, workers, DTR hosts. */
export function findOutdatedEngineHosts(topology: Topology, facts: Facts): readonly HostName[] {
  const { docker, dtr } = topology
  const replicaHosts = new Set((dtr?.replicas ?? []).map(({ host }) => host))
  const managers = getClusterSpec(topology)?.managers ?? []
  const upgradeOrder = (host: HostName): number =>
    managers.includes(host) ? 0 : replicaHosts.has(host) ? 2 : 1
  return docker.hosts
    .filter(host => {
      const version = lookUpAnswer(askEngine(topology, host), facts)?.version
      return version !== undefined && classifyVersionChange(version, docker.version) === 'upgrade'
    })
    .sort((a, b) => upgradeOrder(a) - upgradeOrder(b))
}

/**
 * Upgrades one engine: drains the host, installs the packages, restarts Docker and waits until it is healthy. The node
 * is reactivated before the restart, because containers on a drained node cannot attach to overlay networks and would
 * stay down. `stop` selects an intermediate version instead of the playbook's version.
 */
export function buildUpgradeEngineStep(
  topology: Topology,
  facts: Facts,
  host: HostName,
  needs: readonly StepId[],
  stop?: IntermediateEngine,
): Step | undefined {
  const { docker, swarm } = topology
  if (!docker.install) return undefined
  const install = { ...docker.install, ...(stop && { packages: stop.packages }) }
  const version = stop?.version ?? docker.version
  const versionCheck: Check = stop
    ? { ...factQuery(engineMinVersionFact, host, { least: version }), is: { reached: true, running: true } }
    : engineRunningCheck(docker, host)
  const packages = buildEnginePackageOps(topology, install, version, true)
  const from = lookUpAnswer(askEngine(topology, host), facts)?.version ?? 'an older version'
  const id = getSwarmField(facts, host, 'nodeId')
  const others = (getClusterSpec(topology)?.managers ?? []).filter(peer => peer !== host)
  const primary = others.find(peer => getSwarmField(facts, peer, 'quorum') === true) ?? host
  const isManager = getSwarmField(facts, host, 'manager') === true
  const inSwarm = typeof id === 'string'
  // Look the node up by id, because two nodes can share a hostname.
  const node = (is: Check['is']): Check => ({
    fact: 'docker.node',
    host: primary,
    args: { id: id ?? null, name: host },
    is,
  })
  const upChecks: readonly Check[] = [
    versionCheck,
    ...(inSwarm ? [node({ state: 'ready', ...(isManager ? { reachability: 'reachable' } : {}) })] : []),
  ]
  const restartOps = buildRestartReplicaOps(topology, facts, host)
  const recoveredChecks = [...upChecks, ...listPassingHealthChecks(topology, facts, host)]
  const update = (availability: string): Op => ({
    exec: { argv: ['docker', 'node', 'update', '--availability', availability, inSwarm ? id : host] },
    timeoutSeconds: 60,
    ...(primary === host ? {} : { on: primary }),
  })
  const drainOps: readonly Op[] = inSwarm
    ? [
        update('drain'),
        {
          await: [{ fact: 'docker.tasks', host: primary, args: { id }, is: { running: 0 } }],
          withinSeconds: 900,
        },
        update('active'),
      ]
    : []
  const unlocked = createUnlockWrapper(topology, facts, host)
  const fronts = listContainerizedProducts(topology)
  const served = findServedProducts(topology, facts, host)
  const availability = swarm?.nodes?.[host]?.availability ?? 'active'
  return {
    ...stepDefaults,
    id: `docker.upgrade@${host}${stop ? `:${version}` : ''}`,
    kind: 'docker.upgrade',
    title: `Upgrade Docker Engine on ${host} from ${from} to ${version}${inSwarm ? ', drained first' : ''}`,
    section: 'Docker Engine',
    host,
    needs,
    requires: [
      ...(inSwarm
        ? [{ fact: 'docker.swarm', host: primary, is: { state: 'active', manager: true, quorum: true } }]
        : []),
      ...(inSwarm && isManager
        ? others
            .filter(peer => getSwarmField(facts, peer, 'manager') === true)
            .map(peer => ({ ...node({ role: 'manager', reachability: 'reachable' }), args: { name: peer } }))
        : []),
      ...buildPeerHealthChecks(topology, facts, host, isManager),
    ],
    during: engineRestartOutageChecks(topology, host, isManager),
    goal: [
      versionCheck,
      serviceRunningCheck(host, 'docker'),
      ...recoveredChecks.slice(1),
      ...(inSwarm ? [node({ availability })] : []),
      ...buildBackInBalancerChecks(topology, facts, host, served),
    ],
    run: [
      ...packages.send,
      ...waitForPeers(topology, facts, host, served),
      ...takeOutOfBalancers(topology, facts, host, fronts),
      ...drainOps,
      ...packages.source,
      // Installing the Debian packages also restarts the engine.
      ...unlocked(packages.install),
      { exec: { argv: ['systemctl', 'enable', 'docker'] }, timeoutSeconds: 60 },
      ...unlocked([{ exec: { argv: ['systemctl', 'restart', 'docker'] }, timeoutSeconds: 300 }]),
      ...(restartOps.length === 0 ? [] : [{ await: upChecks, withinSeconds: 900 }, ...restartOps]),
      { await: recoveredChecks, withinSeconds: 900 },
      ...putBackIntoBalancers(topology, facts, host, fronts),
      ...(inSwarm && availability !== 'active' ? [update(availability)] : []),
    ],
    withinSeconds: 300,
    risk: 'interrupts',
    takes: { p50Seconds: 180, p90Seconds: 900 },
  }
}

/** Returns the products that run in containers and must be drained from the load balancer for a restart. */
function listContainerizedProducts({ registry }: Topology): readonly ('ucp' | 'dtr' | 'registry')[] {
  return ['ucp', 'dtr', ...(registry?.image === undefined ? [] : ['registry' as const])]
}

/** Describes the outage during an engine restart: the host drops out of the swarm, UCP and DTR quorums. */
export function engineRestartOutageChecks(
  { dtr, ucp }: Topology,
  host: HostName,
  isManager: boolean,
): readonly Check[] {
  const replica = dtr?.replicas.find(candidate => candidate.host === host)
  return [
    ...(isManager ? [{ ...askSwarm(host), is: { quorum: false } }] : []),
    ...(isManager && ucp ? [buildDatabasesDownCheck(host)] : []),
    ...(replica ? [{ ...askPing(replica), is: { code: 503, healthy: false, database: false } }] : []),
  ]
}
