import { answerTo, ask, type Facts } from '../../plan/fact.ts'
import type { Check, HostName, Op, Step, StepId } from '../../plan/step.ts'
import type { EngineStop, Topology } from '../../playbook/topology.ts'
import { putBack, takeOut } from '../loadBalancer/bracket.ts'
import { plain, serviceRuns } from '../os/steps.ts'
import { engineRuns } from './engine.ts'
import { enginePackages } from './packages.ts'
import { reached } from './facts.ts'
import { findServedFronts, isBackInService, waitForPeers } from './inService.ts'
import { askEngine, swarmSays } from './preflight.ts'
import { leavesUnlocked } from './unlock.ts'
import { engineMove } from './versions.ts'
import { startLeftBehind, stillWell, wellAgain } from './voters.ts'
import { askSwarm } from './swarmFacts.ts'
import { askPing } from '../dtr/questions.ts'
import { swarmIn } from '../swarm/swarmIn.ts'
import { databasesAreDown } from '../ucp/cluster.ts'

/** The hosts whose engine is older than the playbook's, in the order of the manual: managers, workers, hosts of the registry last. */
export function outdated(topology: Topology, facts: Facts): readonly HostName[] {
  const { docker, dtr } = topology
  const registry = new Set((dtr?.replicas ?? []).map(({ host }) => host))
  const managers = swarmIn(topology)?.managers ?? []
  const rank = (host: HostName): number => (managers.includes(host) ? 0 : registry.has(host) ? 2 : 1)
  return docker.hosts
    .filter(host => {
      const version = answerTo(askEngine(topology, host), facts)?.version
      return version !== undefined && engineMove(version, docker.version) === 'upgrade'
    })
    .map((host, i) => ({ host, i }))
    .sort((a, b) => rank(a.host) - rank(b.host) || a.i - b.i)
    .map(({ host }) => host)
}

/**
 * One engine: out of the balancer, its node drained, the package, the restart, and back in once all that ran on it is well again. A host in
 * no swarm has nothing to be drained. All who vote beside it are asked right before. Once the node's tasks are gone it is made active again: a
 * drained one is given no place on an overlay network, so an engine that starts there waits 20 s for each container that somebody has put on
 * one, and leaves it down [seen on real hosts].
 * @param needs the host before, so that one goes at a time
 * @param stop an engine on the way; absent: the playbook's own
 */
export function upgradeStep(
  topology: Topology,
  facts: Facts,
  host: HostName,
  needs: readonly StepId[],
  stop?: EngineStop,
): Step | undefined {
  const { docker, swarm } = topology
  if (!docker.install) return undefined
  const install = { ...docker.install, ...(stop && { packages: stop.packages }) }
  const version = stop?.version ?? docker.version
  const runs: Check = stop
    ? { ...ask(reached, host, { least: version }), is: { reached: true, running: true } }
    : engineRuns(docker, host)
  const packages = enginePackages(topology, install, version, true)
  const from = answerTo(askEngine(topology, host), facts)?.version ?? 'an older version'
  const id = swarmSays(facts, host, 'nodeId')
  const others = (swarmIn(topology)?.managers ?? []).filter(one => one !== host)
  const through = others.find(one => swarmSays(facts, one, 'quorum') === true) ?? host
  const isManager = swarmSays(facts, host, 'manager') === true
  const inSwarm = typeof id === 'string'
  // By its id: a second node may have its name.
  const node = (is: Check['is']): Check => ({
    fact: 'docker.node',
    host: through,
    args: { id: id ?? null, name: host },
    is,
  })
  const up: readonly Check[] = [
    runs,
    ...(inSwarm ? [node({ state: 'ready', ...(isManager ? { reachability: 'reachable' } : {}) })] : []),
  ]
  const left = startLeftBehind(topology, facts, host)
  const back = [...up, ...wellAgain(topology, facts, host)]
  const update = (availability: string): Op => ({
    exec: { argv: ['docker', 'node', 'update', '--availability', availability, inSwarm ? id : host] },
    timeoutSeconds: 60,
    ...(through === host ? {} : { on: through }),
  })
  const out: readonly Op[] = inSwarm
    ? [
        update('drain'),
        {
          await: [{ fact: 'docker.tasks', host: through, args: { id }, is: { running: 0 } }],
          withinSeconds: 900,
        },
        update('active'),
      ]
    : []
  const unlocked = leavesUnlocked(topology, facts, host)
  const fronts = frontsOf(topology)
  const served = findServedFronts(topology, facts, host)
  const availability = swarm?.nodes?.[host]?.availability ?? 'active'
  return {
    ...plain,
    id: `docker.upgrade@${host}${stop ? `:${version}` : ''}`,
    kind: 'docker.upgrade',
    title: `Upgrade Docker Engine on ${host} from ${from} to ${version}${inSwarm ? ', drained first' : ''}`,
    section: 'Docker Engine',
    host,
    needs,
    requires: [
      ...(inSwarm
        ? [{ fact: 'docker.swarm', host: through, is: { state: 'active', manager: true, quorum: true } }]
        : []),
      ...(inSwarm && isManager
        ? others
            .filter(one => swarmSays(facts, one, 'manager') === true)
            .map(one => ({ ...node({ role: 'manager', reachability: 'reachable' }), args: { name: one } }))
        : []),
      ...stillWell(topology, facts, host, isManager),
    ],
    during: duringOf(topology, host, isManager),
    goal: [
      runs,
      serviceRuns(host, 'docker'),
      ...back.slice(1),
      ...(inSwarm ? [node({ availability })] : []),
      ...isBackInService(topology, facts, host, served),
    ],
    run: [
      ...packages.send,
      ...waitForPeers(topology, facts, host, served),
      ...takeOut(topology, facts, host, fronts),
      ...out,
      ...packages.source,
      // Debian's packages restart the engine too.
      ...unlocked(packages.install),
      { exec: { argv: ['systemctl', 'enable', 'docker'] }, timeoutSeconds: 60 },
      ...unlocked([{ exec: { argv: ['systemctl', 'restart', 'docker'] }, timeoutSeconds: 300 }]),
      ...(left.length === 0 ? [] : [{ await: up, withinSeconds: 900 }, ...left]),
      { await: back, withinSeconds: 900 },
      ...putBack(topology, facts, host, fronts),
      ...(inSwarm && availability !== 'active' ? [update(availability)] : []),
    ],
    withinSeconds: 300,
    risk: 'interrupts',
    takes: { p50Seconds: 180, p90Seconds: 900 },
  }
}

/** Whose clients are led around a host whose engine restarts: of all that runs in containers. */
function frontsOf({ registry }: Topology): readonly ('ucp' | 'dtr' | 'registry')[] {
  return ['ucp', 'dtr', ...(registry?.image === undefined ? [] : ['registry' as const])]
}

/** While the engine restarts nothing on its host answers: it is missing in every group it belongs to. */
export function duringOf({ dtr, ucp }: Topology, host: HostName, isManager: boolean): readonly Check[] {
  const replica = dtr?.replicas.find(one => one.host === host)
  return [
    ...(isManager ? [{ ...askSwarm(host), is: { quorum: false } }] : []),
    ...(isManager && ucp ? [databasesAreDown(host)] : []),
    ...(replica ? [{ ...askPing(replica), is: { code: 503, healthy: false, database: false } }] : []),
  ]
}
