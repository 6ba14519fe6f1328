// Plugins that prepare new hosts to read the restic backup repository, by installing restic and mounting the repository.
import { disableProduct } from '../../compile/idle.ts'
import type { Product } from '../../compile/product.ts'
import { filterStepsKeepingDependencies } from '../../plan/dependencies.ts'
import { sortByDependencies } from '../../plan/order.ts'
import type { HostName } from '../../plan/step.ts'
import { buildInstallResticStep, checkResticCanRun, listRepositoryMounts } from '../backup/restic.ts'
import { products } from './products.ts'

export function productsToInstallRestic(host: HostName): readonly Product[] {
  return products.map(disableProduct).map((product): Product => {
    if (product.name !== 'backup') return product
    return {
      ...product,
      wanted: () => true,
      findings: (topology, facts) => checkResticCanRun(topology, facts, [{ host }]),
      planners: { converge: context => [buildInstallResticStep(context, host, 'fetch')] },
    }
  })
}

/**
 * Plugins that only mount the restic repository. They plan the playbook's `mount` steps for that folder.
 * A `package` step directly before such a step is planned too.
 */
export const productsToMountRepository: readonly Product[] = products.map((product): Product => {
  const { place } = product
  const idle: Product = { ...disableProduct(product), wanted: topology => product.wanted(topology) }
  if (!place) return idle
  return {
    ...idle,
    listPlanningQueries: topology => product.listPlanningQueries(topology),
    place(context, stepsByProduct) {
      const steps = sortByDependencies(place(context, stepsByProduct))
      const mounts = listRepositoryMounts(context.topology, steps)
      const justBefore = mounts.flatMap(({ needs }) => needs)
      return filterStepsKeepingDependencies(steps, step =>
        step.kind === 'step.package' ? justBefore.includes(step.id) : mounts.some(({ id }) => id === step.id),
      )
    },
  }
})
