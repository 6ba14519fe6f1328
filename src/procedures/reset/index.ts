import { getClusterSpec } from '../../compile/clusterSpec.ts'
import { disableProduct } from '../../compile/idle.ts'
import type { StepPlanner, Product } from '../../compile/product.ts'
import type { Topology } from '../../playbook/topology.ts'
import { removeMembers } from '../apply/registry/remove.ts'
import { removeShareGuard } from '../apply/storage/guard.ts'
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

type Removal = readonly [product: string, planRemoval: StepPlanner, queriesAndGuards?: Partial<Product>]

/** The order in which a reset removes the software. Registries go first, because DTR needs UCP. */
const removals: readonly Removal[] = [
  ['registry', removeMembers],
  ['dtr', removeDtr],
  ['storage', removeShareGuard],
  ['ucp', uninstallUcp],
  ['docker', dissolveSwarm, { listPlanningQueries: listResetQueries, findings: checkReset }],
  ['loadBalancer', removeSharedAddress, { listPlanningQueries: listAddressQueries }],
  ['backup', noteResetInBackupRecords],
]

/** The modules that plan `runbook reset`. They skip the usual quorum checks, because the whole cluster is being removed. */
export const resetProducts: readonly Product[] = [
  ...removals.flatMap(toUninstaller),
  // The other modules add no steps to a reset. They are still included, because the reset needs the facts that they gather.
  ...products.filter(product => !removals.some(([name]) => name === product.name)).map(disableProduct),
]

function toUninstaller([name, planRemoval, queriesAndGuards]: Removal): readonly Product[] {
  const removalOnly = { wanted: canReset, planners: { converge: planRemoval }, ...queriesAndGuards }
  const withoutInstallSteps = products.filter(product => product.name === name).map(disableProduct)
  return withoutInstallSteps.map(product => ({ ...product, ...removalOnly }))
}

export function canReset(topology: Topology): boolean {
  return topology.registry !== undefined || getClusterSpec(topology) !== undefined
}
