import type { ProductHealth } from '../../compile/product.ts'
import { getHaltReason } from '../../diagnosis/hosts.ts'
import { pickPrimaryManager } from '../../diagnosis/primaryManager.ts'
import { getUcpQuorums } from '../../diagnosis/quorums.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import { isMajorityLost, countQuorum } from '../../plan/quorum.ts'
import type { FactRef } from '../../plan/step.ts'
import { compareVersions } from '../../plan/version.ts'
import type { Topology } from '../../playbook/topology.ts'
import { licenseQuery, ucpNodeQuery, ucpPingQuery } from '../../products/ucp/facts.ts'

/** Assesses UCP's health from the quorum of its two databases and the health check of each manager. */
export function assessUcpHealth(topology: Topology, facts: Facts): ProductHealth {
  const { ucp } = topology
  if (!ucp) throw new Error('the playbook wants no UCP')
  const nodes = [...ucp.managers, ...ucp.workers].map(host => lookUpAnswer(ucpNodeQuery(host), facts))
  const versions = [...new Set(nodes.flatMap(node => node?.version ?? []))].sort(compareVersions)
  const common = { product: 'UCP', versions, wanted: ucp.version }
  const withUcp = ucp.managers.filter((_, i) => nodes[i])
  const isAnyHalted = ucp.managers.some(host => getHaltReason(facts, host))
  const unknown = { ...common, state: 'unknown', verdict: ['could not tell'] } as const
  if (withUcp.length === 0) {
    const isCertain = ucp.managers.every((_, i) => nodes[i] === null) && !isAnyHalted
    return isCertain ? { ...common, state: 'absent', verdict: ['not installed'] } : unknown
  }
  // A manager that could not be queried may be up, so only observed failures count towards quorum loss.
  if (getUcpQuorums(topology, facts).some(quorum => isMajorityLost(countQuorum(quorum, facts))))
    return { ...common, state: 'lost', verdict: ['lost majority'] }
  const pings = withUcp.map(host => lookUpAnswer(ucpPingQuery(ucp, host), facts))
  const isAnyUnhealthy = pings.some(ping => ping === null || ping?.healthy === false)
  if (isAnyHalted || isAnyUnhealthy || withUcp.length < ucp.managers.length)
    return { ...common, state: 'degraded', verdict: ['degraded'] }
  return pings.includes(undefined) ? unknown : { ...common, state: 'healthy', verdict: ['healthy'] }
}

export function listUcpStatusQueries({ ucp }: Topology, facts: Facts): readonly FactRef[] {
  return ucp?.license ? [licenseQuery(pickPrimaryManager(ucp, facts))] : []
}
