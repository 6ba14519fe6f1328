import { collectEngineVersions, assessSwarm } from '../docker/health.ts'
import type { Product } from '../product.ts'
import { pickPrimaryManager, buildSwarmManagerChecks, buildSwarmWorkerChecks } from '../ucp/cluster.ts'
import { swarmSettingsFact } from './facts.ts'
import { listSwarmPreflightQueries, checkSwarm, swarmFindingPages } from './findings.ts'
import { swarmStepKinds } from './kinds.ts'
import { convergeSwarm } from './plays/converge.ts'
import { swarmRulePages, checkSwarmSpec } from './rules.ts'
import { buildSwarmStatusRows } from './status.ts'
import { emptyProduct } from '../idle.ts'

/** Manages a swarm of plain Docker Engines, without UCP. The swarm's quorum and simulation are defined in the docker module. */
export const swarm: Product = {
  ...emptyProduct,
  name: 'swarm',
  wanted: topology => topology.swarm !== undefined,
  facts: [swarmSettingsFact],
  listPlanningQueries: listSwarmPreflightQueries,
  plays: { converge: convergeSwarm },
  healthy: ({ swarm: spec }) => {
    if (!spec) return []
    const primary = pickPrimaryManager(spec, new Map())
    return [
      ...spec.managers.flatMap(host => buildSwarmManagerChecks(host, primary)),
      ...spec.workers.flatMap(host => buildSwarmWorkerChecks(host, primary)),
    ]
  },
  status: buildSwarmStatusRows,
  health: (topology, facts) => ({
    product: 'Swarm',
    ...collectEngineVersions(topology, facts),
    ...assessSwarm(topology, facts),
  }),
  rules: checkSwarmSpec,
  findings: checkSwarm,
  pages: [...swarmRulePages, ...swarmFindingPages],
  kinds: swarmStepKinds,
}
