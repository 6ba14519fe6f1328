import { getClusterSpec } from '../../compile/clusterSpec.ts'
import type { Diagnosis } from '../../diagnosis/diagnosis.ts'
import { findShareFolder } from '../../diagnosis/lostShare.ts'
import type { RecoveryContext } from '../../diagnosis/recoveryContext.ts'
import { listRemedies } from '../../diagnosis/remedies.ts'
import type { Topology } from '../../playbook/topology.ts'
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
import { shareLoss } from './shareLoss.ts'
import { siteLoss } from './siteLoss.ts'
import { siteRejoin } from './siteRejoin.ts'
import { storageLoss } from './storageLoss.ts'
import { managersTotalLoss, openRegistryTotalLoss, dtrTotalLoss, swarmTotalLoss } from './totalLoss.ts'
import { serviceLoss } from './serviceLoss.ts'
import { volumeLoss } from './volumeLoss.ts'
import { volumeNodeLoss } from './volumeNodeLoss.ts'
import { workerLoss } from './workerLoss.ts'

/** All recovery procedures, ordered from the smallest loss to the largest. */
export const recipes: readonly Recipe[] = [
  powerCut,
  balancerLoss,
  lockedManagers,
  lockedSwarm,
  storageLoss,
  shareLoss,
  loginLoss,
  replicaLoss,
  nodeLoss,
  majorityLoss,
  dtrTotalLoss,
  workerLoss,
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
  volumeLoss,
  volumeNodeLoss,
  serviceLoss,
]

export function findRecipeByName(name: string): Recipe | undefined {
  return recipes.find(recipe => recipe.name === name)
}

const ucpRecipes = [lockedManagers, managerLoss, quorumLoss, managersTotalLoss]
const plainSwarmRecipes = [lockedSwarm, swarmManagerLoss, swarmQuorumLoss, swarmTotalLoss]
const openRegistryRecipes = [memberLoss, openRegistryStorageLoss, openRegistryTotalLoss]

export function listRecoveryRecipesForTopology(topology: Topology): readonly Recipe[] {
  const { swarm, ucp, registry, stacks, services } = topology
  if (!swarm && !ucp && (registry ?? services)) {
    const fitting = registry ? [balancerLoss, shareLoss, ...openRegistryRecipes] : []
    if (services) fitting.push(serviceLoss)
    return fitting
  }
  const forOtherKindOfCluster = swarm ? ucpRecipes : plainSwarmRecipes
  const unfit = [...forOtherKindOfCluster]
  if (!registry) unfit.push(...openRegistryRecipes)
  if (!stacks) unfit.push(volumeLoss, volumeNodeLoss)
  if (findShareFolder(topology) === undefined) unfit.push(shareLoss)
  if (!services) unfit.push(serviceLoss)
  return recipes.filter(recipe => !unfit.includes(recipe))
}

/** True if the recovery procedure needs a swarm manager, but all managers in the playbook are lost. */
export function lacksManager(recipe: Recipe, { topology, lost }: Omit<RecoveryContext, 'facts'>): boolean {
  const needsManager = ![powerCut, balancerLoss, shareLoss, serviceLoss, ...openRegistryRecipes].includes(
    recipe,
  )
  return needsManager && getClusterSpec(topology)?.managers.every(host => lost.includes(host)) === true
}

/** True if none of the recovery procedure's precondition checks reports an error for the current state of the hosts. */
export function doesRecipeFit(recipe: Recipe, context: RecoveryContext): boolean {
  return (
    !lacksManager(recipe, context) && recipe.applies(context).every(({ severity }) => severity !== 'error')
  )
}

/**
 * Returns the recovery procedures that address the diagnosed problems and whose preconditions hold.
 * If one procedure includes another, only the larger procedure is returned.
 */
export function findApplicableRecoveryRecipes(
  context: RecoveryContext,
  diagnosis: Diagnosis,
): readonly Recipe[] {
  const advisedCommands = listRemedies(diagnosis).map(remedy => remedy.repair?.(diagnosis))
  const recoverCommands = advisedCommands.filter(command => command?.verb === 'recover')
  const advisedRecipes = recoverCommands.flatMap(command => findRecipeByName(command.recipe) ?? [])
  // `dc-loss` recovers a lost site's managers and replicas in one go. The diagnosis only suggests the separate recoveries, which
  // `runbook repair` uses. So add `dc-loss` whenever one of those is suggested.
  const mayBeSiteLoss = advisedRecipes.some(({ name }) => siteLoss.includes?.includes(name))
  const candidates = mayBeSiteLoss ? [siteLoss, ...advisedRecipes] : advisedRecipes
  const fitting = [...new Set(candidates)].filter(recipe => doesRecipeFit(recipe, context))
  const coveredByOthers = fitting.flatMap(recipe => recipe.includes ?? [])
  return fitting.filter(recipe => !coveredByOthers.includes(recipe.name))
}
