import type { Check } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { Product } from '../product.ts'
import {
  pickPrimaryManager,
  buildLicenseStoredCheck,
  buildUcpManagerChecks,
  buildAdminSchedulingCheck,
  buildUcpWorkerChecks,
} from './cluster.ts'
import { ucpFacts } from './facts.ts'
import { ucpStepKinds } from './kinds.ts'
import { assessUcpHealth, listUcpStatusQueries } from './health.ts'
import { ucpModel } from './model.ts'
import { convergeUcp } from './plays/converge.ts'
import { ucpFindingPages } from './pages.ts'
import { listUcpPreflightQueries, checkUcp } from './preflight.ts'
import { ucpRulePages as rulePages, checkUcpSpec } from './rules.ts'
import { getUcpQuorums } from './quorums.ts'
import { etcdHealthFact } from './repair.ts'
import { buildUcpStatusRows } from './status.ts'

/** Universal Control Plane (UCP), later renamed Mirantis Kubernetes Engine (MKE) 3.x. */
export const ucp: Product = {
  name: 'ucp',
  wanted: topology => topology.ucp !== undefined,
  facts: [...ucpFacts, etcdHealthFact],
  listPlanningQueries: listUcpPreflightQueries,
  plays: { converge: convergeUcp },
  quorums: getUcpQuorums,
  healthy: buildClusterHealthChecks,
  status: buildUcpStatusRows,
  health: assessUcpHealth,
  listStatusQueries: listUcpStatusQueries,
  listExpectedStatusQueries: topology => listUcpStatusQueries(topology, new Map()),
  rules: checkUcpSpec,
  findings: checkUcp,
  pages: [...rulePages, ...ucpFindingPages],
  kinds: ucpStepKinds,
  model: ucpModel,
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
