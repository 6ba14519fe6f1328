import { checkHolds } from '../../plan/check.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { Check, HostName, Op } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import {
  enableHostOps,
  buildInServiceChecks,
  buildConfigRestoredAfterDrainChecks,
  putBackIntoBalancers,
} from '../../products/balancer/drain.ts'
import { listPools } from '../../products/balancer/pools.ts'
import { dtrPingQuery } from '../../products/dtr/queries.ts'
import { buildUcpHealthyCheck } from '../../products/ucp/cluster.ts'

type BalancedProduct = 'ucp' | 'dtr'

export function listHealthyLoadBalancedProducts(
  topology: Topology,
  facts: Facts,
  host: HostName,
): readonly BalancedProduct[] {
  const { ucp, dtr } = topology
  const replica = dtr?.replicas.find(replica => replica.host === host)
  const isHostInLoadBalancerPool = (product: BalancedProduct): boolean =>
    listPools(topology).some(
      pool => pool.product === product && pool.servers.some(server => server.host === host),
    )
  const healthyProducts: BalancedProduct[] = []
  if (ucp?.managers.includes(host) && checkHolds(buildUcpHealthyCheck(ucp, host), facts))
    healthyProducts.push('ucp')
  if (replica && lookUpAnswer(dtrPingQuery(replica), facts)?.code === 200) healthyProducts.push('dtr')
  return healthyProducts.filter(isHostInLoadBalancerPool)
}

export function buildBackInLoadBalancerChecks(
  topology: Topology,
  facts: Facts,
  host: HostName,
  products: readonly BalancedProduct[],
): readonly Check[] {
  const listUndrainOps = (product: BalancedProduct) => putBackIntoBalancers(topology, facts, host, [product])
  const drainedProducts = products.filter(product => listUndrainOps(product).length > 0)
  if (drainedProducts.length === 0) return []
  return [
    ...buildInServiceChecks(topology, facts, host, drainedProducts),
    ...buildConfigRestoredAfterDrainChecks(topology, facts),
  ]
}

/**
 * Waits until the load balancer sends traffic to the other healthy hosts, so that this host can be drained safely.
 * Hosts that an interrupted run left drained are re-enabled first.
 */
export function waitForPeers(
  topology: Topology,
  facts: Facts,
  host: HostName,
  products: readonly BalancedProduct[],
): readonly Op[] {
  const enableOps: Op[] = []
  const checks: Check[] = []
  for (const peer of topology.docker.hosts.filter(other => other !== host)) {
    const healthyProducts = listHealthyLoadBalancedProducts(topology, facts, peer).filter(product =>
      products.includes(product),
    )
    const inServiceChecks = buildInServiceChecks(topology, facts, peer, healthyProducts)
    checks.push(...inServiceChecks)
    if (inServiceChecks.every(check => checkHolds(check, facts))) continue
    if (topology.loadBalancer?.kind === 'external') enableOps.push(...enableHostOps(topology, peer))
    else enableOps.push(...putBackIntoBalancers(topology, facts, peer, healthyProducts))
  }
  return checks.length === 0 ? [] : [...enableOps, { await: checks, withinSeconds: 120 }]
}
