import type { Topology } from '../../playbook/topology.ts'
import { disableProduct } from '../idle.ts'
import { products } from '../index.ts'
import type { Play, Product } from '../product.ts'
import { removeMembers } from '../registry/plays/remove.ts'
import { getClusterSpec } from '../swarm/clusterSpec.ts'
import { checkReset, listResetQueries } from './findings.ts'
import { listAddressQueries, removeSharedAddress, removeDtr, dissolveSwarm, uninstallUcp } from './plays.ts'

/** Removal order. Registries go first, because DTR needs UCP. Load balancers lose only their shared IP address. */
const removalPlays: readonly (readonly [string, Play])[] = [
  ['registry', removeMembers],
  ['dtr', removeDtr],
  ['ucp', uninstallUcp],
  ['docker', dissolveSwarm],
  ['loadBalancer', removeSharedAddress],
]

/**
 * The product definitions for `runbook reset`.
 * They protect no quorums, and check only that no other cluster's resources are removed.
 */
export const resetProducts: readonly Product[] = [
  ...removalPlays.flatMap(([name, converge]) =>
    products.filter(product => product.name === name).map(product => adaptProductForReset(product, converge)),
  ),
  // The remaining products plan no steps and only provide their host queries.
  ...products.filter(product => !removalPlays.some(([name]) => name === product.name)).map(disableProduct),
]

function adaptProductForReset(product: Product, converge: Play): Product {
  const adapted = { ...disableProduct(product), wanted: canReset, plays: { converge } }
  if (product.name === 'docker') return { ...adapted, asks: listResetQueries, findings: checkReset }
  return product.name === 'loadBalancer' ? { ...adapted, asks: listAddressQueries } : adapted
}

export function canReset(topology: Topology): boolean {
  return topology.registry !== undefined || getClusterSpec(topology) !== undefined
}
