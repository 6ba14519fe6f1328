import { disableProduct } from '../../compile/idle.ts'
import type { StepPlanner, Product } from '../../compile/product.ts'
import type { Finding } from '../../findings/finding.ts'
import { factQuery, type Facts } from '../../plan/fact.ts'
import type { FactRef } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { balancerQuery, externalMembersQuery } from '../../products/balancer/facts.ts'
import { caFact } from '../../products/dtr/facts.ts'
import { dtrClusterQuery, dtrPingQuery, asDtrTopology, type DtrTopology } from '../../products/dtr/queries.ts'
import { queryImagesUsedBySwarmServices } from '../../products/dtr/serviceImages.ts'
import { checkActiveBackend } from '../migrate/activeBackend.ts'
import { type ClientSearch, listClientQueries } from '../migrate/clients.ts'
import {
  buildHandoverSteps,
  buildReturnSteps,
  checkCutoverMarkers,
  type Handover,
  listDtrMigrationQueries,
  switchesBalancerToNewRegistry,
} from '../migrate/handover.ts'
import { createMigrationPlanner, type Migration } from '../migrate/planners.ts'
import { buildRegistryEndpoint } from '../migrate/registries.ts'
import { products } from './products.ts'

/**
 * Returns the product definitions for a migration in which the open-source registry takes over behind DTR's load
 * balancer.
 */
export function productsForOpenRegistryCutover(migration: Migration): readonly Product[] {
  const { way, registryTopology, spec } = migration
  // Reuse the safety checks of a copy-only migration, which fail if DTR's clients have already moved to another registry.
  const asCopy = {
    way: 'copy',
    target: buildRegistryEndpoint(registryTopology, spec),
    selection: migration,
    quietSeconds: 0,
  } as const
  return disableProductsExceptDtr({
    listQueries: dtrTopology => [
      ...listDtrQueries(dtrTopology),
      ...listDtrMigrationQueries(dtrTopology, asCopy),
      ...[dtrTopology.topology, registryTopology].flatMap(playbook => listBalancerQueries(playbook)),
    ],
    planner: createMigrationPlanner(migration),
    findings: (dtrTopology, facts) => [
      ...checkActiveBackend(way, dtrTopology.topology, registryTopology, spec, facts),
      ...checkCutoverMarkers(dtrTopology, asCopy, facts),
    ],
  })
}

/** Returns the product definitions for a migration from DTR to a registry that is not behind DTR's balancer. */
export function productsForHandover(handover: Handover): readonly Product[] {
  const { way } = handover
  return disableProductsExceptDtr({
    listQueries: dtrTopology => [
      ...listDtrQueries(dtrTopology),
      ...listDtrMigrationQueries(dtrTopology, handover),
      ...(way !== 'copy' && switchesBalancerToNewRegistry(dtrTopology.topology, handover)
        ? listBalancerQueries(dtrTopology.topology)
        : []),
    ],
    planner(context) {
      const dtrTopology = asDtrTopology(context.topology)
      if (!dtrTopology || way === 'copy') return []
      return (way === 'cutover' ? buildHandoverSteps : buildReturnSteps)(context, dtrTopology, handover)
    },
    findings: (dtrTopology, facts) => checkCutoverMarkers(dtrTopology, handover, facts),
  })
}

export function buildProductsThatOnlyQueryDtr(searchForDtrUsers?: ClientSearch): readonly Product[] {
  const listQueries = (dtrTopology: DtrTopology) =>
    searchForDtrUsers ? listClientQueries(dtrTopology, searchForDtrUsers) : listDtrQueries(dtrTopology)
  return disableProductsExceptDtr({ listQueries })
}

function disableProductsExceptDtr(dtrOverrides: {
  readonly listQueries: (dtrTopology: DtrTopology) => readonly FactRef[]
  readonly planner?: StepPlanner
  readonly findings?: (dtrTopology: DtrTopology, facts: Facts) => readonly Finding[]
}): readonly Product[] {
  return products.map(product => {
    if (product.name !== 'dtr') return disableProduct(product)
    return {
      ...disableProduct(product),
      wanted: topology => topology.dtr !== undefined,
      listPlanningQueries(topology) {
        const dtrTopology = asDtrTopology(topology)
        return dtrTopology ? dtrOverrides.listQueries(dtrTopology) : []
      },
      planners: { converge: dtrOverrides.planner ?? (() => []) },
      findings(topology, facts) {
        const dtrTopology = asDtrTopology(topology)
        return (dtrTopology && dtrOverrides.findings?.(dtrTopology, facts)) ?? []
      },
    }
  })
}

function listDtrQueries(dtrTopology: DtrTopology): readonly FactRef[] {
  return [
    ...dtrTopology.dtr.replicas.flatMap(replica => [
      dtrPingQuery(replica),
      dtrClusterQuery(dtrTopology, replica),
      factQuery(caFact, replica.host, { port: replica.httpsPort }),
    ]),
    queryImagesUsedBySwarmServices(dtrTopology),
  ]
}

function listBalancerQueries(topology: Topology): readonly FactRef[] {
  const { loadBalancer: spec } = topology
  if (!spec) return []
  if (spec.kind === 'external')
    return (['dtr', 'registry'] as const).flatMap(name =>
      spec[name] ? [externalMembersQuery(spec, name)] : [],
    )
  const balancerProduct = products.find(({ name }) => name === 'loadBalancer')
  return [
    ...spec.hosts.map(host => balancerQuery(spec.kind, host)),
    ...(balancerProduct?.listPlanningQueries(topology) ?? []),
  ]
}
