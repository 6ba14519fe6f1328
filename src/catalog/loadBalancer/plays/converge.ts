import { listRouteOpenChecks } from '../../dtr/logins/route.ts'
import type { StepPlanner } from '../../product.ts'
import { planExternalBalancer } from './external.ts'
import { planManagedBalancer } from './managed.ts'

/** Plans the load balancer's steps. They run after UCP and DTR are set up, so that no client reaches an unready replica. */
export const convergeBalancer: StepPlanner = context => {
  const { loadBalancer } = context.topology
  if (!loadBalancer) return []
  const steps =
    loadBalancer.kind === 'external'
      ? planExternalBalancer(context, loadBalancer)
      : planManagedBalancer(context, loadBalancer)
  // The forecast expects that DTR reaches UCP through the balancer once that is set up.
  const leaves = listRouteOpenChecks(context.topology)
  return leaves.length === 0 ? steps : steps.map(step => ({ ...step, leaves }))
}
