import { holds } from '../../plan/check.ts'
import { answerTo, type Facts } from '../../plan/fact.ts'
import type { Check, HostName, Op } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { askPing } from '../dtr/questions.ts'
import { enable, isInService, putBack } from '../loadBalancer/bracket.ts'
import { pools } from '../loadBalancer/pools.ts'
import { isHealthy } from '../ucp/cluster.ts'

type Front = 'ucp' | 'dtr'

/** The products that a host was seen to serve by its own health check. The balancer is expected to agree. */
export function findServedFronts(topology: Topology, facts: Facts, host: HostName): readonly Front[] {
  const { ucp, dtr } = topology
  const replica = dtr?.replicas.find(one => one.host === host)
  const isPooled = (front: Front): boolean =>
    pools(topology).some(pool => pool.product === front && pool.servers.some(one => one.host === host))
  const fronts: readonly Front[] = [
    ...(ucp?.managers.includes(host) && holds(isHealthy(ucp, host), facts) ? (['ucp'] as const) : []),
    ...(replica && answerTo(askPing(replica), facts)?.code === 200 ? (['dtr'] as const) : []),
  ]
  return fronts.filter(isPooled)
}

/** For the goal of a step that takes a host out of the balancer and puts it back: the balancer sends it clients again. */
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
 * Ops to run before a host leaves the balancer: its healthy peers get clients. A new plan has no step for a peer whose change is done but
 * which an earlier run left out of the balancer, so that peer is put back here, and the step fails if it stays out.
 */
export function waitForPeers(
  topology: Topology,
  facts: Facts,
  host: HostName,
  fronts: readonly Front[],
): readonly Op[] {
  const peers = topology.docker.hosts
    .filter(peer => peer !== host)
    .map(peer => ({ peer, of: findServedFronts(topology, facts, peer).filter(one => fronts.includes(one)) }))
  const checksOf = ({ peer, of }: (typeof peers)[number]) => isInService(topology, facts, peer, of)
  const returns = peers
    .filter(one => !checksOf(one).every(check => holds(check, facts)))
    .flatMap(({ peer, of }) =>
      topology.loadBalancer?.kind === 'external'
        ? enable(topology, peer)
        : putBack(topology, facts, peer, of),
    )
  const checks = peers.flatMap(checksOf)
  return checks.length === 0 ? [] : [...returns, { await: checks, withinSeconds: 120 }]
}
