import { getClusterSectionName, getClusterSpec } from '../../compile/clusterSpec.ts'
import type { StepPlanner } from '../../compile/product.ts'
import { listStoppedReplicasDroppedByDtr } from '../../diagnosis/givenUpAtRest.ts'
import { wasGivenUp, diagnoseHost } from '../../diagnosis/hosts.ts'
import {
  getSwarmHealth,
  assessDtr,
  listUnhealthyUnlistedReplicas,
  listRemovedManagers,
  isOrWasNodeOfPlaybookSwarm,
  listRemovedWorkersStillConnected,
} from '../../diagnosis/lostMembers.ts'
import { pickPrimaryManager } from '../../diagnosis/primaryManager.ts'
import { withoutLostHosts } from '../../diagnosis/remainingTopology.ts'
import { listSwarmNodes } from '../../diagnosis/swarmNodes.ts'
import { listMissingVolumes } from '../../diagnosis/volumes.ts'
import { createFinding } from '../../findings/finding.ts'
import {
  chainSteps,
  filterStepsByKind,
  filterStepsKeepingDependencies,
  afterLast,
} from '../../plan/dependencies.ts'
import type { Facts } from '../../plan/fact.ts'
import type { KindName } from '../../plan/names.gen.ts'
import type { Check, HostName, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { buildStopEngineOp, swarmObjectsQuery } from '../../products/docker/forceNewCluster.ts'
import { isBackedUp } from '../../products/volumes/declared.ts'
import { ensureEnginesRunning } from '../apply/docker/converge.ts'
import { deleteDroppedReplicasAtStart } from '../apply/docker/droppedReplicas.ts'
import { planDtrRecoveryThenUndrainJoinedHosts } from '../apply/dtr/converge.ts'
import { convergeSwarm } from '../apply/swarm/converge.ts'
import { buildRemoveDeadNodeSteps } from '../apply/swarm/depart.ts'
import { buildLeaveStaleSwarmOp, buildRejoinManagerStep } from '../apply/swarm/forceNewCluster.ts'
import { convergeUcp } from '../apply/ucp/converge.ts'
import { listVolumeQueries } from '../apply/volumes/converge.ts'
import { buildLeaveLostSwarmStep } from '../restore/leaveLostSwarm.ts'
import { reuseApplySteps, hostSetupKinds, replicaJoinAndRemovalKinds } from './applySteps.ts'
import { defineRecoveryRecipe, type ProductRecovery } from './defineRecipe.ts'
import { buildDtrRecovery } from './majorityLoss.ts'
import type { Recipe } from './recipe.ts'
import { reportDtrJoinDuringUnfinishedUpgrade, formatHostList, refuseRecovery } from './refusals.ts'
import { checkStateOfGivenUpManagers, listManagersOfOwnSwarm } from './secondSwarm.ts'
import { withServicesLedToMovedVolumes } from './movedVolumes.ts'
import { listRecordQueries } from '../../diagnosis/record.ts'
import { readReplicas } from '../../diagnosis/replicaGroup.ts'

/**
 * Starts the stopped Docker Engines, except on managers that were removed from the swarm.
 * Such a manager could revive the old swarm, so it is started only by the step that rejoins it.
 */
function planEngineStartsOfReturningHosts(lost: readonly HostName[]): StepPlanner {
  return context => {
    const { facts } = context
    const topology = withoutLostHosts(context.topology, lost)
    const couldReviveOldSwarm = listRemovedManagers({ ...context, lost })
    const couldReviveOldRegistry = listHostsOfPossiblyDroppedReplicas(topology, facts)
    const mustStayOff = [...couldReviveOldSwarm, ...couldReviveOldRegistry]
    const isUnsafeStart = ({ kind, host }: Step) => kind === 'docker.start' && mustStayOff.includes(host)
    const safeSteps = ensureEnginesRunning({ ...context, topology }).filter(step => !isUnsafeStart(step))
    return deleteDroppedReplicasAtStart(safeSteps, topology, facts)
  }
}

/**
 * Lists the hosts whose replicas DTR has probably removed. Such a replica is not deleted until DTR's member list confirms that.
 * The result is empty if the member list can be read.
 */
function listHostsOfPossiblyDroppedReplicas(topology: Topology, facts: Facts): readonly HostName[] {
  const isListed = assessDtr({ topology, facts, lost: [] })?.membership.database === 'listed'
  return isListed ? [] : listStoppedReplicasDroppedByDtr(topology, facts).map(({ host }) => host)
}

/**
 * Lists the workers (without a DTR replica) that have lost a backed-up volume.
 * They must not rejoin before `runbook restore` has run, because a service would start there with an empty volume.
 */
function listWorkersWithLostVolume(topology: Topology, facts: Facts): readonly HostName[] {
  const managers = getClusterSpec(topology)?.managers ?? []
  const replicaHosts = topology.dtr?.replicas.map(({ host }) => host) ?? []
  const isPlainWorker = (host: HostName): boolean => !managers.includes(host) && !replicaHosts.includes(host)
  const restorable = listMissingVolumes(topology, facts).filter(({ volume }) => isBackedUp(volume.decision))
  return restorable.flatMap(({ host }) => (host && isPlainWorker(host) ? host : []))
}

/** Rejoins the removed managers one at a time, then all other nodes that are missing from the swarm. */
function planNodeRejoin(lost: readonly HostName[]): StepPlanner {
  return context => {
    const { facts, after } = context
    const topology = withoutLostHosts(context.topology, lost)
    const spec = getClusterSpec(topology)
    if (!spec) return []
    const section = getClusterSectionName(topology)
    const planCluster = section === 'ucp' ? convergeUcp : convergeSwarm
    const removed = listRemovedManagers({ topology: context.topology, facts, lost })
    const primary = { topology, host: pickPrimaryManager(spec, facts) }
    const secondSwarm = removed.flatMap(host => listManagersOfOwnSwarm(topology, facts, host))
    const othersToStop = [...new Set([...removed, ...secondSwarm])].slice(1)
    // First remove the dead swarm nodes of reinstalled hosts, because a dead manager still counts towards the size of the quorum.
    const { absent: _, ...withoutRemovals } = topology
    const removalSteps = buildRemoveDeadNodeSteps({ topology: withoutRemovals, facts }, [])
    const rejoinSteps = removed.map((host, i) => {
      const step = buildRejoinManagerStep(primary, host)
      // Stop the other removed managers before the first one rejoins, since together they could revive the old swarm.
      return i === 0 ? { ...step, run: [...othersToStop.map(buildStopEngineOp), ...step.run] } : step
    })
    const managerSteps = chainSteps(after, [...removalSteps, ...rejoinSteps])
    const clusterSteps = planCluster({
      ...context,
      topology: {
        ...topology,
        [section]: { ...spec, managers: spec.managers.filter(host => !removed.includes(host)) },
      },
      after: afterLast(managerSteps, after),
    })
    const listedHosts = listSwarmNodes(spec, facts).flatMap(({ hostname }) =>
      wasGivenUp(facts, hostname) ? [] : hostname,
    )
    const joinKinds: readonly KindName[] = [`${section}.joinManager`, `${section}.joinWorker`]
    const awaitingRestore = listWorkersWithLostVolume(topology, facts)
    const waiting = [...listHostsOfPossiblyDroppedReplicas(topology, facts), ...awaitingRestore]
    const leaveSteps = listRemovedWorkersStillConnected({ topology: context.topology, facts, lost })
      .filter(host => awaitingRestore.includes(host))
      .map(host => ({
        ...buildLeaveLostSwarmStep(topology, host, after),
        title: `Make ${host} leave the old swarm (it rejoins once its volume is restored)`,
      }))
    const joinSteps = filterStepsKeepingDependencies(
      clusterSteps,
      ({ kind, host }) => joinKinds.includes(kind) && !waiting.includes(host),
    ).map(step => (listedHosts.includes(step.host) ? step : withLeaveOldSwarmFirst(step, topology, facts)))
    return [
      ...leaveSteps,
      ...managerSteps,
      ...withServicesLedToMovedVolumes({ ...context, topology }, joinSteps),
    ]
  }
}

/**
 * Extends a step that joins a host to the swarm, so that the host first leaves its old swarm.
 * The step fails if the host is a worker in an unrelated swarm.
 */
function withLeaveOldSwarmFirst(joinStep: Step, topology: Topology, facts: Facts): Step {
  const wasInThisSwarm =
    isOrWasNodeOfPlaybookSwarm({ topology, facts }, joinStep.host) ||
    listStoppedReplicasDroppedByDtr(topology, facts).some(({ host }) => host === joinStep.host)
  const notInForeignSwarmCheck: Check = { fact: 'docker.swarm', host: joinStep.host, is: { worker: false } }
  const otherChecks = joinStep.requires.filter(
    ({ fact, host }) => fact !== notInForeignSwarmCheck.fact || host !== joinStep.host,
  )
  // This step has no undo. Leaving again would stop the node's new tasks, and would not bring the old swarm back.
  const { undo: _, ...irreversibleJoin } = joinStep
  return {
    ...irreversibleJoin,
    title: `Delete the old swarm state and rejoin the swarm on ${joinStep.host}`,
    requires: wasInThisSwarm ? otherChecks : [...otherChecks, notInForeignSwarmCheck],
    run: [buildLeaveStaleSwarmOp(topology), ...joinStep.run],
    // Leaving the old swarm stops its containers on this host, and they may still be serving clients.
    risk: 'interrupts',
  }
}

const DTR_VERDICTS_WITH_QUORUM = ['healthy', 'degraded', 'ghost']

function canDtrAcceptNewReplicas(topology: Topology, facts: Facts): boolean {
  const cluster = { topology, facts, lost: [] }
  const { verdict = 'none' } = assessDtr(cluster)?.diagnosis ?? {}
  if (!DTR_VERDICTS_WITH_QUORUM.includes(verdict)) return false
  const replicasThatBlockJoins = listUnhealthyUnlistedReplicas(cluster)
  return replicasThatBlockJoins.length === 0
}

/**
 * Wipes and rejoins the replicas that DTR no longer lists.
 * Plans nothing if DTR cannot accept new replicas, because another recovery has to repair DTR first.
 */
function planReplicaRejoin(lostHosts: readonly HostName[]): StepPlanner {
  return context => {
    const topology = withoutLostHosts(context.topology, lostHosts)
    if (!canDtrAcceptNewReplicas(topology, context.facts)) return []
    const wipesOldReplicaData = true
    const allDtrSteps = planDtrRecoveryThenUndrainJoinedHosts({ ...context, topology }, wipesOldReplicaData)
    return filterStepsByKind(allDtrSteps, replicaJoinAndRemovalKinds)
  }
}

function adaptRecoveryToSiteRejoin(recovery: ProductRecovery, lost: readonly HostName[]): ProductRecovery {
  const planRejoin: StepPlanner = context =>
    getClusterSectionName(context.topology) === recovery.productName ? planNodeRejoin(lost)(context) : []
  if (recovery.productName === 'docker')
    return { ...recovery, planner: planEngineStartsOfReturningHosts(lost) }
  if (recovery.productName !== 'ucp' && recovery.productName !== 'swarm') return recovery
  const getClusterSection = (topology: Topology) =>
    getClusterSectionName(topology) === recovery.productName
      ? getClusterSpec(withoutLostHosts(topology, lost))
      : undefined
  return {
    ...recovery,
    planner: planRejoin,
    listQueries: (topology, facts) => [
      ...(recovery.listQueries?.(topology) ?? []),
      ...(getClusterSection(topology) ? listVolumeQueries(withoutLostHosts(topology, lost), facts) : []),
      ...(getClusterSection(topology)?.managers.map(swarmObjectsQuery) ?? []),
      // A worker may still list the IP addresses of lost managers.
      // To map those addresses to hosts, read the cluster description that runbook has stored on the managers.
      ...listRecordQueries(topology.name, getClusterSection(topology)?.managers ?? []),
    ],
    findings(topology, facts) {
      const spec = getClusterSection(topology)
      const context = { topology, facts, lost }
      // Check removed workers too. A former manager may be listed as a worker in the playbook by now.
      const removed = [...listRemovedManagers(context), ...listRemovedWorkersStillConnected(context)]
      return spec
        ? checkStateOfGivenUpManagers(topology, facts, pickPrimaryManager(spec, facts), removed)
        : []
    },
  }
}

export const siteRejoin: Recipe = defineRecoveryRecipe({
  name: 'site-rejoin',
  title: 'A data centre that was declared lost is reachable again',
  when: 'Hosts that were removed from the swarm or the registry are reachable again, and the cluster runs without them.',
  outline: [
    'rejoin the managers first, one at a time, since their quorum protects the later steps: start Docker, delete the old swarm state, join, and wait until the manager is healthy. The other returning managers stay off meanwhile',
    "start Docker on the workers and registry hosts; hosts that are no longer in the swarm's node list join again",
    "start Docker on one replica's host after another and delete its old registry data, then add the replicas one at a time",
    'take new backups of everything',
  ],
  source:
    'dockerpac/dr, 10 to 12, with managers before replicas (inferred: quorum protects the later steps); docker/docs ee/admin/disaster-recovery.md',
  includes: ['ucp-manager-loss', 'dtr-node-loss', 'dtr-replica-loss'],
  applies: context => {
    const path = ['ucp', 'managers']
    const state = getSwarmHealth(context)
    if (state !== 'healthy' && state !== 'degraded')
      return refuseRecovery('site-rejoin', 'the swarm has no leader, so no host can rejoin it', path)
    const removed = listRemovedManagers(context)
    const isDtrListed = assessDtr(context)?.membership.database === 'listed'
    const hasRemovedReplica = readReplicas(context).members.some(
      one => !one.isListed && one.state !== 'silent',
    )
    const hasRemovedMembers = removed.length > 0 || (isDtrListed && hasRemovedReplica)
    if (!hasRemovedMembers && listRemovedWorkersStillConnected(context).length === 0)
      return refuseRecovery('site-rejoin', 'no reachable host was removed from the swarm or the registry')
    // Two removed managers that both run may form a quorum of the old swarm (split brain), so warn the operator.
    const running = removed.filter(host => diagnoseHost(context.facts, host).runsAsManager)
    const findings = [...reportDtrJoinDuringUnfinishedUpgrade(context)]
    if (running.length > 1) {
      const message = `${formatHostList(running)} are running at the same time with the old swarm state: the first step stops all but one`
      const help = 'stop Docker on all but one of these hosts now: systemctl stop docker.socket docker'
      findings.push(createFinding('RB0865', path, message, help))
    }
    return findings
  },
  recoveryPerProduct: lost => [
    ...reuseApplySteps({ os: [], docker: hostSetupKinds.docker, ucp: [], swarm: [] }, lost).map(recovery =>
      adaptRecoveryToSiteRejoin(recovery, lost),
    ),
    ...reuseApplySteps({ storage: ['storage.client'] }, lost).map(recovery => ({
      ...recovery,
      findings: () => [],
    })),
    { ...buildDtrRecovery(lost), planner: planReplicaRejoin(lost) },
  ],
})
