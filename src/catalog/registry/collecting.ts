import { disableProduct } from '../idle.ts'
import { products } from '../index.ts'
import type { Product } from '../product.ts'
import { listStorageMarkerFileQueries, reportHostsBlockingGarbageCollection } from './formerMembers.ts'
import { planGarbageCollection } from './plays/collect.ts'

/** The product plugins for garbage collection (`runbook collect`). The load balancer plugin is kept, to re-enable any drained hosts. */
export const collectProducts: readonly Product[] = products.map(product => {
  const withoutFindings = { ...product, findings: () => [] }
  if (product.name === 'registry')
    return {
      ...product,
      listPlanningQueries: topology => [
        ...product.listPlanningQueries(topology),
        ...listStorageMarkerFileQueries(topology),
      ],
      plays: { converge: planGarbageCollection },
      findings: reportHostsBlockingGarbageCollection,
    }
  return product.name === 'loadBalancer' ? withoutFindings : disableProduct(product)
})
