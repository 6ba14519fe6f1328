import { holds } from '../../plan/check.ts'
import { answerTo, type Facts } from '../../plan/fact.ts'
import type { Check, HostName, Op } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { askPing } from '../dtr/questions.ts'
import { enable, isInService, putBack } from '../loadBalancer/bracket.ts'
import { pools } from '../loadBalancer/pools.ts'
import { isHealthy } from '../ucp/cluster.ts'

type Front = 'ucp' | 'dtr'

/** Returns the load-balanced products (UCP, DTR) whose health check passes on the host. */
export function findServedFronts(topology: Topology, facts: Facts, host: HostName): readonly Front[] {
  const { ucp, dtr } = topology
  const replica = dtr?.replicas.find(replica => replica.host === host)
  const isPooled = (front: Front): boolean =>
    pools(topology).some(pool => pool.product === front && pool.servers.some(server => server.host === host))
  const fronts: readonly Front[] = [
    ...(ucp?.managers.includes(host) && holds(isHealthy(ucp, host), facts) ? (['ucp'] as const) : []),
    ...(replica && answerTo(askPing(replica), facts)?.code === 200 ? (['dtr'] as const) : []),
  ]
  return fronts.filter(isPooled)
}

/** Returns checks that the load balancer sends traffic to the host again after a drain. */
export function isBackInService(
  topology: Topology,
  facts: Facts,
  host: HostName,
  fronts: readonly Front[],
): readonly Check[] {
  const takenOut = fronts.filter(front => putBack(topology, facts, host, [front]).length > 0)
  return isInService(topology, facts, host, takenOut)
}

/**
 * Waits until the host's healthy peers receive traffic, so that the host can be drained safely. Peers that an
 * interrupted run left drained are re-enabled first.
 */
export function waitForPeers(
  topology: Topology,
  facts: Facts,
  host: HostName,
  fronts: readonly Front[],
): readonly Op[] {
  const peers = topology.docker.hosts
    .filter(peer => peer !== host)
    .map(peer => ({
      peer,
      of: findServedFronts(topology, facts, peer).filter(candidate => fronts.includes(candidate)),
    }))
  const peerChecks = ({ peer, of }: (typeof peers)[number]) => isInService(topology, facts, peer, of)
  const enableOps = peers
    .filter(candidate => !peerChecks(candidate).every(check => holds(check, facts)))
    .flatMap(({ peer, of }) =>
      topology.loadBalancer?.kind === 'external'
        ? enable(topology, peer)
        : putBack(topology, facts, peer, of),
    )
  const checks = peers.flatMap(peerChecks)
  return checks.length === 0 ? [] : [...enableOps, { await: checks, withinSeconds: 120 }]
}
