import type { Product } from '../../compile/product.ts'
import {
  explainWhyDtrReplicaWillNeverServe,
  explainWhyDtrMembersCheckCannotPass,
  listQueriesToExplainFailedDtrCheck,
} from '../../diagnosis/deadEnds.ts'
import { getDtrQuorums } from '../../diagnosis/quorums.ts'
import type { Fact } from '../../plan/fact.ts'
import { routeCaFact, routeFact } from '../../products/balancer/ucpRoute.ts'
import { blobLinksFact } from '../../products/dtr/blobLinks.ts'
import { copyComparisonFact } from '../../products/dtr/copyComparison.ts'
import { dtrFacts, pingFact, clusterFact } from '../../products/dtr/facts.ts'
import { imageIntegrityFact } from '../../products/dtr/images.ts'
import { dtrStepKinds } from '../../products/dtr/kinds.ts'
import { loginAddressFact } from '../../products/dtr/loginAddress.ts'
import {
  lastWriteFact,
  majorityFact,
  databaseWorksFact,
  loginWorksFact,
} from '../../products/dtr/lossFacts.ts'
import { mountFact } from '../../products/dtr/mount.ts'
import { movedImagesFact } from '../../products/dtr/move.ts'
import { buildClusterHealthyCheck, buildReplicaUpChecks, asDtrTopology } from '../../products/dtr/queries.ts'
import { registrationFact } from '../../products/dtr/registration.ts'
import { checkDtrSpec } from '../../products/dtr/rules.ts'
import { serviceImagesFact } from '../../products/dtr/serviceImages.ts'
import { storeKeyFact } from '../../products/dtr/storeKey.ts'
import { convergeDtr, planDtrRecoveryThenUndrainJoinedHosts } from '../apply/dtr/converge.ts'
import { listDtrQueries, listDtrFindings } from '../apply/dtr/findings.ts'
import { listDtrStatusQueries } from '../status/dtr.ts'
import { listDtrDataItems, listDtrEndpoints } from '../status/dtrEndpoint.ts'

function withDiagnosisThatEndsHopelessWaits(fact: Fact): Fact {
  const listCauseQueries = listQueriesToExplainFailedDtrCheck
  if (fact.name === pingFact.name)
    return { ...fact, findDeadEnd: explainWhyDtrReplicaWillNeverServe, listCauseQueries }
  if (fact.name === clusterFact.name)
    return { ...fact, findDeadEnd: explainWhyDtrMembersCheckCannotPass, listCauseQueries }
  return fact
}

/** Everything that runbook needs to manage Docker Trusted Registry (DTR), later renamed Mirantis Secure Registry 2.x. */
export const dtr: Product = {
  name: 'dtr',
  wanted: topology => asDtrTopology(topology) !== undefined,
  facts: [
    ...dtrFacts.map(withDiagnosisThatEndsHopelessWaits),
    databaseWorksFact,
    loginWorksFact,
    majorityFact,
    lastWriteFact,
    copyComparisonFact,
    movedImagesFact,
    imageIntegrityFact,
    blobLinksFact,
    mountFact,
    storeKeyFact,
    serviceImagesFact,
    loginAddressFact,
    registrationFact,
    routeFact,
    routeCaFact,
  ],
  listPlanningQueries: listDtrQueries,
  planners: { converge: convergeDtr, present: context => planDtrRecoveryThenUndrainJoinedHosts(context) },
  quorums: getDtrQuorums,
  serves: listDtrEndpoints,
  holds: listDtrDataItems,
  healthy: topology => {
    const dtrTopology = asDtrTopology(topology)
    const [first] = dtrTopology?.dtr.replicas ?? []
    if (!dtrTopology || !first) return []
    const { replicas } = dtrTopology.dtr
    const replicaChecks = replicas.flatMap(replica => buildReplicaUpChecks(dtrTopology, replica))
    return [...replicaChecks, buildClusterHealthyCheck(dtrTopology, first, replicas)]
  },
  listStatusQueries: listDtrStatusQueries,
  listExpectedStatusQueries: topology => listDtrStatusQueries(topology, new Map()),
  rules: checkDtrSpec,
  findings: listDtrFindings,
  kinds: dtrStepKinds,
}
