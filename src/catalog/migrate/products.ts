import { ask } from '../../plan/fact.ts'
import type { FactRef } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { ca } from '../dtr/facts.ts'
import { askCluster, askPing, wantedOf } from '../dtr/questions.ts'
import { askUsed } from '../dtr/used.ts'
import { idle } from '../idle.ts'
import { products } from '../index.ts'
import { askBalancer, askMembers } from '../loadBalancer/facts.ts'
import type { Product } from '../product.ts'
import { notThere } from './led.ts'
import { migrate, type Migration } from './plays.ts'

/** Returns the products for `migrate`. Only DTR is active, and its play is the whole migration. */
export function migrating(migration: Migration): readonly Product[] {
  const play = migrate(migration)
  return products.map(product => {
    if (product.name !== 'dtr') return idle(product)
    return {
      ...idle(product),
      wanted: topology => topology.dtr !== undefined,
      asks: topology => [
        ...replicas(topology),
        ...usedImages(topology),
        ...[topology, migration.young].flatMap(playbook => balancers(playbook)),
      ],
      plays: { converge: play },
      findings: (topology, facts) =>
        notThere(migration.way, topology, migration.young, migration.spec, facts),
    }
  })
}

function replicas(topology: Topology): readonly FactRef[] {
  const wanted = wantedOf(topology)
  return (wanted?.dtr.replicas ?? []).flatMap(replica =>
    wanted
      ? [askPing(replica), askCluster(wanted, replica), ask(ca, replica.host, { port: replica.httpsPort })]
      : [],
  )
}

function usedImages(topology: Topology): readonly FactRef[] {
  const wanted = wantedOf(topology)
  return wanted ? [askUsed(wanted)] : []
}

function balancers(topology: Topology): readonly FactRef[] {
  const { loadBalancer: spec } = topology
  if (!spec) return []
  if (spec.kind === 'external')
    return (['dtr', 'registry'] as const).flatMap(name => (spec[name] ? [askMembers(spec, name)] : []))
  const balancerProduct = products.find(({ name }) => name === 'loadBalancer')
  return [...spec.hosts.map(host => askBalancer(spec.kind, host)), ...(balancerProduct?.asks(topology) ?? [])]
}
