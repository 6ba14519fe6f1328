/** Determines whether the load balancers are working from a client's point of view. */
import type { DowntimeQuery, ClientEndpoint, Problem, Service } from '../../compile/endpoint.ts'
import { factQuery, type Facts, lookUpAnswer } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { holdsAddressQuery } from './addressFacts.ts'
import { balancerQuery, haproxyQuery } from './facts.ts'
import { haproxyDowntimeFact } from './haproxy.ts'
import type { Pool } from './pool.ts'
import { isMainPool, listPools, type ManagedSpec, findManagedBalancer } from './pools.ts'
import { balancerStatus } from './status.ts'

/** True if the balancer runs; undefined if its host could not tell. */
export function isBalancerRunning({ kind }: ManagedSpec, host: HostName, facts: Facts): boolean | undefined {
  const loaded = lookUpAnswer(balancerQuery(kind, host), facts)
  return loaded === undefined ? undefined : loaded !== null && !('restarts' in loaded)
}

/**
 * True if clients can get through the load balancers to a product, such as DTR. Undefined if that is unknown.
 * Also true if runbook manages no load balancer for the product.
 */
export function doBalancersForwardToProduct(
  topology: Topology,
  facts: Facts,
  product: Pool['product'],
): boolean | undefined {
  const spec = findManagedBalancer(topology)
  const pool = listPools(topology).find(one => one.product === product && isMainPool(one))
  const isReachedWithoutOurBalancer = !spec || !pool
  if (isReachedWithoutOurBalancer) return true
  const forwardsByBalancer = spec.hosts.map(host => {
    const isStandby =
      spec.address && lookUpAnswer(holdsAddressQuery(spec.address, host), facts)?.holds === false
    if (isStandby) return false
    const serverStates = lookUpAnswer(haproxyQuery(host), facts)?.servers
    const mayHaveServerUp = !serverStates || Object.values(serverStates[pool.name] ?? {}).includes('up')
    return isBalancerRunning(spec, host, facts) && mayHaveServerUp
  })
  if (forwardsByBalancer.includes(true)) return true
  const isAnyBalancerUnknown = forwardsByBalancer.includes(undefined)
  return isAnyBalancerUnknown ? undefined : false
}

export function listBalancerEndpoints(topology: Topology): readonly ClientEndpoint[] {
  const spec = findManagedBalancer(topology)
  if (!spec) return []
  const judge = (facts: Facts): Service => {
    const running = spec.hosts.map(host => isBalancerRunning(spec, host, facts))
    const up = running.filter(Boolean).length
    const members = { noun: 'balancer', up, of: running.length, spare: up - 1 }
    if (up > 0) return { state: 'served', detail: 'runs', members }
    return running.includes(undefined)
      ? { state: 'unknown', detail: 'could not tell', members }
      : { state: 'down', detail: 'is not running', members }
  }
  return [{ name: 'load balancer', judge }]
}

export function listSharedAddressProblems(topology: Topology, facts: Facts): readonly Problem[] {
  const spec = findManagedBalancer(topology)
  const ofAddress = balancerStatus(topology, facts).filter(
    ({ item, state }) => state === 'degraded' && spec?.address && item.endsWith(spec.address.ip),
  )
  return ofAddress.map(({ detail }) => ({ text: `the shared IP address: ${detail}` }))
}

export function listBalancerDowntimeQueries(topology: Topology, facts: Facts): readonly DowntimeQuery[] {
  const host = findManagedBalancer(topology)?.hosts.find(name => lookUpAnswer(haproxyQuery(name), facts))
  return host === undefined ? [] : [factQuery(haproxyDowntimeFact, host)]
}
