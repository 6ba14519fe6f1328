import { emptyProduct } from '../../compile/idle.ts'
import type { Product, StatusRow } from '../../compile/product.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { checkHolds } from '../../plan/check.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { Check } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import {
  buildClientPullQuery,
  clientPullFact,
  buildClientStatusRows,
  replicaTestFact,
} from '../../products/acceptance/clientTest.ts'
import {
  hasOrWillGetLicense,
  planAcceptanceTest,
  buildImageIntactCheck,
} from '../../products/acceptance/converge.ts'
import { acceptanceFacts } from '../../products/acceptance/facts.ts'
import { acceptanceStepKinds } from '../../products/acceptance/kinds.ts'
import { asDtrTopology } from '../../products/dtr/queries.ts'
import { buildLicenseStoredCheck } from '../../products/ucp/cluster.ts'

/** The end-to-end test of DTR that runs last: log in, push through the load balancer, pull from every replica. */
export const acceptance: Product = {
  ...emptyProduct,
  name: 'acceptance',
  wanted: topology => asDtrTopology(topology) !== undefined,
  facts: [...acceptanceFacts, clientPullFact, replicaTestFact],
  listPlanningQueries: ({ ucp }) => (ucp && !ucp.license ? ucp.managers.map(buildLicenseStoredCheck) : []),
  planners: { converge: planAcceptanceTest },
  // DTR accepts no push without a licence, so there is no test image to check then.
  healthy: topology => (topology.ucp?.license === undefined ? [] : buildTestImageChecks(topology)),
  listStatusQueries: (topology, facts) => [buildClientPullQuery(topology, facts) ?? []].flat(),
  listExpectedStatusQueries: topology => [buildClientPullQuery(topology, new Map(), () => true) ?? []].flat(),
  findings: checkLicense,
  kinds: acceptanceStepKinds,
}

/** Warns if the playbook has no licence, and all managers tell that the cluster has none either. */
function checkLicense(topology: Topology, facts: Facts): readonly Finding[] {
  const haveAllManagersAnswered = topology.ucp?.managers.every(
    host => lookUpAnswer(buildLicenseStoredCheck(host), facts) !== undefined,
  )
  if (!haveAllManagersAnswered || hasOrWillGetLicense({ topology, facts })) return []
  const message =
    'push and pull are not tested: DTR needs a licence to accept pushes, and neither the playbook nor the cluster has one'
  const help = topology.isInSandbox
    ? "`runbook sandbox push` works without a licence; for real hosts, set 'ucp.license' in the playbook"
    : "set 'ucp.license' in the playbook, then run apply again"
  return [createFinding('RB0877', ['ucp'], message, help)]
}

export function buildAcceptanceRows(topology: Topology, facts: Facts): readonly StatusRow[] {
  if (!acceptance.wanted(topology) || !hasOrWillGetLicense({ topology, facts })) return []
  const ofReplicas = buildTestImageChecks(topology).map(check => buildTestImageStatusRow(check, facts))
  return [...ofReplicas, ...buildClientStatusRows(topology, facts)]
}

function buildTestImageStatusRow(check: Check, facts: Facts): StatusRow {
  const common = { item: 'push and pull', host: check.host }
  if (checkHolds(check, facts))
    return { ...common, state: 'ok', detail: 'this replica serves the test image intact' }
  const answer = lookUpAnswer(check, facts)
  if (answer === undefined) return { ...common, state: 'unknown', detail: 'could not tell' }
  if (answer === null) return { ...common, state: 'absent', detail: 'no test image has been pushed' }
  return { ...common, state: 'degraded', detail: 'this replica does not serve the test image intact' }
}

function buildTestImageChecks(topology: Topology): readonly Check[] {
  const dtrTopology = asDtrTopology(topology)
  return dtrTopology?.dtr.replicas.map(replica => buildImageIntactCheck(dtrTopology, replica)) ?? []
}
