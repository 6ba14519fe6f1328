import { getSwarmField } from '../docker/preflight.ts'
import { checkSwarmOutages } from '../swarm/nodeFindings.ts'
import type { getClusterSectionName } from '../swarm/clusterSpec.ts'
import { buildLoginRecoveryPart } from './loginLoss.ts'
import { reuseApplySteps, hostSetupKinds } from './applySteps.ts'
import type { Recipe } from './recipe.ts'
import { buildRecoveryProducts } from './products.ts'
import { findRemovedManagers } from './siteRejoin.ts'
import {
  findLostManagers,
  managersHealthState,
  formatHostList,
  reportRecipeMismatch,
  checkRecipeMatchesSection,
} from './verdicts.ts'

/** Builds the recipe for a lost manager while the other managers still have a quorum. */
function managerLossRecipe(section: ReturnType<typeof getClusterSectionName>): Recipe {
  const name = `${section}-manager-loss` as const
  const path = [section, 'managers']
  const isUcp = section === 'ucp'
  const recipe: Recipe = {
    name,
    title: `A manager${isUcp ? '' : ' of a swarm without UCP'} is lost, but the remaining managers still have a quorum`,
    when: 'The managers have a leader, and one of the playbook is not reachable for them or not among them.',
    ladder: [
      'if the host is reachable and Docker is stopped: start Docker, and the manager resumes its role',
      'if the manager is lost (`--without HOST`): demote it, then remove it from the node list',
      `a new machine stands under its name: the same, then engine, join as a manager, and wait until ${isUcp ? 'its controller answers with 200' : 'the others reach it'}`,
      `there is no leader any more: ${section}-quorum-loss`,
    ],
    source: `docker/docs engine/swarm/admin_guide.md${isUcp ? ', ee/ucp/admin/configure/scale-your-cluster.md' : ''}`,
    applies: context => {
      const mismatch = checkRecipeMatchesSection(context, section, name)
      if (mismatch.length > 0) return mismatch
      const state = managersHealthState(context)
      if (state === 'lost')
        return [reportRecipeMismatch(name, `no manager sees a leader: that is ${section}-quorum-loss`, path)]
      if (state === 'absent' || state === 'unknown')
        return [
          reportRecipeMismatch(
            name,
            state === 'absent' ? 'there is no swarm' : 'no manager reports its state',
            path,
          ),
        ]
      const removed = findRemovedManagers(context).filter(
        host => getSwarmField(context.facts, host, 'state') !== 'inactive',
      )
      if (removed.length > 0)
        return [
          reportRecipeMismatch(
            name,
            `${formatHostList(removed)} ${removed.length === 1 ? 'was' : 'were'} struck off: that is site-rejoin`,
            path,
          ),
        ]
      if (findLostManagers(context).length > 0) return []
      const halted = checkSwarmOutages(context.topology, context.facts)
      return halted.length > 0
        ? halted
        : [reportRecipeMismatch(name, 'every manager is there and reachable', path)]
    },
    products: lostHosts =>
      buildRecoveryProducts(
        [
          ...reuseApplySteps(
            {
              ...hostSetupKinds,
              [section]: ['demote', 'strike', 'joinManager'].map(kind => `${section}.${kind}`),
            },
            lostHosts,
          ),
          ...(isUcp ? [buildLoginRecoveryPart(lostHosts)] : []),
        ],
        recipe.applies,
        lostHosts,
      ),
  }
  return recipe
}

export const managerLoss = managerLossRecipe('ucp')
export const swarmManagerLoss = managerLossRecipe('swarm')
