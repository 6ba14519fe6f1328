// The plans that let new hosts read the restic repository. They change nothing else.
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

/** Keeps the playbook's steps that mount the repository's folder, each with the packages that are installed just before it. */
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
