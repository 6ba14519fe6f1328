import type { Context, StepPlanner } from '../../../compile/product.ts'
import type { Step } from '../../../plan/step.ts'
import { planManagedBalancer } from '../../../products/balancer/managed.ts'
import type { Pool } from '../../../products/balancer/pool.ts'
import { listPools } from '../../../products/balancer/pools.ts'
import { listRouteOpenChecks } from '../../../products/balancer/ucpRoute.ts'
import { planExternalBalancer } from './external.ts'

/** Plans the load balancer's steps. They run after UCP and DTR are set up, so that no client reaches an unready replica. */
export const convergeBalancer: StepPlanner = context => planBalancers(context, listPools(context.topology))

/**
 * Plans the steps that set up the load balancers.
 * @param awaitedPools the backend servers that the steps wait to see as up, if runbook manages the load balancers
 */
export function planBalancers(context: Context, awaitedPools: readonly Pool[]): readonly Step[] {
  const { loadBalancer } = context.topology
  if (!loadBalancer) return []
  const steps =
    loadBalancer.kind === 'external'
      ? planExternalBalancer(context, loadBalancer)
      : planManagedBalancer(context, loadBalancer, awaitedPools)
  // Tell the planner that DTR can reach UCP through the load balancer after these steps.
  const leaves = listRouteOpenChecks(context.topology)
  return leaves.length === 0 ? steps : steps.map(step => ({ ...step, leaves }))
}
