import { disableProduct } from '../../compile/idle.ts'
import type { StepPlanner, Product } from '../../compile/product.ts'
import type { HostName } from '../../plan/step.ts'
import { removeEngineVersionChecks } from '../apply/docker/anyVersion.ts'
import { products } from '../catalog/products.ts'
import { withoutDrainOrUpgradeOfDataNodes } from '../catalog/spareNodes.ts'
import type { Recipe } from './recipe.ts'

/** The steps and checks that one product contributes to a recovery procedure. */
export interface RecipePart {
  readonly productName: string
  readonly planner: StepPlanner
  readonly listQueries?: Product['listPlanningQueries']
  readonly quorums?: Product['quorums']
  readonly findings?: Product['findings']
}

type RecipeDefinition = Omit<Recipe, 'products'> & {
  readonly parts: (lostHosts: readonly HostName[]) => readonly RecipePart[]
}

export function defineRecoveryRecipe({ parts: listPlannersByProduct, ...recipe }: RecipeDefinition): Recipe {
  const { applies: checkPreconditions } = recipe
  const listProductPlugins = (lostHosts: readonly HostName[]) =>
    plugRecoveryIntoProducts(listPlannersByProduct(lostHosts), checkPreconditions, lostHosts)
  return { ...recipe, products: listProductPlugins }
}

/** The recovery's preconditions must be checked only once, so only the last product in `parts` checks them. */
function plugRecoveryIntoProducts(
  parts: readonly RecipePart[],
  checkPreconditions: Recipe['applies'],
  lost: readonly HostName[],
): readonly Product[] {
  const last = parts.at(-1)?.productName
  return products.map(product => {
    const part = parts.find(({ productName }) => productName === product.name)
    if (!part) return disableProduct(product)
    const isLastPart = product.name === last
    return withoutDrainOrUpgradeOfDataNodes({
      ...disableProduct(product),
      wanted: () => true,
      listPlanningQueries: part.listQueries ?? (() => []),
      planners: { converge: context => part.planner(context).map(removeEngineVersionChecks) },
      quorums: part.quorums ?? (() => []),
      findings: (topology, facts) => [
        ...(part.findings?.(topology, facts) ?? []),
        ...(isLastPart ? checkPreconditions({ topology, facts, lost }) : []),
      ],
    })
  })
}
