import { describeDtrHealthVerdict } from '../../diagnosis/dtrVerdict.ts'
import {
  listLostReplicaHosts,
  assessDtr,
  listUnhealthyUnlistedReplicas,
} from '../../diagnosis/lostMembers.ts'
import type { RecoveryContext } from '../../diagnosis/recoveryContext.ts'
import type { Finding } from '../../findings/finding.ts'
import type { Facts } from '../../plan/fact.ts'
import type { Topology, ReplicaSpec } from '../../playbook/topology.ts'
import { asDtrTopology } from '../../products/dtr/queries.ts'
import { findReplicasWithStorageErrors } from '../../products/dtr/withoutStorage.ts'
import { computeDtrChanges } from '../apply/dtr/changes.ts'
import { checkSwarmOutages } from '../apply/swarm/nodeFindings.ts'
import {
  reuseApplySteps,
  reuseConvergeSteps,
  hostSetupKinds,
  replicaJoinAndRemovalKinds,
} from './applySteps.ts'
import { defineRecoveryRecipe } from './defineRecipe.ts'
import type { Recipe } from './recipe.ts'
import { reportDtrJoinDuringUnfinishedUpgrade, formatHostList, refuseRecovery } from './refusals.ts'
import { listNewcomers } from '../../diagnosis/groups.ts'
import { readReplicas } from '../../diagnosis/replicaGroup.ts'

const SOURCE =
  'docker/docs ee/dtr/admin/disaster-recovery/repair-a-single-replica.md; the article "Unhealthy DTR replica" of Docker’s knowledge base'

/** Marks the failed replicas as `absent`, so that the plan removes them and joins them again. */
function markFailedReplicasForRemoval(topology: Topology, facts: Facts): Topology {
  const { dtr, absent = { nodes: [], replicas: [] } } = topology
  const { membership, diagnosis } = assessDtr({ topology, facts, lost: [] }) ?? {}
  if (!dtr || membership?.database !== 'listed') return topology
  const isFailed = ({ id }: ReplicaSpec) =>
    membership.members.some(one => one.id === id && one.state === 'failed')
  const failed =
    diagnosis?.verdict === 'unwell' || diagnosis?.verdict === 'lost' ? [] : dtr.replicas.filter(isFailed)
  return {
    ...topology,
    absent: { ...absent, replicas: [...new Set([...absent.replicas, ...failed.map(({ id }) => id)])] },
  }
}

/**
 * Returns a copy of the playbook without the replicas that have never joined DTR.
 * Adding them is a job for `runbook apply`, not for a recovery.
 */
function withoutNewReplicas(topology: Topology, facts: Facts): Topology {
  const { dtr } = topology
  const context = { topology, facts, lost: [] }
  if (!dtr || assessDtr(context)?.membership.database !== 'listed') return topology
  const newcomers = listNewcomers(readReplicas(context))
  return {
    ...topology,
    dtr: { ...dtr, replicas: dtr.replicas.filter(({ host }) => !newcomers.includes(host)) },
  }
}

/**
 * DTR can remove a lost replica only if all remaining replicas are healthy.
 * So whenever a replica is removed, all failed replicas are removed in the same command.
 */
function markFailedReplicasIfOthersAreRemoved(topology: Topology, facts: Facts): Topology {
  const dtrTopology = asDtrTopology(topology)
  const removesReplicas = dtrTopology && computeDtrChanges(dtrTopology, facts).unhealthyToRemove.length > 0
  // While the storage is failing, a removed replica could not rejoin. Keep it, and let the `storage-loss` recovery heal it.
  const isStorageFailing = findReplicasWithStorageErrors(topology, facts).length > 0
  return removesReplicas && !isStorageFailing ? markFailedReplicasForRemoval(topology, facts) : topology
}

/** Reports DTR hosts whose swarm node is locked, failed or reconnecting. A replica there could be removed, but not joined again. */
function reportSwarmOutagesOnReplicaHosts({ topology, facts }: RecoveryContext): readonly Finding[] {
  return checkSwarmOutages(topology, facts).filter(({ host }) =>
    topology.dtr?.replicas.some(replica => replica.host === host),
  )
}

/** Refuses a repair while a replica that has left the playbook is unhealthy: DTR accepts no join until it is removed. */
function refuseWhileUnlistedReplicaIsUnhealthy(
  name: Recipe['name'],
  context: RecoveryContext,
): readonly Finding[] {
  return listUnhealthyUnlistedReplicas(context).flatMap(({ id }) => {
    const reason = `replica ${id} is unhealthy and not in the playbook: list it again, or remove it with --prune`
    return refuseRecovery(name, reason, ['dtr'])
  })
}

export const replicaLoss: Recipe = defineRecoveryRecipe({
  name: 'dtr-replica-loss',
  title: 'A DTR replica is lost, but its host is still reachable',
  when: 'Some replicas are unhealthy, but more than half are still healthy.',
  outline: [
    "if the replica's containers or Docker Engine have stopped: start them; the data is still on that host, and the other replicas are not affected",
    'if the replica is unhealthy or gone: take it out of the load balancer, and remove it through a healthy replica; all such replicas are removed in one call',
    'only then add the replica again on its host: joining before removing can split DTR into two halves that both accept writes',
    'if DTR has lost its quorum meanwhile: use dtr-majority-loss',
  ],
  source: SOURCE,
  applies: context => {
    const { name } = replicaLoss
    const assessment = assessDtr(context)
    if (!assessment) return refuseRecovery(name, 'the playbook has no registry', ['dtr'])
    const { verdict } = assessment.diagnosis
    const gone = listLostReplicaHosts(context)
    const cutOff = findReplicasWithStorageErrors(context.topology, context.facts).map(({ host }) => host)
    const goneReason = `${formatHostList(gone)} is no longer a ready swarm node: use dtr-node-loss`
    const cutOffReason = `the replica on ${formatHostList(cutOff)} cannot reach its storage: use storage-loss`
    return [
      ...(verdict === 'degraded' || verdict === 'ghost'
        ? []
        : refuseRecovery(name, `the registry is ${describeDtrHealthVerdict(verdict)}`, ['dtr'])),
      ...(gone.length > 0 ? refuseRecovery(name, goneReason, ['dtr']) : []),
      ...reportSwarmOutagesOnReplicaHosts(context),
      ...(cutOff.length > 0 ? refuseRecovery(name, cutOffReason, ['storage']) : []),
      ...reportDtrJoinDuringUnfinishedUpgrade(context),
      ...refuseWhileUnlistedReplicaIsUnhealthy(name, context),
    ]
  },
  // A normal repair would just wait for a running but unhealthy replica to become healthy.
  // This recovery removes the replica and joins it again instead.
  recoveryPerProduct: lostHosts =>
    reuseConvergeSteps(
      { docker: ['docker.start'], dtr: replicaJoinAndRemovalKinds },
      lostHosts,
      (topology, facts) => markFailedReplicasForRemoval(withoutNewReplicas(topology, facts), facts),
    ),
})

export const nodeLoss: Recipe = defineRecoveryRecipe({
  name: 'dtr-node-loss',
  title: 'A host that runs a DTR replica is lost',
  when: "A replica's host is unreachable or was reinstalled, but more than half of the replicas are healthy.",
  outline: [
    'first try to bring the host back with its data; then use dtr-replica-loss if the replica is still unhealthy',
    "if the host is lost (`--give-up HOST`): remove it from the swarm's node list, remove its replica through a healthy replica, and check the remaining replicas",
    'if a new machine has the same name: remove the old node and replica, install Docker Engine, join the swarm, and add the replica',
    'if DTR has lost its quorum meanwhile: use dtr-majority-loss',
  ],
  source: `${SOURCE}; peers.md F6: a machine that comes back bare under its old address is removed before it joins`,
  applies: context => {
    const { name } = nodeLoss
    const assessment = assessDtr(context)
    if (!assessment) return refuseRecovery(name, 'the playbook has no registry', ['dtr'])
    const { verdict } = assessment.diagnosis
    const hosts = listLostReplicaHosts(context)
    return [
      ...(['lost', 'unwell', 'no-login', 'none', 'unknown'].includes(verdict)
        ? refuseRecovery(name, `the registry is ${describeDtrHealthVerdict(verdict)}`, ['dtr'])
        : []),
      ...(hosts.length === 0
        ? refuseRecovery(name, "every replica's host is a ready swarm node", ['dtr'])
        : []),
      ...reportSwarmOutagesOnReplicaHosts(context).filter(
        ({ host }) => host === undefined || !context.lost.includes(host),
      ),
      ...reportDtrJoinDuringUnfinishedUpgrade(context),
      ...refuseWhileUnlistedReplicaIsUnhealthy(name, context),
    ]
  },
  recoveryPerProduct: lostHosts =>
    reuseApplySteps(
      {
        ...hostSetupKinds,
        ucp: ['ucp.demote', 'ucp.strike', 'ucp.joinWorker'],
        storage: ['storage.client'],
        dtr: replicaJoinAndRemovalKinds,
      },
      lostHosts,
      markFailedReplicasIfOthersAreRemoved,
    ),
})
