import { getClusterSpec } from '../../compile/clusterSpec.ts'
import type { StepPlanner } from '../../compile/product.ts'
import { listLaggingDtrWorkersToStartLast } from '../../diagnosis/givenUpAtRest.ts'
import { isEngineStopped, diagnoseHost } from '../../diagnosis/hosts.ts'
import { withoutLostHosts } from '../../diagnosis/remainingTopology.ts'
import {
  findEnginesToStart,
  type FoundReplica,
  listUsableReplicas,
  isClusterAsleep,
} from '../../diagnosis/sleepingCluster.ts'
import { diagnoseSwarm } from '../../diagnosis/swarm.ts'
import { stepDefaults } from '../../os/steps.ts'
import { lookUpAnswer } from '../../plan/fact.ts'
import type { Check, HostName, Step, StepId } from '../../plan/step.ts'
import type { ReplicaSpec } from '../../playbook/topology.ts'
import { isUcpBalancerUnreachable } from '../../products/balancer/ucpRoute.ts'
import { swarmQuery } from '../../products/docker/swarmFacts.ts'
import { startedFact } from '../../products/dtr/facts.ts'
import { dtrClusterQuery, dtrPingQuery, asDtrTopology } from '../../products/dtr/queries.ts'
import { buildUcpHealthyCheck } from '../../products/ucp/cluster.ts'
import { ensureEnginesRunning } from '../apply/docker/converge.ts'
import { listDtrQueries } from '../apply/dtr/findings.ts'
import { buildStartContainersStep } from '../apply/dtr/start.ts'
import { listVolumeQueries } from '../apply/volumes/converge.ts'
import { reuseApplySteps } from './applySteps.ts'
import { defineRecoveryRecipe, type ProductRecovery } from './defineRecipe.ts'
import type { Recipe } from './recipe.ts'
import { refuseRecovery } from './refusals.ts'
import { hasMajorityOnceStarted, listListed } from '../../diagnosis/nextMove.ts'
import { readManagers } from '../../diagnosis/nodeGroups.ts'
import { readReplicas } from '../../diagnosis/replicaGroup.ts'
import { findRecord } from '../../diagnosis/record.ts'

const STARTUP_TIMEOUT_SECONDS = 600
/**
 * Timeout for starting a minority of DTR's replicas. It is shorter than the normal timeout, because a replica without a quorum
 * may never answer, and the repair cannot continue until the wait ends.
 */
const MINORITY_TIMEOUT_SECONDS = 180

/** Plans starting the stopped Docker Engines and waiting for the swarm managers. Nothing is installed or joined. */
function startEngines(lost: readonly HostName[]): StepPlanner {
  return ({ topology: fullTopology, facts, after }) => {
    const topology = withoutLostHosts(fullTopology, lost)
    const stoppedEngines = findEnginesToStart(topology, facts)

    // The swarm state on a host's disk decides whether Docker must be started there.
    // If that state is still unknown, plan the start anyway. The step's checks make runbook read the state.
    const isNeeded = (host: HostName): boolean =>
      stoppedEngines.some(engine => engine.host === host) ||
      (isEngineStopped(facts, host) && diagnoseHost(facts, host).is === 'unknown')
    const hosts = [...new Set([...topology.docker.hosts, ...stoppedEngines.map(({ host }) => host)])]
    const starts = ensureEnginesRunning({
      topology: { ...topology, docker: { ...topology.docker, hosts } },
      facts,
      after,
    }).filter(step => step.kind === 'docker.start' && isNeeded(step.host))
    const known = diagnoseSwarm(fullTopology, facts).voters
    const managers = stoppedEngines.filter(
      ({ host, manager, readable }) =>
        (manager || (!readable && getClusterSpec(topology)?.managers.includes(host))) &&
        (known.length === 0 || known.includes(host)),
    )
    const { ucp } = topology
    const goal = managers.flatMap(({ host, containers }): readonly Check[] => [
      { ...swarmQuery(host), is: { state: 'active', quorum: true } },
      ...(ucp && 'ucp-controller' in containers ? [buildUcpHealthyCheck(ucp, host)] : []),
    ])
    const [first] = managers
    if (!first || !hasMajorityOnceStarted(readManagers({ topology: fullTopology, facts, lost })))
      return starts
    const needs = starts.map(({ id }) => id)
    return [
      ...starts,
      buildWaitStep({ kind: 'docker.awake' }, first.host, 'the managers work again', goal, needs),
    ]
  }
}

/** Starts every DTR replica that has all its containers, even one that left the playbook, because the quorum may need it. */
function startReplicas(lostHosts: readonly HostName[]): StepPlanner {
  return ({ topology: fullTopology, facts, after }) => {
    const dtrTopology = asDtrTopology(withoutLostHosts(fullTopology, lostHosts))
    if (!dtrTopology) return []
    const context = { topology: fullTopology, facts, lost: lostHosts }
    const pingOf = ({ id }: FoundReplica) =>
      dtrTopology.dtr.replicas.flatMap(
        one => (one.id === id && lookUpAnswer(dtrPingQuery(one), facts)) || [],
      )[0]
    const usable = listUsableReplicas(context)
    // If DTR already has a quorum, the stopped replicas can wait.
    // DTR may have removed them, and we can find that out only once Docker is running and logins work.
    const canWait =
      usable.some(replica => pingOf(replica)?.database) &&
      findEnginesToStart(dtrTopology.topology, facts).length > 0
    const completeReplicas = usable.filter(
      ({ running, host }) => running || !canWait || isEngineStopped(facts, host),
    )
    const starts = completeReplicas
      .filter(replica => !replica.running)
      .map(replica => buildStartContainersStep(replica, after))
    // Prefer to wait for replicas that report their port. The playbook's port may be an edit that has not been applied yet.
    const withKnownPort = completeReplicas.filter(
      ({ id, httpsPort }) =>
        httpsPort !== undefined && dtrTopology.dtr.replicas.some(replica => replica.id === id),
    )
    const planned = (withKnownPort.length > 0 ? withKnownPort : completeReplicas).flatMap(
      ({ id, host, httpsPort }): readonly ReplicaSpec[] => {
        const replica = dtrTopology.dtr.replicas.find(replica => replica.id === id && replica.host === host)
        return replica ? [{ ...replica, httpsPort: httpsPort ?? replica.httpsPort }] : []
      },
    )
    const [first] = planned
    if (!first) return starts
    const needs = [...after, ...starts.map(({ id }) => id)]
    const startAndWaitUntil = (description: string, goal: readonly Check[], timeoutSeconds?: number) => [
      ...starts,
      buildWaitStep({ kind: 'dtr.awake' }, first.host, description, goal, needs, timeoutSeconds),
    ]
    // Too few replicas can run, so there will probably be no quorum (unless the missing replicas never joined DTR).
    // Just wait until the replicas answer. Their answers show whether they have a quorum.
    if (completeReplicas.length <= listListed(readReplicas(context)).length / 2) {
      // A replica that was declared lost, and that already runs without answering, will never answer. Do not wait for it.
      const givenUp = findRecord(context)?.givenUp ?? []
      const dropped = completeReplicas.filter(
        one => one.running && !pingOf(one) && givenUp.includes(one.host),
      )
      const mayAnswer = planned.filter(({ id }) => !dropped.some(one => one.id === id))
      if (mayAnswer.length === 0) return starts
      const started = mayAnswer.map(replica => ({
        ...dtrPingQuery(replica),
        fact: startedFact.name,
        is: { started: true },
      }))
      return startAndWaitUntil('the replicas answer', started, MINORITY_TIMEOUT_SECONDS)
    }
    // Do not wait for a replica that is already running but does not answer. If DTR has removed it, it will never answer.
    const mute = completeReplicas
      .filter(one => one.running && !pingOf(one) && starts.length > 0)
      .map(({ id }) => id)
    const answering = planned.filter(({ id }) => !mute.includes(id))
    const awaited = answering.length > 0 ? answering : planned
    const members = Object.fromEntries(
      completeReplicas.flatMap(({ id }) => (mute.includes(id) ? [] : [[id, { fresh: true, present: true }]])),
    )
    // Check DTR's list of replicas only if logins will work. Logins need the load balancer and the UCP managers to be running.
    const enginesToStart = findEnginesToStart(dtrTopology.topology, facts)
    const willManage = (host: HostName): boolean =>
      diagnoseHost(facts, host).runsAsManager ||
      enginesToStart.some(engine => engine.host === host && engine.manager)
    const mayLoginFail =
      isUcpBalancerUnreachable(dtrTopology.topology, facts) ||
      !(fullTopology.ucp?.managers ?? []).every(willManage) ||
      diagnoseSwarm(fullTopology, facts).asleep.some(engine => engine.manager && !willManage(engine.host))
    // Ask every replica for its member list, because the removal of a replica shows only in the lists of the other replicas.
    const reporters = mayLoginFail ? [] : awaited
    const goal: readonly Check[] = [
      ...awaited.map(replica => ({ ...dtrPingQuery(replica), is: { database: true } })),
      ...reporters.map(replica => ({ ...dtrClusterQuery(dtrTopology, replica), is: { members } })),
    ]
    return startAndWaitUntil('the replicas see each other again', goal)
  }
}

/** Wraps a planner so that it does not start replicas that have missed writes and that an earlier recovery has declared lost. */
function keepStaleReplicasOff(
  createPlanner: (lostHosts: readonly HostName[]) => StepPlanner,
  lostHosts: readonly HostName[],
): StepPlanner {
  return context => {
    const { topology, facts } = context
    const givenUp = findRecord(context)?.givenUp ?? []
    const withOutdatedData = listLaggingDtrWorkersToStartLast(topology, facts)
    const wouldReviveOldRegistry = withOutdatedData.filter(host => givenUp.includes(host))
    const planWithoutThem = createPlanner([...lostHosts, ...wouldReviveOldRegistry])
    return planWithoutThem(context)
  }
}

/**
 * Keeps a plugin's quorum checks while the swarm has a leader.
 * These checks also make the run lock the managers, so that no other run can change the cluster meanwhile.
 */
function keepQuorumsIfSwarmHasLeader({ quorums }: ProductRecovery): NonNullable<ProductRecovery['quorums']> {
  return (topology, facts) =>
    quorums && diagnoseSwarm(topology, facts).quorum === 'held' ? quorums(topology, facts) : []
}

export function buildWaitStep(
  { kind }: { readonly kind: 'docker.awake' | 'dtr.awake' },
  host: HostName,
  description: string,
  goal: readonly Check[],
  needs: readonly StepId[],
  timeoutSeconds = STARTUP_TIMEOUT_SECONDS,
): Step {
  return {
    ...stepDefaults,
    id: `${kind}@${host}`,
    kind,
    title: `Wait until ${description}`,
    section: kind === 'dtr.awake' ? 'Registry' : 'Docker Engine',
    host,
    needs,
    run: [{ await: goal, withinSeconds: timeoutSeconds }],
    goal,
    withinSeconds: 30,
    takes: { p50Seconds: 30, p90Seconds: 180 },
  }
}

export const powerCut: Recipe = defineRecoveryRecipe({
  name: 'power-cut',
  isPartOfConverge: true,
  title: 'Docker Engine or DTR replicas did not start again, for example after a power cut',
  when: 'The hosts are reachable, but the swarm or the registry is down because too many Docker Engines or replicas are stopped.',
  outline: [
    'start Docker on every swarm node, except on managers and replica hosts that were declared lost; then wait for the managers',
    'start every replica that is found, even if it is no longer in the playbook, and wait until the replicas see each other',
    'nothing is installed, joined or removed: `runbook apply` does this first by itself, then plans the rest',
  ],
  source: 'docker/docs engine/swarm/admin_guide.md, ee/dtr/admin/disaster-recovery/repair-a-cluster.md',
  includes: ['dtr-login-loss', 'dtr-replica-loss', 'dtr-node-loss', 'ucp-manager-loss', 'swarm-manager-loss'],
  applies: context =>
    isClusterAsleep(context)
      ? []
      : refuseRecovery('power-cut', 'no stopped engine or replica keeps the cluster from working'),
  recoveryPerProduct: lostHosts => [
    ...reuseApplySteps({ os: [], docker: [], ucp: [], swarm: [] }, lostHosts).map(recovery => ({
      ...recovery,
      // Skip the preflight checks: they need a running cluster.
      ...(recovery.productName !== 'os' && {
        findings: () => [],
        quorums: keepQuorumsIfSwarmHasLeader(recovery),
      }),
      ...(recovery.productName === 'docker' && { planner: keepStaleReplicasOff(startEngines, lostHosts) }),
    })),
    {
      productName: 'dtr',
      planner: keepStaleReplicasOff(startReplicas, lostHosts),
      listQueries: (topology, facts) => listDtrQueries(withoutLostHosts(topology, lostHosts), facts),
    },
    {
      productName: 'volumes',
      listQueries: (topology, facts) => listVolumeQueries(withoutLostHosts(topology, lostHosts), facts),
    },
  ],
})
