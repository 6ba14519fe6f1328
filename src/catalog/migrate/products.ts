import { factQuery } from '../../plan/fact.ts'
import type { FactRef } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { caFact } from '../dtr/facts.ts'
import { askCluster, askPing, asDtrTopology } from '../dtr/questions.ts'
import { askServiceImages } from '../dtr/serviceImages.ts'
import { disableProduct } from '../idle.ts'
import { products } from '../index.ts'
import { askBalancer, askExternalMembers } from '../loadBalancer/facts.ts'
import type { Product } from '../product.ts'
import { checkActiveBackend } from './led.ts'
import { createMigrationPlay, type Migration } from './plays.ts'

/** Returns the products for `migrate`. Only DTR is active, and its play is the whole migration. */
export function productsForMigration(migration: Migration): readonly Product[] {
  const play = createMigrationPlay(migration)
  return products.map(product => {
    if (product.name !== 'dtr') return disableProduct(product)
    return {
      ...disableProduct(product),
      wanted: topology => topology.dtr !== undefined,
      asks: topology => [
        ...replicaQueries(topology),
        ...usedImageQueries(topology),
        ...[topology, migration.young].flatMap(playbook => balancerQueries(playbook)),
      ],
      plays: { converge: play },
      findings: (topology, facts) =>
        checkActiveBackend(migration.way, topology, migration.young, migration.spec, facts),
    }
  })
}

function replicaQueries(topology: Topology): readonly FactRef[] {
  const wanted = asDtrTopology(topology)
  return (wanted?.dtr.replicas ?? []).flatMap(replica =>
    wanted
      ? [
          askPing(replica),
          askCluster(wanted, replica),
          factQuery(caFact, replica.host, { port: replica.httpsPort }),
        ]
      : [],
  )
}

function usedImageQueries(topology: Topology): readonly FactRef[] {
  const wanted = asDtrTopology(topology)
  return wanted ? [askServiceImages(wanted)] : []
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
