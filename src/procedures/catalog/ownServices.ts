import type { Product } from '../../compile/product.ts'
import { buildServiceQuorum } from '../../diagnosis/ownServices.ts'
import { ownServicesModel } from '../../models/ownServices.ts'
import { serviceDataModel } from '../../models/serviceData.ts'
import type { Topology } from '../../playbook/topology.ts'
import { dataFact, serviceDataQuery, listBackedUpServices } from '../../products/ownServices/data.ts'
import { listOwnServices } from '../../products/ownServices/declared.ts'
import {
  buildHealthyCheck,
  healthFact,
  healthQuery,
  listReplyQueries,
  replyFact,
} from '../../products/ownServices/facts.ts'
import { ownServiceStepKinds } from '../../products/ownServices/kinds.ts'
import { checkOwnServices } from '../../products/ownServices/rules.ts'
import { awaitServiceMembers, reportUntoldMembers } from '../ownServices/converge.ts'
import { listServiceMembers } from '../ownServices/members.ts'
import {
  buildServiceStatusRows,
  listServiceHealth,
  listServiceHoldings,
  listServiceOffers,
  listServiceProblems,
} from '../ownServices/status.ts'

const listClientQueries = (topology: Topology) =>
  listOwnServices(topology).flatMap(service => listReplyQueries(service, 'client.read'))

/** The services that the playbook declares, and that its own steps install. */
export const ownServices: Product = {
  name: 'services',
  wanted: topology => topology.services !== undefined,
  followsOwnSteps: true,
  facts: [healthFact, replyFact, dataFact],
  listPlanningQueries: topology => [
    ...listOwnServices(topology).flatMap(service => listReplyQueries(service, 'leader')),
    ...listBackedUpServices(topology).flatMap(service =>
      service.members.flatMap(member => [healthQuery(service, member), serviceDataQuery(service, member)]),
    ),
  ],
  plays: { converge: awaitServiceMembers },
  quorums: (topology, facts) => listOwnServices(topology).map(service => buildServiceQuorum(service, facts)),
  listMembers: listServiceMembers,
  serves: listServiceOffers,
  holds: listServiceHoldings,
  listProblems: listServiceProblems,
  healthy: topology =>
    listOwnServices(topology).flatMap(service =>
      service.members.map(member => buildHealthyCheck(service, member)),
    ),
  status: buildServiceStatusRows,
  health: listServiceHealth,
  listStatusQueries: listClientQueries,
  listExpectedStatusQueries: listClientQueries,
  rules: checkOwnServices,
  findings: reportUntoldMembers,
  kinds: ownServiceStepKinds,
  model: (line, host, simulation) =>
    ownServicesModel(line, host, simulation) ?? serviceDataModel(line, host, simulation),
}
