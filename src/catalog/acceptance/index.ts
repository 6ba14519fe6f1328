import { checkHolds } from '../../plan/check.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { Check } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { asDtrTopology } from '../dtr/questions.ts'
import type { Product, StatusRow } from '../product.ts'
import { buildLicenseStoredCheck } from '../ucp/cluster.ts'
import { queryTestImage, hasLicenseToPush, planAcceptanceTest } from './converge.ts'
import { acceptanceFacts } from './facts.ts'
import { queryClientPull, clientPullFact, buildClientStatusRows } from './front.ts'
import { acceptanceStepKinds } from './kinds.ts'
import { acceptanceModel } from './model.ts'

/** The end-to-end test of DTR that runs last: log in, push through the load balancer, pull from every replica. */
export const acceptance: Product = {
  name: 'acceptance',
  wanted: topology => asDtrTopology(topology) !== undefined,
  facts: [...acceptanceFacts, clientPullFact],
  asks: ({ ucp }) => (ucp && !ucp.license ? ucp.managers.map(buildLicenseStoredCheck) : []),
  plays: { converge: planAcceptanceTest },
  quorums: () => [],
  healthy: buildHealthChecks,
  status: (topology, hostFacts) =>
    hasLicenseToPush({ topology, facts: hostFacts })
      ? [
          ...buildTestImageChecks(topology).map(check => buildTestImageStatusRow(check, hostFacts)),
          ...buildClientStatusRows(topology, hostFacts),
        ]
      : [],
  reports: (topology, hostFacts) => [queryClientPull(topology, hostFacts) ?? []].flat(),
  rules: () => [],
  findings: (topology, hostFacts) =>
    hasLicenseToPush({ topology, facts: hostFacts })
      ? []
      : [
          {
            code: 'RB0877',
            severity: 'warning',
            path: ['ucp'],
            message:
              'push and pull are not tested: DTR needs a licence to accept pushes, and neither the playbook nor the cluster has one',
            help: "set 'ucp.license' in the playbook, then run apply again",
          },
        ],
  pages: [
    {
      code: 'RB0877',
      title: 'Images cannot be pushed because DTR has no licence',
      severity: 'warning',
      why: 'DTR has no licence, so it rejects every push with HTTP 402 ("DTR doesn\'t have a license"). DTR copies its licence from UCP when it is installed.',
      fix: 'Give the licence file as ucp.license.',
    },
  ],
  kinds: acceptanceStepKinds,
  model: acceptanceModel,
}

function buildTestImageStatusRow(check: Check, hostFacts: Facts): StatusRow {
  const common = { item: 'push and pull', host: check.host }
  if (checkHolds(check, hostFacts))
    return { ...common, state: 'ok', detail: 'the proof image comes whole through this replica' }
  const answer = lookUpAnswer(check, hostFacts)
  if (answer === undefined) return { ...common, state: 'unknown', detail: 'could not tell' }
  if (answer === null) return { ...common, state: 'absent', detail: 'no proof image has been pushed' }
  return { ...common, state: 'degraded', detail: 'the proof image does not come whole through this replica' }
}

/** Returns the checks that every replica serves the test image intact. */
function buildTestImageChecks(topology: Topology): readonly Check[] {
  const dtrTopology = asDtrTopology(topology)
  return (
    dtrTopology?.dtr.replicas.map(replica => ({
      ...queryTestImage(dtrTopology, replica),
      is: { whole: true },
    })) ?? []
  )
}

/** Returns no health checks if the playbook has no licence, because nothing can be pushed then. */
function buildHealthChecks(topology: Topology): readonly Check[] {
  return topology.ucp?.license === undefined ? [] : buildTestImageChecks(topology)
}
