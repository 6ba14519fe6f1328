import { holds } from '../../plan/check.ts'
import { answerTo, type Facts } from '../../plan/fact.ts'
import type { Check } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { wantedOf } from '../dtr/questions.ts'
import type { Product, StatusRow } from '../product.ts'
import { isLicensed } from '../ucp/cluster.ts'
import { askImage, canPush, converge } from './converge.ts'
import { facts } from './facts.ts'
import { askFront, front, frontRows } from './front.ts'
import { kinds } from './kinds.ts'
import { model } from './model.ts'

/** The end-to-end test of DTR that runs last: log in, push through the load balancer, pull from every replica. */
export const acceptance: Product = {
  name: 'acceptance',
  wanted: topology => wantedOf(topology) !== undefined,
  facts: [...facts, front],
  asks: ({ ucp }) => (ucp && !ucp.license ? ucp.managers.map(isLicensed) : []),
  plays: { converge },
  quorums: () => [],
  healthy,
  status: (topology, hostFacts) =>
    canPush({ topology, facts: hostFacts })
      ? [...images(topology).map(check => row(check, hostFacts)), ...frontRows(topology, hostFacts)]
      : [],
  reports: (topology, hostFacts) => [askFront(topology, hostFacts) ?? []].flat(),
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
              'no licence in the playbook and none seen in the cluster: nothing can be pushed, so push and pull are not tried',
            help: "give 'ucp.license', then apply again",
          },
        ],
  pages: [
    {
      code: 'RB0877',
      title: 'No licence, so nothing can be pushed',
      severity: 'warning',
      why: 'A registry without a licence answers every push with HTTP 402 and "DTR doesn\'t have a license". DTR copies the licence from UCP when it is installed.',
      fix: 'Give the licence file as ucp.license.',
    },
  ],
  kinds,
  model,
}

function row(check: Check, hostFacts: Facts): StatusRow {
  const common = { item: 'push and pull', host: check.host }
  if (holds(check, hostFacts))
    return { ...common, state: 'ok', detail: 'the proof image comes whole through this replica' }
  const answer = answerTo(check, hostFacts)
  if (answer === undefined) return { ...common, state: 'unknown', detail: 'could not tell' }
  if (answer === null) return { ...common, state: 'absent', detail: 'no proof image has been pushed' }
  return { ...common, state: 'degraded', detail: 'the proof image does not come whole through this replica' }
}

/** Returns the checks that every replica serves the test image intact. */
function images(topology: Topology): readonly Check[] {
  const wanted = wantedOf(topology)
  return wanted?.dtr.replicas.map(replica => ({ ...askImage(wanted, replica), is: { whole: true } })) ?? []
}

/** Returns no health checks if the playbook has no licence, because nothing can be pushed then. */
function healthy(topology: Topology): readonly Check[] {
  return topology.ucp?.license === undefined ? [] : images(topology)
}
