import type { Play } from '../../product.ts'
import { external } from './external.ts'
import { managed } from './managed.ts'

/** Plans the load balancer. It runs after the products, so that no client reaches a replica that is not ready. */
export const converge: Play = context => {
  const { loadBalancer } = context.topology
  if (!loadBalancer) return []
  return loadBalancer.kind === 'external' ? external(context, loadBalancer) : managed(context, loadBalancer)
}
