import { factKey } from '../../plan/fact.ts'
import type { Check, HostName, Step, StepId } from '../../plan/step.ts'
import type { ReplicaSpec, Topology } from '../../playbook/topology.ts'
import { askStoppedEngine, findStoppedSwarmHosts } from '../docker/stoppedEngine.ts'
import { ensureEnginesRunning } from '../docker/converge.ts'
import { getSwarmField } from '../docker/preflight.ts'
import { askSwarm } from '../docker/swarmFacts.ts'
import { listDtrQueries } from '../dtr/findings.ts'
import { buildStartContainersStep } from '../dtr/plays/start.ts'
import { askCluster, askPing, asDtrTopology } from '../dtr/questions.ts'
import { stepDefaults } from '../os/steps.ts'
import type { Play } from '../product.ts'
import { getClusterSpec } from '../swarm/clusterSpec.ts'
import { buildUcpHealthyCheck } from '../ucp/cluster.ts'
import { reuseApplySteps } from './applySteps.ts'
import { withoutLostHosts } from './narrow.ts'
import type { Recipe, RecoveryContext } from './recipe.ts'
import { findEnginesToStart, findInstalledReplicas } from './stoppedEngines.ts'
import { buildRecoveryProducts } from './products.ts'
import { isEngineDown, reportRecipeMismatch, assessRegistry } from './verdicts.ts'

const WAIT_SECONDS = 600

/** Starts the Docker Engines and waits for the managers. Nothing is installed or joined. */
function startEngines(lost: readonly HostName[]): Play {
  return ({ topology: fullTopology, facts, after }) => {
    const topology = withoutLostHosts(fullTopology, lost)
    const sleepers = findEnginesToStart(topology, facts)
    const isOff = (host: HostName): boolean => isEngineDown({ topology, facts, lost }, host) === true
    // Keep a stopped engine's start step until its on-disk state has been read, because that step is what
    // requests the read.
    const isNeeded = (host: HostName): boolean =>
      sleepers.some(engine => engine.host === host) ||
      (isOff(host) && !facts.has(factKey(askStoppedEngine(host))))
    const hosts = [...new Set([...topology.docker.hosts, ...sleepers.map(({ host }) => host)])]
    const starts = ensureEnginesRunning({
      topology: { ...topology, docker: { ...topology.docker, hosts } },
      facts,
      after,
    }).filter(step => step.kind === 'docker.start' && isNeeded(step.host))
    const managers = sleepers.filter(
      ({ host, manager, readable }) =>
        manager || (!readable && getClusterSpec(topology)?.managers.includes(host)),
    )
    const { ucp } = topology
    const goal = managers.flatMap(({ host, containers }): readonly Check[] => [
      { ...askSwarm(host), is: { state: 'active', quorum: true } },
      ...(ucp && 'ucp-controller' in containers ? [buildUcpHealthyCheck(ucp, host)] : []),
    ])
    const [first] = managers
    if (!first || !canElectLeader(fullTopology, lost)) return starts
    const needs = starts.map(({ id }) => id)
    return [
      ...starts,
      buildWaitStep({ kind: 'docker.awake' }, first.host, 'the managers work again', goal, needs),
    ]
  }
}

/**
 * Starts every replica that has all its containers, even if the playbook no longer lists it, because the quorum
 * may need it.
 */
function startReplicas(lostHosts: readonly HostName[]): Play {
  return ({ topology: fullTopology, facts, after }) => {
    const dtrTopology = asDtrTopology(withoutLostHosts(fullTopology, lostHosts))
    if (!dtrTopology || !canElectLeader(fullTopology, lostHosts)) return []
    const found = findInstalledReplicas(dtrTopology.topology, facts).filter(replica => replica.complete)
    const starts = found
      .filter(replica => !replica.running)
      .map(replica => buildStartContainersStep(replica, after))
    const planned = found.flatMap(({ id, host, httpsPort }): readonly ReplicaSpec[] => {
      const replica = dtrTopology.dtr.replicas.find(replica => replica.id === id && replica.host === host)
      return replica ? [{ ...replica, httpsPort: httpsPort ?? replica.httpsPort }] : []
    })
    const [first] = planned
    if (!first) return starts
    const members = Object.fromEntries(found.map(({ id }) => [id, { fresh: true, present: true }]))
    // Listing DTR's members needs a login, which fails if the UCP manager that verifies logins stays down.
    const woken = findEnginesToStart(dtrTopology.topology, facts)
    const willManage = (host: HostName): boolean =>
      getSwarmField(facts, host, 'manager') === true ||
      woken.some(engine => engine.host === host && engine.manager)
    const mayLackLogin =
      !(fullTopology.ucp?.managers ?? []).every(willManage) ||
      findStoppedSwarmHosts(fullTopology, facts).some(engine => engine.manager && !willManage(engine.host))
    const goal: readonly Check[] = [
      ...planned.map(replica => ({ ...askPing(replica), is: { database: true } })),
      ...(mayLackLogin ? [] : [{ ...askCluster(dtrTopology, first), is: { members } }]),
    ]
    const needs = [...after, ...starts.map(({ id }) => id)]
    return [
      ...starts,
      buildWaitStep({ kind: 'dtr.awake' }, first.host, 'the replicas see each other again', goal, needs),
    ]
  }
}

/** True if a majority of the managers is not lost. */
function canElectLeader(topology: Topology, lostHosts: readonly HostName[]): boolean {
  const managers = getClusterSpec(topology)?.managers ?? []
  return managers.filter(host => !lostHosts.includes(host)).length > managers.length / 2
}

function buildWaitStep(
  { kind }: Pick<Step, 'kind'>,
  host: HostName,
  description: string,
  goal: readonly Check[],
  needs: readonly StepId[],
): Step {
  return {
    ...stepDefaults,
    id: `${kind}@${host}`,
    kind,
    title: `Wait until ${description}`,
    section: kind === 'dtr.awake' ? 'Registry' : 'Docker Engine',
    host,
    needs,
    run: [{ await: goal, withinSeconds: WAIT_SECONDS }],
    goal,
    withinSeconds: 30,
    takes: { p50Seconds: 30, p90Seconds: 180 },
  }
}

/** True if DTR is down and starting its stopped replicas may bring it back. */
function hasStoppedRegistry(context: RecoveryContext): boolean {
  const verdict = assessRegistry(context)?.diagnosis.verdict
  const completeReplicas = findInstalledReplicas(context.topology, context.facts).filter(
    replica => replica.complete,
  )
  if (completeReplicas.every(replica => replica.running)) return false
  const isMajority = completeReplicas.length > (context.topology.dtr?.replicas.length ?? 0) / 2
  return verdict === 'unwell' || verdict === 'unknown' || (verdict === 'lost' && isMajority)
}

/** Starts Docker Engines and replicas that stayed down after their hosts rebooted. */
export const powerCut: Recipe = {
  name: 'power-cut',
  title: 'Docker Engine or DTR replicas did not start again, for example after a power cut',
  when: 'Hosts answer, but so many engines or replicas are stopped that the swarm or the registry does not work.',
  ladder: [
    'start every engine that belongs to the swarm, and wait for the managers',
    'start every replica that is found, also one that has left the playbook, and wait until they see each other',
    'nothing is installed, joined or removed: `runbook apply` does this first by itself, then plans the rest',
  ],
  source: 'docker/docs engine/swarm/admin_guide.md, ee/dtr/admin/disaster-recovery/repair-a-cluster.md',
  includes: ['dtr-login-loss', 'dtr-replica-loss', 'dtr-node-loss', 'ucp-manager-loss', 'swarm-manager-loss'],
  applies: context =>
    findEnginesToStart(context.topology, context.facts).length > 0 || hasStoppedRegistry(context)
      ? []
      : [reportRecipeMismatch('power-cut', 'no stopped engine or replica keeps the cluster from working')],
  products: lostHosts =>
    buildRecoveryProducts(
      [
        ...reuseApplySteps({ os: [], docker: [], ucp: [], swarm: [] }, lostHosts).map(part => ({
          ...part,
          // Skip the products' preflight checks: they need a running cluster, and starting services changes no
          // membership.
          ...(part.of !== 'os' && { findings: () => [], quorums: () => [] }),
          ...(part.of === 'docker' && { play: startEngines(lostHosts) }),
        })),
        {
          of: 'dtr',
          play: startReplicas(lostHosts),
          asks: topology => listDtrQueries(withoutLostHosts(topology, lostHosts)),
        },
      ],
      powerCut.applies,
      lostHosts,
    ),
}
