import { disableProduct } from '../../compile/idle.ts'
import type { StepPlanner, Product } from '../../compile/product.ts'
import type { HostName } from '../../plan/step.ts'
import { withNodesActivated } from '../apply/dtr/activateNodes.ts'
import { tolerateAnyDockerVersion } from '../apply/docker/anyVersion.ts'
import { products } from '../catalog/products.ts'
import type { Recipe } from './recipe.ts'
import { asItRuns } from '../catalog/healthyMembers.ts'

/** The steps and checks that one product contributes to a recovery procedure. */
export interface ProductRecovery {
  readonly productName: string
  readonly planner?: StepPlanner
  readonly listQueries?: Product['listPlanningQueries']
  readonly quorums?: Product['quorums']
  readonly findings?: Product['findings']
}

type RecipeDefinition = Omit<Recipe, 'products'> & {
  readonly recoveryPerProduct: (lostHosts: readonly HostName[]) => readonly ProductRecovery[]
}

export function defineRecoveryRecipe({ recoveryPerProduct, ...recipe }: RecipeDefinition): Recipe {
  return {
    ...recipe,
    products: lostHosts => replaceInstallStepsByRecovery(recipe, recoveryPerProduct(lostHosts), lostHosts),
  }
}

/**
 * Replaces each plugin's normal steps with its recovery steps, and disables the plugins that have none.
 * The recovery's preconditions are attached to the last plugin only, so that they are checked once.
 */
function replaceInstallStepsByRecovery(
  { applies: checkPreconditions }: Pick<Recipe, 'applies'>,
  recoveries: readonly ProductRecovery[],
  lost: readonly HostName[],
): readonly Product[] {
  const last = recoveries.at(-1)?.productName
  return products.map(product => {
    const recovery = recoveries.find(({ productName }) => productName === product.name)
    if (!recovery) return disableProduct(product)
    const isLastProduct = product.name === last
    return asItRuns({
      ...disableProduct(product),
      wanted: () => true,
      listPlanningQueries: recovery.listQueries ?? (() => []),
      planners: {
        converge: context =>
          withNodesActivated(recovery.planner?.(context) ?? [], context.topology, context.facts).map(
            tolerateAnyDockerVersion,
          ),
      },
      quorums: recovery.quorums ?? (() => []),
      findings: (topology, facts) => [
        ...(recovery.findings?.(topology, facts) ?? []),
        ...(isLastProduct ? checkPreconditions({ topology, facts, lost }) : []),
      ],
    })
  })
}
