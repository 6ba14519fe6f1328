import type { StepPlanner } from '../../compile/product.ts'
import { reportsNoSwarm } from '../../diagnosis/hosts.ts'
import { assessDtr, needsNewManagerCluster } from '../../diagnosis/lostMembers.ts'
import type { RecoveryContext } from '../../diagnosis/recoveryContext.ts'
import { withoutLostHosts } from '../../diagnosis/remainingTopology.ts'
import { isDtrStorageFailing } from '../../diagnosis/storage.ts'
import { chooseSurvivingManager } from '../../diagnosis/survivingManager.ts'
import { afterLast } from '../../plan/dependencies.ts'
import { isBeforeFirstQuery } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import { buildRemoveLostNodesStep } from '../apply/swarm/forceNewCluster.ts'
import { replicaJoinAndRemovalKinds, reuseApplySteps } from './applySteps.ts'
import { defineRecoveryRecipe } from './defineRecipe.ts'
import { buildDtrRecovery, planDtrEmergencyRepair, checkRepairPreconditions } from './majorityLoss.ts'
import {
  listSwarmQuorumRecoveries,
  planNewManagerCluster,
  checkNewClusterPreconditions,
} from './quorumLoss.ts'
import type { Recipe } from './recipe.ts'
import { refuseRecovery } from './refusals.ts'

function hasLostManagerAndReplica({ topology: { ucp, dtr }, lost }: RecoveryContext): boolean {
  const isManagerLost = lost.some(host => ucp?.managers.includes(host))
  return isManagerLost && dtr?.replicas.some(({ host }) => lost.includes(host)) === true
}

/** True if DTR cannot list its replicas or has too few healthy ones. */
function mayDtrHaveLostQuorum(context: RecoveryContext): boolean {
  const verdict = assessDtr(context)?.diagnosis.verdict
  return verdict === 'lost' || verdict === 'unwell' || verdict === 'unknown'
}

/** Removes the lost managers from the swarm. If the quorum is lost, rebuilds the swarm from one surviving manager. */
function planManagers(lost: readonly HostName[]): StepPlanner {
  return context => {
    if (isBeforeFirstQuery(context.facts) || needsNewManagerCluster({ ...context, lost }))
      return planNewManagerCluster(lost)(context)
    return reuseApplySteps({ ucp: ['ucp.demote', 'ucp.strike'] }, lost).flatMap(
      ucp => ucp.planner?.(context) ?? [],
    )
  }
}

/** Removes the lost replicas from DTR. If the quorum may be lost, runs DTR's emergency repair. */
function planReplicas(lost: readonly HostName[]): StepPlanner {
  return context => {
    const { topology, facts } = context
    const recovery = { topology, facts, lost }
    if (isBeforeFirstQuery(facts) || mayDtrHaveLostQuorum(recovery))
      return planDtrEmergencyRepair(lost)(context)
    if (assessDtr(recovery)?.diagnosis.verdict === 'none') return []
    // Skip reinstalled hosts, which must rejoin the swarm before they can run a replica.
    // Skip the final health check while the storage fails, since no replica becomes healthy without it.
    const outsideSwarm = topology.roles['dtr']?.filter(host => reportsNoSwarm(facts, host)) ?? []
    const kinds = replicaJoinAndRemovalKinds.filter(
      kind => kind !== 'dtr.whole' || !isDtrStorageFailing(recovery),
    )
    return reuseApplySteps({ dtr: kinds }, [...lost, ...outsideSwarm]).flatMap(
      dtr => dtr.planner?.(context) ?? [],
    )
  }
}

/**
 * Recovers DTR. After a rebuild of the swarm, also removes the nodes of the lost replicas.
 * That is done last, so that the new swarm has had time to notice that they are down.
 */
function planReplicasThenTheirNodes(lost: readonly HostName[]): StepPlanner {
  return context => {
    const steps = planReplicas(lost)(context)
    const recovery = { ...context, lost }
    const host = needsNewManagerCluster(recovery) ? chooseSurvivingManager(recovery) : undefined
    const nodes = lost.filter(one => context.topology.roles['dtr']?.includes(one))
    if (host === undefined || nodes.length === 0) return steps
    const needs = afterLast(steps, context.after)
    const removal = buildRemoveLostNodesStep(
      { topology: withoutLostHosts(context.topology, lost), host },
      nodes,
      needs,
    )
    return [...steps, { ...removal, id: `${removal.id}:replicas`, section: 'Hosts of the lost replicas' }]
  }
}

export const siteLoss: Recipe = defineRecoveryRecipe({
  name: 'dc-loss',
  title: 'One site (data centre) is lost, and the cluster continues at another site',
  when: 'The hosts of a site are lost (`--give-up SITE`). They include managers and DTR replicas, whether or not these were the majority.',
  outline: [
    'make sure that the site is down and stays down, because two active halves are worse than an outage; up to this point, bringing the site back repairs everything',
    "if the managers have lost their quorum: follow ucp-quorum-loss on a manager of the other site; otherwise remove the site's nodes, as in ucp-manager-loss",
    "if DTR has lost its quorum: follow dtr-majority-loss with the remaining replica that has the newest data; otherwise remove the site's replicas. Their hosts leave the swarm",
    'when the site returns: use site-rejoin, and never start two of its managers at once',
  ],
  source: 'dockerpac/dr (14 actions, 5 checkpoints); docker/docs ee/admin/disaster-recovery.md',
  includes: [
    'ucp-quorum-loss',
    'ucp-manager-loss',
    'dtr-login-loss',
    'dtr-majority-loss',
    'dtr-node-loss',
    'dtr-replica-loss',
  ],
  applies: context => {
    if (!hasLostManagerAndReplica(context)) {
      const reason =
        context.lost.length === 0
          ? 'no site was named with --without'
          : 'the lost hosts do not include both a manager and a DTR replica'
      return refuseRecovery('dc-loss', reason)
    }
    const findings = [
      ...(needsNewManagerCluster(context) ? checkNewClusterPreconditions(context, 'dc-loss') : []),
      ...(mayDtrHaveLostQuorum(context) ? checkRepairPreconditions(context, 'dc-loss') : []),
    ]
    return findings.filter(
      (finding, i) => findings.findIndex(({ message }) => message === finding.message) === i,
    )
  },
  recoveryPerProduct: lostHosts => [
    ...listSwarmQuorumRecoveries(lostHosts).map(recovery =>
      recovery.productName === 'ucp' ? { ...recovery, planner: planManagers(lostHosts) } : recovery,
    ),
    { ...buildDtrRecovery(lostHosts), planner: planReplicasThenTheirNodes(lostHosts) },
  ],
})
