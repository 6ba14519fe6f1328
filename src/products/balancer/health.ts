import type { Check } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { buildMemberListedCheck, serversInStateCheck } from './facts.ts'
import { isMainPool, listPools } from './pools.ts'
import { balancerPrograms } from './programs.ts'
import { configLoadedChecks, renderBalancerConfig } from './renderConfig.ts'

export function buildBalancerHealthChecks(topology: Topology): readonly Check[] {
  const spec = topology.loadBalancer
  if (!spec) return []
  const allPools = listPools(topology)
  if (spec.kind === 'external') {
    return allPools
      .filter(isMainPool)
      .flatMap(pool => pool.servers.map(server => buildMemberListedCheck(spec, pool.product, server.host)))
  }
  const { runtime } = balancerPrograms[spec.kind]
  return spec.hosts.flatMap(host => [
    ...configLoadedChecks(host, renderBalancerConfig(topology, spec)),
    ...(runtime ? [serversInStateCheck(runtime, host, allPools, 'up')] : []),
  ])
}
