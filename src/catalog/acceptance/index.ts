import { checkHolds } from '../../plan/check.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { Check } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { asDtrTopology } from '../dtr/questions.ts'
import type { Product, StatusRow } from '../product.ts'
import { licenseStoredCheck } from '../ucp/cluster.ts'
import { queryTestImage, canPush, planAcceptanceTest } from './converge.ts'
import { acceptanceFacts } from './facts.ts'
import { queryClientPull, clientPullFact, clientStatusRows } from './front.ts'
import { acceptanceStepKinds } from './kinds.ts'
import { acceptanceModel } from './model.ts'

/** The end-to-end test of DTR that runs last: log in, push through the load balancer, pull from every replica. */
export const acceptance: Product = {
  name: 'acceptance',
  wanted: topology => asDtrTopology(topology) !== undefined,
  facts: [...acceptanceFacts, clientPullFact],
  asks: ({ ucp }) => (ucp && !ucp.license ? ucp.managers.map(licenseStoredCheck) : []),
  plays: { converge: planAcceptanceTest },
  quorums: () => [],
  healthy: healthChecks,
  status: (topology, hostFacts) =>
    canPush({ topology, facts: hostFacts })
      ? [
          ...testImageChecks(topology).map(check => testImageStatusRow(check, hostFacts)),
          ...clientStatusRows(topology, hostFacts),
        ]
      : [],
  reports: (topology, hostFacts) => [queryClientPull(topology, hostFacts) ?? []].flat(),
  rules: () => [],
  findings: (topology, hostFacts) =>
    canPush({ topology, facts: hostFacts })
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
      why: 'A registry without a licence answers every push with HTTP 402 and "DTR doesn\'t have a license". DTR copies the licence from UCP when it is installed.',
      fix: 'Give the licence file as ucp.license.',
    },
  ],
  kinds: acceptanceStepKinds,
  model: acceptanceModel,
}

function testImageStatusRow(check: Check, hostFacts: Facts): StatusRow {
  const common = { item: 'push and pull', host: check.host }
  if (checkHolds(check, hostFacts))
    return { ...common, state: 'ok', detail: 'the proof image comes whole through this replica' }
  const answer = lookUpAnswer(check, hostFacts)
  if (answer === undefined) return { ...common, state: 'unknown', detail: 'could not tell' }
  if (answer === null) return { ...common, state: 'absent', detail: 'no proof image has been pushed' }
  return { ...common, state: 'degraded', detail: 'the proof image does not come whole through this replica' }
}

/** Returns the checks that every replica serves the test image intact. */
function testImageChecks(topology: Topology): readonly Check[] {
  const wanted = asDtrTopology(topology)
  return (
    wanted?.dtr.replicas.map(replica => ({ ...queryTestImage(wanted, replica), is: { whole: true } })) ?? []
  )
}

/** Returns no health checks if the playbook has no licence, because nothing can be pushed then. */
function healthChecks(topology: Topology): readonly Check[] {
  return topology.ucp?.license === undefined ? [] : testImageChecks(topology)
}
