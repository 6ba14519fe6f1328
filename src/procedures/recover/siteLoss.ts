import type { Context, StepPlanner } from '../../compile/product.ts'
import { reportsNoSwarm } from '../../diagnosis/hosts.ts'
import { assessDtr, needsNewManagerCluster } from '../../diagnosis/lostMembers.ts'
import { pickPrimaryManager } from '../../diagnosis/primaryManager.ts'
import { type RecoveryContext, isSiteLost } from '../../diagnosis/recoveryContext.ts'
import { withoutLostHosts } from '../../diagnosis/remainingTopology.ts'
import { isDtrStorageFailing } from '../../diagnosis/storage.ts'
import { chooseSurvivingManager } from '../../diagnosis/survivingManager.ts'
import { filterStepsByKind } from '../../plan/dependencies.ts'
import { isBeforeFirstQuery } from '../../plan/fact.ts'
import type { HostName, Step, StepId } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { asDtrTopology } from '../../products/dtr/queries.ts'
import { planDtrRecoveryThenUndrainJoinedHosts } from '../apply/dtr/converge.ts'
import { buildRemoveLostNodesStep } from '../apply/swarm/forceNewCluster.ts'
import { convergeUcp } from '../apply/ucp/converge.ts'
import { replicaJoinAndRemovalKinds } from './applySteps.ts'
import { defineRecoveryRecipe } from './defineRecipe.ts'
import { buildDtrRecovery, planDtrEmergencyRepair, checkRepairPreconditions } from './majorityLoss.ts'
import {
  listSwarmQuorumRecoveries,
  planNewManagerCluster,
  checkNewClusterPreconditions,
} from './quorumLoss.ts'
import type { Recipe } from './recipe.ts'
import { refuseRecovery } from './refusals.ts'

/** True if DTR cannot list its replicas or has too few healthy ones. */
function mayDtrHaveLostQuorum(context: RecoveryContext): boolean {
  const verdict = assessDtr(context)?.diagnosis.verdict
  return verdict === 'lost' || verdict === 'unwell' || verdict === 'unknown'
}

/** Marks the lost hosts for removal from the cluster. Lost workers stay in the swarm, because they reconnect by themselves. */
function withLostWorkersLeftToReconnect(topology: Topology, lostHosts: readonly HostName[]): Topology {
  const remaining = withoutLostHosts(topology, lostHosts)
  const { absent: scheduledRemovals } = remaining
  if (!scheduledRemovals) return remaining
  const removedByPlaybook = topology.absent?.nodes ?? []
  const lostManagers = topology.ucp?.managers.filter(host => lostHosts.includes(host)) ?? []
  return { ...remaining, absent: { ...scheduledRemovals, nodes: [...removedByPlaybook, ...lostManagers] } }
}

function planManagerRecovery(lostHosts: readonly HostName[]): StepPlanner {
  return context => {
    const recovery = { topology: context.topology, facts: context.facts, lost: lostHosts }
    const mayNeedNewCluster = isBeforeFirstQuery(context.facts) || needsNewManagerCluster(recovery)
    if (mayNeedNewCluster) return planNewManagerCluster(lostHosts)(context)
    const topology = withLostWorkersLeftToReconnect(context.topology, lostHosts)
    const managerRemovalKinds = ['ucp.demote', 'ucp.strike'] as const
    return filterStepsByKind(convergeUcp({ ...context, topology }), managerRemovalKinds)
  }
}

function planDtrRecovery(lostHosts: readonly HostName[]): StepPlanner {
  return context => {
    const recovery = { topology: context.topology, facts: context.facts, lost: lostHosts }
    const cannotRuleOutQuorumLoss = isBeforeFirstQuery(context.facts) || mayDtrHaveLostQuorum(recovery)
    if (cannotRuleOutQuorumLoss) return planDtrEmergencyRepair(lostHosts)(context)
    const isNoReplicaLeft = assessDtr(recovery)?.diagnosis.verdict === 'none'
    return isNoReplicaLeft ? [] : planDtrMembershipChanges(context, recovery)
  }
}

const AWAIT_HEALTHY_DTR = 'dtr.whole'

function planDtrMembershipChanges(context: Context, recovery: RecoveryContext): readonly Step[] {
  // A rebuilt host can take a replica only once `apply` has made it a node again.
  const replicaHosts = context.topology.dtr?.replicas.map(({ host }) => host) ?? []
  const hostsOutsideSwarm = replicaHosts.filter(host => reportsNoSwarm(context.facts, host))
  const topology = withoutLostHosts(context.topology, [...recovery.lost, ...hostsOutsideSwarm])
  if (!asDtrTopology(topology)) return []
  // No replica becomes healthy without its storage, which another recipe repairs.
  const wouldTimeOut = (kind: string) => kind === AWAIT_HEALTHY_DTR && isDtrStorageFailing(recovery)
  const wantedKinds = replicaJoinAndRemovalKinds.filter(kind => !wouldTimeOut(kind))
  const allDtrSteps = planDtrRecoveryThenUndrainJoinedHosts({ ...context, topology })
  return filterStepsByKind(allDtrSteps, wantedKinds)
}

/** Removes the nodes of the lost replica hosts last, when the swarm has seen that they are down. */
function planRemovalOfLostReplicaNodes(context: RecoveryContext, needs: readonly StepId[]) {
  const { topology, facts, lost } = context
  const remaining = withoutLostHosts(topology, lost)
  const lostReplicaHosts = lost.filter(host => topology.roles['dtr']?.includes(host))
  if (!remaining.ucp || lostReplicaHosts.length === 0) return []
  const managerOfNewCluster = needsNewManagerCluster(context) ? chooseSurvivingManager(context) : undefined
  const manager = managerOfNewCluster ?? pickPrimaryManager(remaining.ucp, facts)
  const step = buildRemoveLostNodesStep({ topology: remaining, host: manager }, lostReplicaHosts, needs)
  return [{ ...step, id: `${step.id}:replicas`, section: 'Hosts of the lost replicas' }]
}

/** Plans what the loss of the site means for DTR: its members go, and then their hosts. */
function planLossOfReplicas(lost: readonly HostName[]): StepPlanner {
  return context => {
    const steps = planDtrRecovery(lost)(context)
    const needs = steps.length > 0 ? steps.slice(-1).map(({ id }) => id) : context.after
    return [...steps, ...planRemovalOfLostReplicaNodes({ ...context, lost }, needs)]
  }
}

export const siteLoss: Recipe = defineRecoveryRecipe({
  name: 'dc-loss',
  title: 'One site (data centre) is lost, and the cluster continues at another site',
  when: 'The hosts of a site are gone (`--give-up SITE`), and with them managers and members of the registry, a majority of either or not.',
  outline: [
    'make sure that the site is gone and stays so: two halves that both act are worse than one that stands still; until here all is undone by bringing it back',
    'the managers lost their quorum: as ucp-quorum-loss, on a manager of the other site; else the managers of the site are demoted and struck off',
    'the registry lost its quorum: as dtr-majority-loss, from the survivor with the newest data; else its members of the site are removed',
    'the hosts of its replicas leave the swarm, and other workers keep their place on the list; balancers leave out what does not answer',
    'the site comes back: site-rejoin, never two of its managers at once',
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
    if (!isSiteLost(context)) {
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
      recovery.productName === 'ucp' ? { ...recovery, planner: planManagerRecovery(lostHosts) } : recovery,
    ),
    { ...buildDtrRecovery(lostHosts), planner: planLossOfReplicas(lostHosts) },
  ],
})
