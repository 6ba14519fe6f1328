import { emptyProduct } from '../../compile/idle.ts'
import type { Product } from '../../compile/product.ts'
import { buildServiceQuorum } from '../../diagnosis/customServices.ts'
import { diagnoseMembership } from '../../diagnosis/serviceRoster.ts'
import type { Facts } from '../../plan/fact.ts'
import type { FactRef } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { dataFact, serviceDataQuery, listBackedUpServices } from '../../products/customServices/data.ts'
import { hasCommand, listCustomServices, type CustomService } from '../../products/customServices/declared.ts'
import {
  buildHealthyCheck,
  healthFact,
  healthQuery,
  listCommandResultQueries,
  commandResultFact,
} from '../../products/customServices/facts.ts'
import { identityFact, identityQuery } from '../../products/customServices/identity.ts'
import { customServiceStepKinds } from '../../products/customServices/kinds.ts'
import { rosterFact, rosterQuery } from '../../products/customServices/roster.ts'
import { checkCustomServices } from '../../products/customServices/rules.ts'
import { checkServicesOnHosts, convergeServices, finishServices } from '../customServices/converge.ts'
import { listServiceMembers } from '../customServices/members.ts'
import { listServiceDataItems, listServiceEndpoints } from '../customServices/status.ts'

function listServiceQueries(topology: Topology, service: CustomService, facts: Facts): readonly FactRef[] {
  const { former = [] } = diagnoseMembership(service, facts) ?? {}
  const needsData = listBackedUpServices(topology).includes(service) || hasCommand(service, 'members.add')
  return [
    ...listCommandResultQueries(service, 'leader'),
    ...listCommandResultQueries(service, 'client.read'),
    ...former.flatMap(({ running }) => running ?? []),
    ...service.members.flatMap(member => [
      healthQuery(service, member),
      ...(needsData ? [serviceDataQuery(service, member)] : []),
      ...(hasCommand(service, 'identity') ? [identityQuery(service, member)] : []),
      ...(hasCommand(service, 'members.list') ? [rosterQuery(service, member)] : []),
    ]),
  ]
}

/** The plugin for the systemd services that the user declares under `services:` and installs with the playbook's own steps. */
export const customServices: Product = {
  name: 'services',
  wanted: topology => topology.services !== undefined,
  followsCustomSteps: true,
  facts: [healthFact, commandResultFact, dataFact, identityFact, rosterFact],
  listPlanningQueries: (topology, facts = new Map()) =>
    listCustomServices(topology).flatMap(service => listServiceQueries(topology, service, facts)),
  planners: { converge: convergeServices },
  quorums: (topology, facts) =>
    listCustomServices(topology).map(service => buildServiceQuorum(service, facts)),
  listMembers: listServiceMembers,
  serves: listServiceEndpoints,
  holds: listServiceDataItems,
  healthy: topology =>
    listCustomServices(topology).flatMap(service =>
      service.members.map(member => buildHealthyCheck(service, member)),
    ),
  rules: checkCustomServices,
  findings: checkServicesOnHosts,
  kinds: customServiceStepKinds,
}

/**
 * The plugin that finishes setting up the services under `services:`: it saves their cluster ids and waits until they answer a
 * client. It is separate from the plugin above, so that the user's steps with `after: services` can run between the two.
 */
export const serviceClients: Product = {
  ...emptyProduct,
  name: 'service clients',
  wanted: ({ services = [] }) =>
    services.some(({ commands }) => (commands['client.read'] ?? commands.identity) !== undefined),
  followsCustomSteps: true,
  planners: { converge: finishServices },
}
