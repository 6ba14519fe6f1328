import type { StepPlanner } from '../../product.ts'
import { planExternalBalancer } from './external.ts'
import { planManagedBalancer } from './managed.ts'

/** Plans the load balancer's steps. They run after UCP and DTR are set up, so that no client reaches an unready replica. */
export const convergeBalancer: StepPlanner = context => {
  const { loadBalancer } = context.topology
  if (!loadBalancer) return []
  return loadBalancer.kind === 'external'
    ? planExternalBalancer(context, loadBalancer)
    : planManagedBalancer(context, loadBalancer)
}
