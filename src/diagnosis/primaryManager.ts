import type { ClusterSpec } from '../compile/clusterSpec.ts'
import { lookUpAnswer, type Facts } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import { ucpPingQuery } from '../products/ucp/facts.ts'
import { findManagersWithQuorum, wasGivenUp } from './hosts.ts'
import { getUcpVersion } from './ucpNodes.ts'

/** Picks the swarm manager that runs cluster-wide commands, preferring one with quorum and a healthy UCP. */
export function pickPrimaryManager(spec: ClusterSpec, facts: Facts): HostName {
  const first = spec.managers.find(host => !wasGivenUp(facts, host)) ?? spec.managers[0] ?? ''
  const withQuorum = findManagersWithQuorum(spec.managers, facts)
  const hasUcp = 'version' in spec
  if (!hasUcp) return withQuorum[0] ?? first
  const withUcp = withQuorum.filter(host => getUcpVersion(host, facts) !== undefined)
  const healthy = withUcp.find(host => lookUpAnswer(ucpPingQuery(spec, host), facts)?.healthy === true)
  return healthy ?? withUcp[0] ?? withQuorum[0] ?? first
}
