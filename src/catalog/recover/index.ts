import type { Topology } from '../../playbook/topology.ts'
import { balancerLoss } from './balancerLoss.ts'
import { lockedManagers, lockedSwarm } from './lockedManagers.ts'
import { loginLoss } from './loginLoss.ts'
import { majorityLoss } from './majorityLoss.ts'
import { managerLoss, swarmManagerLoss } from './managerLoss.ts'
import { powerCut } from './powerCut.ts'
import { quorumLoss, swarmQuorumLoss } from './quorumLoss.ts'
import { isInstalled, memberLoss, openStorageLoss, withoutNewMembers } from './openRegistry.ts'
import type { Recipe, Scene } from './recipe.ts'
import { nodeLoss, replicaLoss } from './registryMembers.ts'
import { siteLoss } from './siteLoss.ts'
import { siteRejoin } from './siteRejoin.ts'
import { storageLoss } from './storageLoss.ts'
import { managersTotalLoss, openTotalLoss, registryTotalLoss, swarmTotalLoss } from './totalLoss.ts'
import { managers, registry, withoutNewcomers } from './verdicts.ts'

/** Every recipe there is, the smallest loss first. */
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
  registryTotalLoss,
  managerLoss,
  swarmManagerLoss,
  quorumLoss,
  swarmQuorumLoss,
  managersTotalLoss,
  swarmTotalLoss,
  siteLoss,
  siteRejoin,
  memberLoss,
  openStorageLoss,
  openTotalLoss,
]

/** The recipe of that name; undefined when there is none. */
export function recipeNamed(name: string): Recipe | undefined {
  return recipes.find(one => one.name === name)
}

/** Those that a playbook may need: managers with UCP, managers without and the open registry have recipes of their own. */
export function recipesFor({ swarm, ucp, registry }: Topology): readonly Recipe[] {
  const others = swarm ? 'ucp-' : 'swarm-'
  return recipes.filter(({ name }) => {
    if (name.startsWith('registry-')) return registry !== undefined
    if (registry && !swarm && !ucp) return name === 'lb-loss'
    return !name.startsWith(others)
  })
}

/**
 * What the hosts point to: the recipes that nothing speaks against, without those whose work another one of them does too. A warning is no
 * objection. Hosts that say for certain that there is no cluster have lost no part of one, and who is yet to come is not lost.
 */
export function fitting(scene: Scene): readonly Recipe[] {
  const isBare = managers(scene) === 'absent' && (registry(scene)?.diagnosis.verdict ?? 'none') === 'none'
  if (isBare && !isInstalled(scene)) return []
  const known = { ...scene, topology: withoutNewMembers(withoutNewcomers(scene), scene.facts) }
  const fit = recipesFor(scene.topology).filter(
    one => one.restores !== true && one.applies(known).every(({ severity }) => severity !== 'error'),
  )
  return fit.filter(one => !fit.some(other => other.includes?.includes(one.name)))
}
