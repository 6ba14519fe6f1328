import type { Topology } from '../../playbook/topology.ts'
import { idle } from '../idle.ts'
import { products } from '../index.ts'
import type { Play, Product } from '../product.ts'
import { removeMembers } from '../registry/plays/remove.ts'
import { swarmIn } from '../swarm/swarmIn.ts'
import { findings, questions } from './findings.ts'
import { addressQuestions, takeAddressAway, takeRegistryAway, takeSwarmAway, takeUcpAway } from './plays.ts'

/** Removal order. Registries go first, because DTR needs UCP. Load balancers lose only their shared IP address. */
const ways: readonly (readonly [string, Play])[] = [
  ['registry', removeMembers],
  ['dtr', takeRegistryAway],
  ['ucp', takeUcpAway],
  ['docker', takeSwarmAway],
  ['loadBalancer', takeAddressAway],
]

/** The products for `reset`. They have no quorums, and their only checks protect resources of other clusters. */
export const resetProducts: readonly Product[] = [
  ...ways.flatMap(([name, converge]) =>
    products.filter(product => product.name === name).map(product => leaving(product, converge)),
  ),
  // The remaining products only provide fact definitions.
  ...products.filter(product => !ways.some(([name]) => name === product.name)).map(idle),
]

function leaving(product: Product, converge: Play): Product {
  const isSwarm = product.name === 'docker'
  const isBalancer = product.name === 'loadBalancer'
  return {
    ...idle(product),
    wanted: mayReset,
    asks: isSwarm ? questions : isBalancer ? addressQuestions : () => [],
    plays: { converge },
    findings: isSwarm ? findings : () => [],
  }
}

export function mayReset(topology: Topology): boolean {
  return topology.registry !== undefined || swarmIn(topology) !== undefined
}
