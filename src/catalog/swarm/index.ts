import { engineVersions, swarmVerdict } from '../docker/health.ts'
import type { Product } from '../product.ts'
import { founder, isManager, isWorker } from '../ucp/cluster.ts'
import { settings } from './facts.ts'
import { asks, findings, pages } from './findings.ts'
import { kinds } from './kinds.ts'
import { converge } from './plays/converge.ts'
import { pages as rulePages, rules } from './rules.ts'
import { status } from './status.ts'

/** A swarm of plain Docker Engines, without UCP. */
export const swarm: Product = {
  name: 'swarm',
  wanted: topology => topology.swarm !== undefined,
  facts: [settings],
  asks,
  plays: { converge },
  // The docker product defines the manager quorum, because UCP clusters need it too.
  quorums: () => [],
  healthy: ({ swarm: spec }) => {
    if (!spec) return []
    const primary = founder(spec, new Map())
    return [
      ...spec.managers.flatMap(host => isManager(host, primary)),
      ...spec.workers.flatMap(host => isWorker(host, primary)),
    ]
  },
  status,
  health: (topology, facts) => ({
    product: 'Swarm',
    ...engineVersions(topology, facts),
    ...swarmVerdict(topology, facts),
  }),
  rules,
  findings,
  pages: [...rulePages, ...pages],
  kinds,
  // The docker product's simulation already covers swarm commands.
  model: () => undefined,
}
