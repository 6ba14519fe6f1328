import { getClusterSpec } from '../../compile/clusterSpec.ts'
import { findBalancersToStart } from '../../diagnosis/balancer.ts'
import type { RecoveryContext } from '../../diagnosis/recoveryContext.ts'
import { withoutUninstalledRegistryHosts, diagnoseOpenRegistry } from '../../diagnosis/registry.ts'
import { checkHolds } from '../../plan/check.ts'
import type { Topology } from '../../playbook/topology.ts'
import { buildPingHealthyCheck } from '../../products/dtr/queries.ts'
import { balancerLoss } from './balancerLoss.ts'
import { lockedManagers, lockedSwarm } from './lockedManagers.ts'
import { loginLoss } from './loginLoss.ts'
import { majorityLoss } from './majorityLoss.ts'
import { managerLoss, swarmManagerLoss } from './managerLoss.ts'
import { memberLoss, openRegistryStorageLoss } from './openRegistry.ts'
import { powerCut } from './powerCut.ts'
import { quorumLoss, swarmQuorumLoss } from './quorumLoss.ts'
import type { Recipe } from './recipe.ts'
import { nodeLoss, replicaLoss } from './registryMembers.ts'
import { siteLoss } from './siteLoss.ts'
import { siteRejoin } from './siteRejoin.ts'
import { storageLoss } from './storageLoss.ts'
import { managersTotalLoss, openRegistryTotalLoss, dtrTotalLoss, swarmTotalLoss } from './totalLoss.ts'
import { getSwarmHealth, assessDtr, withoutUnjoinedMembers } from './verdicts.ts'

/** All recovery procedures, ordered from the smallest loss to the largest. */
export const recipes: readonly Recipe[] = [
  powerCut,
  balancerLoss,
  lockedManagers,
  lockedSwarm,
  storageLoss,
  loginLoss,
  replicaLoss,
  nodeLoss,
  majorityLoss,
  dtrTotalLoss,
  managerLoss,
  swarmManagerLoss,
  quorumLoss,
  swarmQuorumLoss,
  managersTotalLoss,
  swarmTotalLoss,
  siteLoss,
  siteRejoin,
  memberLoss,
  openRegistryStorageLoss,
  openRegistryTotalLoss,
]

export function findRecipeByName(name: string): Recipe | undefined {
  return recipes.find(recipe => recipe.name === name)
}

export function listRecoveryRecipesForTopology({ swarm, ucp, registry }: Topology): readonly Recipe[] {
  const excludedPrefix = swarm ? 'ucp-' : 'swarm-'
  return recipes.filter(({ name }) => {
    if (name.startsWith('registry-')) return registry !== undefined
    if (registry && !swarm && !ucp) return name === 'lb-loss'
    return !name.startsWith(excludedPrefix)
  })
}

/** True if the recipe works through a swarm manager, and every manager of the playbook is lost. */
export function lacksManager({ name }: Recipe, { topology, lost }: Omit<RecoveryContext, 'facts'>): boolean {
  const needsManager = !['power-cut', 'lb-loss'].includes(name) && !name.startsWith('registry-')
  return needsManager && getClusterSpec(topology)?.managers.every(host => lost.includes(host)) === true
}

/** Returns the recovery procedures that suit the hosts' state. Omits a procedure that is part of another suitable one. */
export function findApplicableRecoveryRecipes(context: RecoveryContext): readonly Recipe[] {
  const hasNoCluster =
    getSwarmHealth(context) === 'absent' && (assessDtr(context)?.diagnosis.verdict ?? 'none') === 'none'
  if (hasNoCluster && ['unused', 'absent'].includes(diagnoseOpenRegistry(context))) return []
  const contextWithoutNewHosts = {
    ...context,
    topology: withoutUninstalledRegistryHosts(withoutUnjoinedMembers(context), context.facts),
  }
  const matching = listRecoveryRecipesForTopology(context.topology).filter(
    recipe =>
      recipe.restores !== true &&
      !lacksManager(recipe, context) &&
      recipe.applies(contextWithoutNewHosts).every(({ severity }) => severity !== 'error'),
  )
  const mendsLogins = matching.includes(balancerLoss) && isOnlyBalancerStopped(context)
  const notPartOfAnother = matching.filter(
    recipe =>
      !(mendsLogins && recipe === loginLoss) &&
      !matching.some(other => other.includes?.includes(recipe.name)),
  )
  // DTR's procedures need a working UCP and hosts that are in the swarm. A load balancer needs something to serve.
  const needsSwarmRepair = notPartOfAnother.includes(quorumLoss) || notPartOfAnother.includes(siteRejoin)
  const rank = ({ name }: Recipe): number =>
    name === 'lb-loss' && context.topology.ucp ? 2 : Number(needsSwarmRepair && name.startsWith('dtr-'))
  return notPartOfAnother.toSorted((a, b) => rank(a) - rank(b))
}

/** True if a stopped balancer explains failing logins, and no replica needs a repair, which could not be planned without a login. */
function isOnlyBalancerStopped({ topology, facts }: RecoveryContext): boolean {
  return (
    findBalancersToStart(topology, facts).length > 0 &&
    (topology.dtr?.replicas ?? []).every(replica => checkHolds(buildPingHealthyCheck(replica), facts))
  )
}
