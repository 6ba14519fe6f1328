import { emptyProduct } from '../../compile/idle.ts'
import type { Product } from '../../compile/product.ts'
import { buildServiceQuorum } from '../../diagnosis/ownServices.ts'
import { serviceClusterModel } from '../../models/serviceCluster.ts'
import { diagnoseMembership } from '../../diagnosis/serviceRoster.ts'
import { ownServicesModel } from '../../models/ownServices.ts'
import { serviceDataModel } from '../../models/serviceData.ts'
import type { Facts } from '../../plan/fact.ts'
import type { FactRef } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { dataFact, serviceDataQuery, listBackedUpServices } from '../../products/ownServices/data.ts'
import { hasCommand, listOwnServices, type OwnService } from '../../products/ownServices/declared.ts'
import {
  buildHealthyCheck,
  healthFact,
  healthQuery,
  listReplyQueries,
  replyFact,
} from '../../products/ownServices/facts.ts'
import { identityFact, identityQuery } from '../../products/ownServices/identity.ts'
import { ownServiceStepKinds } from '../../products/ownServices/kinds.ts'
import { rosterFact, rosterQuery } from '../../products/ownServices/roster.ts'
import { checkOwnServices } from '../../products/ownServices/rules.ts'
import { awaitServiceClients, checkServicesOnHosts, convergeServices } from '../ownServices/converge.ts'
import { listServiceMembers } from '../ownServices/members.ts'
import {
  buildServiceStatusRows,
  listServiceHealth,
  listServiceHoldings,
  listServiceOffers,
  listServiceProblems,
} from '../ownServices/status.ts'

function listServiceQueries(topology: Topology, service: OwnService, facts: Facts): readonly FactRef[] {
  const { former = [] } = diagnoseMembership(service, facts) ?? {}
  const needsData = listBackedUpServices(topology).includes(service) || hasCommand(service, 'members.add')
  return [
    ...listReplyQueries(service, 'leader'),
    ...listReplyQueries(service, 'client.read'),
    ...former.flatMap(({ running }) => running ?? []),
    ...service.members.flatMap(member => [
      healthQuery(service, member),
      ...(needsData ? [serviceDataQuery(service, member)] : []),
      ...(hasCommand(service, 'identity') ? [identityQuery(service, member)] : []),
      ...(hasCommand(service, 'members.list') ? [rosterQuery(service, member)] : []),
    ]),
  ]
}

/** The services that the playbook declares, and that its own steps install. */
export const ownServices: Product = {
  name: 'services',
  wanted: topology => topology.services !== undefined,
  followsOwnSteps: true,
  facts: [healthFact, replyFact, dataFact, identityFact, rosterFact],
  listPlanningQueries: (topology, facts = new Map()) =>
    listOwnServices(topology).flatMap(service => listServiceQueries(topology, service, facts)),
  plays: { converge: convergeServices },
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
  rules: checkOwnServices,
  findings: checkServicesOnHosts,
  kinds: ownServiceStepKinds,
  model: (line, host, simulation) =>
    ownServicesModel(line, host, simulation) ??
    serviceDataModel(line, host, simulation) ??
    serviceClusterModel(line, host, simulation),
}

/** The last wait for the services' clients. It is a product of its own, so that steps with `after: services` come before it. */
export const serviceClients: Product = {
  ...emptyProduct,
  name: 'service clients',
  wanted: ({ services = [] }) => services.some(({ commands }) => commands['client.read'] !== undefined),
  followsOwnSteps: true,
  plays: { converge: awaitServiceClients },
}
