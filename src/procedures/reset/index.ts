import { getClusterSpec } from '../../compile/clusterSpec.ts'
import { disableProduct } from '../../compile/idle.ts'
import type { StepPlanner, Product } from '../../compile/product.ts'
import type { Topology } from '../../playbook/topology.ts'
import { removeMembers } from '../apply/registry/remove.ts'
import { noteResetInBackupRecords } from '../backup/resetNote.ts'
import { products } from '../catalog/products.ts'
import { checkReset, listResetQueries } from './findings.ts'
import {
  listAddressQueries,
  removeSharedAddress,
  removeDtr,
  dissolveSwarm,
  uninstallUcp,
} from './planners.ts'

/** The order in which a reset removes the software. Registries go first, because DTR needs UCP. */
const removalPlanners: readonly (readonly [string, StepPlanner])[] = [
  ['registry', removeMembers],
  ['dtr', removeDtr],
  ['ucp', uninstallUcp],
  ['docker', dissolveSwarm],
  ['loadBalancer', removeSharedAddress],
  ['backup', noteResetInBackupRecords],
]

/** The modules that plan `runbook reset`. They skip the usual quorum checks, because the whole cluster is being removed. */
export const resetProducts: readonly Product[] = [
  ...removalPlanners.flatMap(([name, converge]) =>
    products.filter(product => product.name === name).map(product => adaptProductForReset(product, converge)),
  ),
  // The other modules add no steps to a reset. They are still included, because the reset needs the facts that they gather.
  ...products.filter(product => !removalPlanners.some(([name]) => name === product.name)).map(disableProduct),
]

function adaptProductForReset(product: Product, planRemoval: StepPlanner): Product {
  const adapted = { ...disableProduct(product), wanted: canReset, planners: { converge: planRemoval } }
  if (product.name === 'docker')
    return { ...adapted, listPlanningQueries: listResetQueries, findings: checkReset }
  return product.name === 'loadBalancer' ? { ...adapted, listPlanningQueries: listAddressQueries } : adapted
}

export function canReset(topology: Topology): boolean {
  return topology.registry !== undefined || getClusterSpec(topology) !== undefined
}
