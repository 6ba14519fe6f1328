import type { Check } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { Product } from '../product.ts'
import { delivery } from './address/delivery.ts'
import { askConfig, facts as addressFacts } from './address/facts.ts'
import { questions, shares } from './address/plan.ts'
import { askOtherPrograms, facts, listed, serversAre } from './facts.ts'
import { findings, pages } from './findings.ts'
import { kinds } from './kinds.ts'
import { model } from './model.ts'
import { converge } from './plays/converge.ts'
import { askPorts } from './ports.ts'
import { isMain, pools } from './pools.ts'
import { activeChecks, rendered } from './rendered.ts'
import { pages as rulePages, rules } from './rules.ts'
import { status } from './status.ts'
import { programs } from './programs.ts'

/** The load balancer in front of UCP, DTR or the open registry: either managed by runbook, or external and driven by the playbook's commands. */
export const loadBalancer: Product = {
  name: 'loadBalancer',
  wanted: topology => topology.loadBalancer !== undefined,
  facts: [...facts, ...addressFacts, delivery],
  asks: topology => {
    const spec = topology.loadBalancer
    if (!spec || spec.kind === 'external') return []
    const pruneQuestions = topology.prune ? spec.hosts.map(askConfig) : []
    return [
      ...spec.hosts.flatMap(host => askOtherPrograms(spec, host)),
      ...askPorts(topology, spec),
      ...(shares(spec) ? questions(spec) : pruneQuestions),
    ]
  },
  plays: { converge },
  quorums: () => [],
  healthy,
  status,
  rules,
  findings,
  pages: [...rulePages, ...pages],
  kinds,
  model,
}

function healthy(topology: Topology): readonly Check[] {
  const spec = topology.loadBalancer
  if (!spec) return []
  const allPools = pools(topology)
  if (spec.kind === 'external') {
    return allPools
      .filter(isMain)
      .flatMap(pool => pool.servers.map(server => listed(spec, pool.product, server.host)))
  }
  const { runtime } = programs[spec.kind]
  return spec.hosts.flatMap(host => [
    ...activeChecks(host, spec, rendered(topology, spec)),
    ...(runtime ? [serversAre(runtime, host, allPools, 'up')] : []),
  ])
}
