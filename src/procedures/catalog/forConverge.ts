/** The products with which a repair sets broken members up again: those of `apply`, less what would change a healthy member. */
import { type Product, withPlanner } from '../../compile/product.ts'
import type { Topology } from '../../playbook/topology.ts'
import { products } from './products.ts'
import { spareDataNodes, spareHealthyMembers } from './healthyMembers.ts'

/** A repair releases nothing new, so it runs no command before a release. */
function withoutReleaseCommands(topology: Topology): Topology {
  if (!topology.stacks?.some(({ beforeRelease }) => beforeRelease)) return topology
  return { ...topology, stacks: topology.stacks.map(stack => ({ ...stack, beforeRelease: {} })) }
}

export const productsForConverge: readonly Product[] = products
  .map(product =>
    withPlanner(product, context =>
      product.planners.converge({ ...context, topology: withoutReleaseCommands(context.topology) }),
    ),
  )
  .map(product => spareHealthyMembers(spareDataNodes(product)))
