import { getClusterSpec } from '../../../compile/clusterSpec.ts'
import type { Facts } from '../../../plan/fact.ts'
import type { FactRef } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { clientQuery } from '../../../products/docker/client.ts'
import { swarmNodesQuery, swarmQuery } from '../../../products/docker/swarmFacts.ts'
import { allServicesQuery } from '../../../products/stacks/allServices.ts'
import { absentQuery } from '../../../products/stacks/external.ts'
import { formerStacksQuery } from '../../../products/stacks/liveStack.ts'
import { nodesQuery } from '../../../products/stacks/nodes.ts'
import { releasesQuery } from '../../../products/stacks/releases.ts'
import { listRollbackQueries } from './returning.ts'
import { listSelectedStacks, pickStackManager, observeStacks } from './observation.ts'

export function listStackQueries(topology: Topology, facts: Facts = new Map()): readonly FactRef[] {
  const managers = getClusterSpec(topology)?.managers ?? []
  const primary = pickStackManager(topology, facts)
  return [
    ...managers.flatMap(host => [
      ...(topology.only?.stacks
        ? [swarmQuery(host), swarmNodesQuery(host)]
        : [formerStacksQuery(topology, host)]),
      nodesQuery(host),
      clientQuery(host),
      ...[absentQuery(topology, host) ?? []].flat(),
    ]),
    allServicesQuery(primary),
    // Planning these stacks needs their release history.
    // We do not know yet which manager we will use, so ask all managers now to save a round trip.
    ...listSelectedStacks(topology).flatMap(({ spec, rollbackTarget }) =>
      (rollbackTarget || spec.keep?.variables || spec.keepsReleasedValues ? managers : [primary]).map(host =>
        releasesQuery(spec.name, host),
      ),
    ),
    // Queries are normally collected from the steps' checks.
    // List the image digest queries explicitly, because planning needs the digests even if no step ends up checking them.
    ...observeStacks(topology, facts).flatMap(({ queries }) => queries.images ?? []),
    ...listRollbackQueries(topology, facts),
  ]
}
