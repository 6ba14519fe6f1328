import type { Product } from '../../compile/product.ts'
import { deliveryFact } from '../../products/balancer/addressDelivery.ts'
import { sharedAddressFacts } from '../../products/balancer/addressFacts.ts'
import { listSharedAddressQueries, hasSharedAddress } from '../../products/balancer/addressSteps.ts'
import { configAuthorFact, listConfigAuthorQueries } from '../../products/balancer/configAuthor.ts'
import { queriesForUnchosenBalancerPrograms, balancerFacts } from '../../products/balancer/facts.ts'
import {
  listQueriesToFindSharedIpHolder,
  listKeepalivedQueries,
} from '../../products/balancer/formerBalancers.ts'
import { listBalancerDowntimeQueries, listBalancerEndpoints } from '../../products/balancer/front.ts'
import { haproxyDowntimeFact } from '../../products/balancer/haproxy.ts'
import { buildBalancerHealthChecks } from '../../products/balancer/health.ts'
import { balancerStepKinds } from '../../products/balancer/kinds.ts'
import { listPortListenerQueries } from '../../products/balancer/ports.ts'
import { checkBalancerSpec } from '../../products/balancer/rules.ts'
import { convergeBalancer } from '../apply/balancer/converge.ts'
import { checkBalancerState } from '../apply/balancer/findings.ts'
import { listBalancerMembers } from '../apply/balancer/members.ts'
import { listQueriesForGivenUpBalancers } from '../apply/balancer/addressFindings.ts'

/** The plugin for the load balancer in front of UCP, DTR or the registry. runbook either installs it or controls an external one. */
export const loadBalancer: Product = {
  name: 'loadBalancer',
  wanted: topology => topology.loadBalancer !== undefined,
  facts: [...balancerFacts, ...sharedAddressFacts, deliveryFact, haproxyDowntimeFact, configAuthorFact],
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
  listFindingQueries: (topology, facts) => [
    ...listQueriesToFindSharedIpHolder(topology, facts),
    ...listQueriesForGivenUpBalancers(topology, facts),
    ...listConfigAuthorQueries(topology, facts),
  ],
  planners: { converge: convergeBalancer },
  quorums: () => [],
  listMembers: listBalancerMembers,
  serves: listBalancerEndpoints,
  listDowntimeQueries: listBalancerDowntimeQueries,
  healthy: buildBalancerHealthChecks,
  rules: checkBalancerSpec,
  findings: checkBalancerState,
  kinds: balancerStepKinds,
}
