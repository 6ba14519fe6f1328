import type { Product } from '../../compile/product.ts'
import { findBalancersToStart } from '../../diagnosis/balancer.ts'
import { listLaggingDtrWorkersToStartLast } from '../../diagnosis/givenUpAtRest.ts'
import type { RecoveryContext } from '../../diagnosis/recoveryContext.ts'
import { filterStepsKeepingDependencies } from '../../plan/dependencies.ts'
import { sortByDependencies } from '../../plan/order.ts'
import { listStepEntries } from '../../steps/entries.ts'
import { products } from '../catalog/products.ts'
import { findReachable } from '../customSteps/place.ts'
import { loginLoss as startBalancersRecipe } from './loginLoss.ts'
import { powerCut as startEnginesRecipe } from './powerCut.ts'
import type { Recipe } from './recipe.ts'

/**
 * Adds the user's steps that must run before Docker starts, since Docker may depend on them.
 * The user's other steps wait until the cluster runs, because only then can runbook see what they would interrupt.
 */
function withCustomStepsBeforeEngineStart(product: Product): Product {
  const applyProduct = products.find(other => other.name === product.name) ?? product
  const { place } = applyProduct
  if (place === undefined) return product
  return {
    ...product,
    wanted: ({ steps = [] }) => listStepEntries(steps).some(({ spec }) => spec.before !== undefined),
    listPlanningQueries: topology => applyProduct.listPlanningQueries(topology),
    place(context, stepsByProduct) {
      const steps = sortByDependencies(place(context, stepsByProduct))
      const builtInIds = new Set(stepsByProduct.flatMap(one => one.steps.map(({ id }) => id)))
      const engineStarts = steps.filter(({ kind }) => kind === 'docker.start')
      const needs = new Map(steps.map(step => [step.id, step.needs]))
      const engineStartIds = engineStarts.map(({ id }) => id)
      const prerequisiteIds = findReachable(engineStartIds, id => needs.get(id) ?? [])
      return filterStepsKeepingDependencies(
        steps,
        ({ id, host }) =>
          builtInIds.has(id) || (prerequisiteIds.has(id) && engineStarts.some(start => start.host === host)),
      )
    },
  }
}

/**
 * `runbook apply` cannot plan reliably while the cluster is stopped.
 * Returns the recovery procedure that starts the cluster first, or undefined if none is needed.
 */
export function chooseRecipeToStartStoppedCluster(context: RecoveryContext): Recipe | undefined {
  const { topology, facts } = context
  // A stopped load balancer must be started too, because listing DTR's replicas needs a login, and logins go through it.
  const isBalancerStopped = findBalancersToStart(topology, facts).length > 0
  const candidates = isBalancerStopped ? [startEnginesRecipe, startBalancersRecipe] : [startEnginesRecipe]
  const recipe = candidates.find(candidate => candidate.applies(context).length === 0)
  if (!recipe) return undefined
  // Leave the hosts of outdated DTR replicas stopped for now. The next plan starts them if DTR still lists their replicas.
  const hostsToStartLater = listLaggingDtrWorkersToStartLast(topology, facts)
  return {
    ...recipe,
    products: skipped =>
      recipe.products([...skipped, ...hostsToStartLater]).map(withCustomStepsBeforeEngineStart),
  }
}
