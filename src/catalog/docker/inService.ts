import { checkHolds } from '../../plan/check.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { Check, HostName, Op } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { askPing } from '../dtr/questions.ts'
import { enableHostOps, buildInServiceChecks, putBackIntoBalancers } from '../loadBalancer/drain.ts'
import { listPools } from '../loadBalancer/pools.ts'
import { buildUcpHealthyCheck } from '../ucp/cluster.ts'

type BalancedProduct = 'ucp' | 'dtr'

/** Returns the load-balanced products (UCP, DTR) whose health check passes on the host. */
export function findServedProducts(
  topology: Topology,
  facts: Facts,
  host: HostName,
): readonly BalancedProduct[] {
  const { ucp, dtr } = topology
  const replica = dtr?.replicas.find(replica => replica.host === host)
  const isPooled = (front: BalancedProduct): boolean =>
    listPools(topology).some(
      pool => pool.product === front && pool.servers.some(server => server.host === host),
    )
  const fronts: readonly BalancedProduct[] = [
    ...(ucp?.managers.includes(host) && checkHolds(buildUcpHealthyCheck(ucp, host), facts)
      ? (['ucp'] as const)
      : []),
    ...(replica && lookUpAnswer(askPing(replica), facts)?.code === 200 ? (['dtr'] as const) : []),
  ]
  return fronts.filter(isPooled)
}

/** Returns checks that the load balancer sends traffic to the host again after a drain. */
export function buildBackInBalancerChecks(
  topology: Topology,
  facts: Facts,
  host: HostName,
  products: readonly BalancedProduct[],
): readonly Check[] {
  const drainedProducts = products.filter(
    product => putBackIntoBalancers(topology, facts, host, [product]).length > 0,
  )
  return buildInServiceChecks(topology, facts, host, drainedProducts)
}

/**
 * Waits until the load balancer sends traffic to the other healthy hosts, so that this host can be drained safely.
 * Hosts that an interrupted run left drained are re-enabled first.
 */
export function waitForPeers(
  topology: Topology,
  facts: Facts,
  host: HostName,
  fronts: readonly BalancedProduct[],
): readonly Op[] {
  const peers = topology.docker.hosts
    .filter(peer => peer !== host)
    .map(peer => ({
      peer,
      of: findServedProducts(topology, facts, peer).filter(candidate => fronts.includes(candidate)),
    }))
  const peerChecks = ({ peer, of }: (typeof peers)[number]) => buildInServiceChecks(topology, facts, peer, of)
  const enableOps = peers
    .filter(candidate => !peerChecks(candidate).every(check => checkHolds(check, facts)))
    .flatMap(({ peer, of }) =>
      topology.loadBalancer?.kind === 'external'
        ? enableHostOps(topology, peer)
        : putBackIntoBalancers(topology, facts, peer, of),
    )
  const checks = peers.flatMap(peerChecks)
  return checks.length === 0 ? [] : [...enableOps, { await: checks, withinSeconds: 120 }]
}
