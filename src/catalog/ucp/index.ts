import type { Facts } from '../../plan/fact.ts'
import type { Check } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { Product } from '../product.ts'
import {
  pickPrimaryManager,
  licenseStoredCheck,
  ucpManagerChecks,
  adminSchedulingCheck,
  ucpWorkerChecks,
} from './cluster.ts'
import { ucpFacts } from './facts.ts'
import { ucpStepKinds } from './kinds.ts'
import { assessUcpHealth, ucpStatusQueries } from './health.ts'
import { ucpModel } from './model.ts'
import { convergeUcp } from './plays/converge.ts'
import { ucpFindingPages } from './pages.ts'
import { ucpPreflightQueries, checkUcp } from './preflight.ts'
import { pages as rulePages, rules } from './rules.ts'
import { getUcpQuorums } from './quorums.ts'
import { etcdHealthFact } from './repair.ts'
import { buildUcpStatusRows } from './status.ts'

/** Universal Control Plane (UCP), later renamed Mirantis Kubernetes Engine (MKE) 3.x. */
export const ucp: Product = {
  name: 'ucp',
  wanted: topology => topology.ucp !== undefined,
  facts: [...ucpFacts, etcdHealthFact],
  asks: ucpPreflightQueries,
  plays: { converge: convergeUcp },
  quorums: getUcpQuorums,
  healthy: topology => clusterHealthChecks(topology, new Map()),
  status: buildUcpStatusRows,
  health: assessUcpHealth,
  reports: ucpStatusQueries,
  rules,
  findings: checkUcp,
  pages: [...rulePages, ...ucpFindingPages],
  kinds: ucpStepKinds,
  model: ucpModel,
}

function clusterHealthChecks(topology: Topology, knownFacts: Facts): readonly Check[] {
  const spec = topology.ucp
  if (!spec) return []
  const primary = pickPrimaryManager(spec, knownFacts)
  return [
    ...spec.managers.flatMap(host => ucpManagerChecks(spec, host, primary)),
    ...spec.workers.flatMap(host => ucpWorkerChecks(spec, host, primary)),
    ...(spec.license ? [licenseStoredCheck(primary)] : []),
    ...(topology.dtr ? [adminSchedulingCheck(spec, primary)] : []),
  ]
}
