import type { Context, StepPlanner } from '../../../compile/product.ts'
import { stepDefaults } from '../../../os/steps.ts'
import type { Step } from '../../../plan/step.ts'
import { buildMemberListedCheck, buildAddOrRemoveServerOp } from '../../../products/balancer/facts.ts'
import { planManagedBalancer } from '../../../products/balancer/managed.ts'
import type { Pool, Server } from '../../../products/balancer/pool.ts'
import { listPools, type ExternalSpec, isMainPool } from '../../../products/balancer/pools.ts'
import { listRouteOpenChecks } from '../../../products/balancer/ucpRoute.ts'

/** Plans the load balancer's steps. They run after UCP and DTR are set up, so that no client reaches an unready replica. */
export const convergeBalancer: StepPlanner = context => planBalancers(context, listPools(context.topology))

/** @param awaitedPools the servers that a managed balancer must report as up */
export function planBalancers(context: Context, awaitedPools: readonly Pool[]): readonly Step[] {
  const { loadBalancer } = context.topology
  if (!loadBalancer) return []
  const steps =
    loadBalancer.kind === 'external'
      ? planExternalBalancer(context, loadBalancer)
      : planManagedBalancer(context, loadBalancer, awaitedPools)
  // The forecast expects that DTR reaches UCP through the balancer once that is set up.
  const leaves = listRouteOpenChecks(context.topology)
  return leaves.length === 0 ? steps : steps.map(step => ({ ...step, leaves }))
}

function planExternalBalancer(context: Context, spec: ExternalSpec): readonly Step[] {
  return listPools(context.topology)
    .filter(isMainPool)
    .flatMap(pool => pool.servers.map(server => buildAddMemberStep(context, spec, pool, server)))
}

function buildAddMemberStep(context: Context, spec: ExternalSpec, { product }: Pool, server: Server): Step {
  return {
    ...stepDefaults,
    id: `loadBalancer.add-${product}@${spec.host}:${server.host}`,
    kind: 'loadBalancer.add',
    title: `Add ${server.host} to the ${product} pool`,
    section: 'Load balancer',
    host: spec.host,
    needs: context.after,
    run: [buildAddOrRemoveServerOp(spec, 'add', product, server)],
    goal: [buildMemberListedCheck(spec, product, server.host)],
    withinSeconds: 60,
    takes: { p50Seconds: 2, p90Seconds: 20 },
    undo: { run: [buildAddOrRemoveServerOp(spec, 'remove', product, server)], goal: [], withinSeconds: 60 },
  }
}
