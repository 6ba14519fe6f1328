import { factQuery, type Facts } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import type { FactRef } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { caFact } from '../dtr/facts.ts'
import { askCluster, askPing, asDtrTopology, type DtrTopology } from '../dtr/questions.ts'
import { askServiceImages } from '../dtr/serviceImages.ts'
import { disableProduct } from '../idle.ts'
import { products } from '../index.ts'
import { askBalancer, askExternalMembers } from '../loadBalancer/facts.ts'
import type { Play, Product } from '../product.ts'
import { type ClientSearch, listClientQueries } from './clients.ts'
import {
  buildHandoverSteps,
  buildReturnSteps,
  checkNotes,
  type Handover,
  listHandoverQueries,
  switchesBalancer,
} from './handover.ts'
import { checkActiveBackend } from './led.ts'
import { createMigrationPlay, type Migration } from './plays.ts'
import { describeRegistryEndpoint } from './registries.ts'

/**
 * Returns the product definitions for a migration in which the open-source registry takes over behind DTR's load
 * balancer.
 */
export function productsForMigration(migration: Migration): readonly Product[] {
  const { way, young, spec } = migration
  // This kind of cutover writes no marker file, but must still respect the marker file of an earlier cutover.
  const asCopy = {
    way: 'copy',
    target: describeRegistryEndpoint(young, spec),
    selection: migration,
    quietSeconds: 0,
  } as const
  return activateDtrOnly({
    asks: wanted => [
      ...listDtrQueries(wanted),
      ...listHandoverQueries(wanted, asCopy),
      ...[wanted.topology, young].flatMap(playbook => balancerQueries(playbook)),
    ],
    play: createMigrationPlay(migration),
    findings: (wanted, facts) => [
      ...checkActiveBackend(way, wanted.topology, young, spec, facts),
      ...checkNotes(wanted, asCopy, facts),
    ],
  })
}

/** Returns the product definitions for a migration from DTR to a registry that is not behind DTR's balancer. */
export function productsForHandover(handover: Handover): readonly Product[] {
  const { way } = handover
  return activateDtrOnly({
    asks: wanted => [
      ...listDtrQueries(wanted),
      ...listHandoverQueries(wanted, handover),
      ...(way !== 'copy' && switchesBalancer(wanted.topology, handover)
        ? balancerQueries(wanted.topology)
        : []),
    ],
    play(context) {
      const wanted = asDtrTopology(context.topology)
      if (!wanted || way === 'copy') return []
      return (way === 'cutover' ? buildHandoverSteps : buildReturnSteps)(context, wanted, handover)
    },
    findings: (wanted, facts) => checkNotes(wanted, handover, facts),
  })
}

/** Returns product definitions that plan no steps and only query DTR. With `search`, they query DTR's clients instead. */
export function productsForReading(search?: ClientSearch): readonly Product[] {
  return activateDtrOnly({
    asks: wanted => (search ? listClientQueries(wanted, search) : listDtrQueries(wanted)),
  })
}

/** Disables all products except DTR, whose steps are replaced by the migration's steps. */
function activateDtrOnly(parts: {
  readonly asks: (wanted: DtrTopology) => readonly FactRef[]
  readonly play?: Play
  readonly findings?: (wanted: DtrTopology, facts: Facts) => readonly Finding[]
}): readonly Product[] {
  return products.map(product => {
    if (product.name !== 'dtr') return disableProduct(product)
    return {
      ...disableProduct(product),
      wanted: topology => topology.dtr !== undefined,
      asks(topology) {
        const wanted = asDtrTopology(topology)
        return wanted ? parts.asks(wanted) : []
      },
      plays: { converge: parts.play ?? (() => []) },
      findings(topology, facts) {
        const wanted = asDtrTopology(topology)
        return (wanted && parts.findings?.(wanted, facts)) ?? []
      },
    }
  })
}

function listDtrQueries(wanted: DtrTopology): readonly FactRef[] {
  return [
    ...wanted.dtr.replicas.flatMap(replica => [
      askPing(replica),
      askCluster(wanted, replica),
      factQuery(caFact, replica.host, { port: replica.httpsPort }),
    ]),
    askServiceImages(wanted),
  ]
}

function balancerQueries(topology: Topology): readonly FactRef[] {
  const { loadBalancer: spec } = topology
  if (!spec) return []
  if (spec.kind === 'external')
    return (['dtr', 'registry'] as const).flatMap(name =>
      spec[name] ? [askExternalMembers(spec, name)] : [],
    )
  const balancerProduct = products.find(({ name }) => name === 'loadBalancer')
  return [...spec.hosts.map(host => askBalancer(spec.kind, host)), ...(balancerProduct?.asks(topology) ?? [])]
}
