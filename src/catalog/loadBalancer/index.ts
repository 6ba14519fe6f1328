import type { Check } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { Product } from '../product.ts'
import { deliveryFact } from './address/delivery.ts'
import { sharedAddressFacts } from './address/facts.ts'
import { listKeepalivedQueries } from './address/formerBalancers.ts'
import { listSharedAddressQueries, hasSharedAddress } from './address/plan.ts'
import {
  queriesForUnchosenBalancerPrograms,
  balancerFacts,
  buildMemberListedCheck,
  serversInStateCheck,
} from './facts.ts'
import { checkBalancerState, balancerFindingPages } from './findings.ts'
import { balancerStepKinds } from './kinds.ts'
import { listBalancerMembers } from './members.ts'
import { balancerModel } from './model.ts'
import { convergeBalancer } from './plays/converge.ts'
import { listPortListenerQueries } from './ports.ts'
import { isMainPool, listPools } from './pools.ts'
import { configLoadedChecks, renderBalancerConfig } from './renderConfig.ts'
import { balancerRulePages, checkBalancerSpec } from './rules.ts'
import { balancerStatus } from './status.ts'
import { balancerPrograms } from './programs.ts'

/** The plugin for the load balancer in front of UCP, DTR or the registry. runbook either installs it or controls an external one. */
export const loadBalancer: Product = {
  name: 'loadBalancer',
  wanted: topology => topology.loadBalancer !== undefined,
  facts: [...balancerFacts, ...sharedAddressFacts, deliveryFact],
  listPlanningQueries: topology => {
    const spec = topology.loadBalancer
    if (!spec || spec.kind === 'external') return []
    return [
      ...spec.hosts.flatMap(host => queriesForUnchosenBalancerPrograms(spec, host)),
      ...listPortListenerQueries(topology, spec),
      ...listKeepalivedQueries(topology, spec),
      ...(hasSharedAddress(spec) ? listSharedAddressQueries(spec) : []),
    ]
  },
  plays: { converge: convergeBalancer },
  quorums: () => [],
  listMembers: listBalancerMembers,
  healthy: buildBalancerHealthChecks,
  status: balancerStatus,
  rules: checkBalancerSpec,
  findings: checkBalancerState,
  pages: [...balancerRulePages, ...balancerFindingPages],
  kinds: balancerStepKinds,
  model: balancerModel,
}

function buildBalancerHealthChecks(topology: Topology): readonly Check[] {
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
    ...configLoadedChecks(host, spec, renderBalancerConfig(topology, spec)),
    ...(runtime ? [serversInStateCheck(runtime, host, allPools, 'up')] : []),
  ])
}
