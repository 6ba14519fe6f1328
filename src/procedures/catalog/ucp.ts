import type { Product } from '../../compile/product.ts'
import { pickPrimaryManager } from '../../diagnosis/primaryManager.ts'
import { getUcpQuorums } from '../../diagnosis/quorums.ts'
import type { Check } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import {
  buildLicenseStoredCheck,
  buildUcpManagerChecks,
  buildAdminSchedulingCheck,
  buildUcpWorkerChecks,
} from '../../products/ucp/cluster.ts'
import { ucpFacts } from '../../products/ucp/facts.ts'
import { ucpStepKinds } from '../../products/ucp/kinds.ts'
import { etcdHealthFact } from '../../products/ucp/repair.ts'
import { checkUcpSpec } from '../../products/ucp/rules.ts'
import { withDroppedNodesCleared } from '../apply/swarm/dropped.ts'
import { convergeUcp } from '../apply/ucp/converge.ts'
import { listUcpPreflightQueries, checkUcp } from '../apply/ucp/findings.ts'
import { listSwarmDataItems, listUcpEndpoints } from '../status/swarmEndpoint.ts'
import { listUcpStatusQueries } from '../status/ucp.ts'

/** Universal Control Plane (UCP), later renamed Mirantis Kubernetes Engine (MKE) 3.x. */
export const ucp: Product = {
  name: 'ucp',
  wanted: topology => topology.ucp !== undefined,
  facts: [...ucpFacts, etcdHealthFact],
  listPlanningQueries: listUcpPreflightQueries,
  planners: { converge: withDroppedNodesCleared(convergeUcp) },
  quorums: getUcpQuorums,
  serves: listUcpEndpoints,
  holds: listSwarmDataItems,
  healthy: buildClusterHealthChecks,
  listStatusQueries: listUcpStatusQueries,
  listExpectedStatusQueries: topology => listUcpStatusQueries(topology, new Map()),
  rules: checkUcpSpec,
  findings: checkUcp,
  kinds: ucpStepKinds,
}

function buildClusterHealthChecks(topology: Topology): readonly Check[] {
  const spec = topology.ucp
  if (!spec) return []
  const primary = pickPrimaryManager(spec, new Map())
  return [
    ...spec.managers.flatMap(host => buildUcpManagerChecks(spec, host, primary)),
    ...spec.workers.flatMap(host => buildUcpWorkerChecks(spec, host, primary)),
    ...(spec.license ? [buildLicenseStoredCheck(primary)] : []),
    ...(topology.dtr ? [buildAdminSchedulingCheck(spec, primary)] : []),
  ]
}
