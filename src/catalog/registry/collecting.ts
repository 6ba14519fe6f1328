import { idle } from '../idle.ts'
import { products } from '../index.ts'
import type { Product } from '../product.ts'
import { asksFormer, formerMembers } from './former.ts'
import { collect } from './plays/collect.ts'

/** The products as the `collect` command plans them. The balancer stays active, so that members drained by an interrupted run are re-enabled. */
export const collectProducts: readonly Product[] = products.map(product => {
  const withoutFindings = { ...product, findings: () => [] }
  if (product.name === 'registry')
    return {
      ...product,
      asks: topology => [...product.asks(topology), ...asksFormer(topology)],
      plays: { converge: collect },
      findings: formerMembers,
    }
  return product.name === 'loadBalancer' ? withoutFindings : idle(product)
})
