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
    'its containers are there and have stopped, or its engine has: start them; its data is on that host, and nothing changes for the others',
    'it runs and is unhealthy, or nothing of it is left: take it out of the balancer, and remove it through a healthy member; one call names all such replicas',
    'only then join it anew on its host: joining before removing can split the registry in two halves that both write',
    'the quorum is gone meanwhile: dtr-majority-loss',
  ],
  source: SOURCE,
  applies: context => {
    const { name } = replicaLoss
    const assessment = assessDtr(context)
    if (!assessment) return refuseRecovery(name, 'the playbook has no registry', ['dtr'])
    const { verdict } = assessment.diagnosis
    const gone = listLostReplicaHosts(context)
    const cutOff = findReplicasWithStorageErrors(context.topology, context.facts).map(({ host }) => host)
    const goneReason = `${formatHostList(gone)} is no ready node any more: that is dtr-node-loss`
    const cutOffReason = `the replica on ${formatHostList(cutOff)} does not reach its storage: that is storage-loss`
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
  when: 'A host of a replica does not answer any more, or answers as a bare machine, while more than half of the members are healthy.',
  outline: [
    'bring the host back as it was: then it is dtr-replica-loss, or nothing at all',
    'it is gone (`--give-up HOST`): strike its node off the swarm, remove its id through a healthy member; what remains is seen whole',
    'a new machine stands under its name: the same, then engine, swarm and join on it',
    'the quorum is gone meanwhile: dtr-majority-loss',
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
      ...(hosts.length === 0 ? refuseRecovery(name, 'every host of a replica is a ready node', ['dtr']) : []),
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
