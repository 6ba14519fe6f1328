import type { Context } from '../../../compile/product.ts'
import { stepDefaults } from '../../../os/steps.ts'
import type { Step } from '../../../plan/step.ts'
import { buildMemberListedCheck, buildAddOrRemoveServerOp } from '../../../products/balancer/facts.ts'
import type { Pool, Server } from '../../../products/balancer/pool.ts'
import { type ExternalSpec, isMainPool, listPools } from '../../../products/balancer/pools.ts'

export function planExternalBalancer(context: Context, spec: ExternalSpec): readonly Step[] {
  return listPools(context.topology)
    .filter(isMainPool)
    .flatMap(pool => pool.servers.map(server => buildAddMemberStep(context, spec, pool, server)))
}

function buildAddMemberStep(context: Context, spec: ExternalSpec, { product }: Pool, server: Server): Step {
  return {
    ...stepDefaults,
    id: `loadBalancer.add-${product}@${spec.host}:${server.host}`,
    kind: 'loadBalancer.add',
    title: `Add ${server.host} to the load balancer's ${product} pool`,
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
