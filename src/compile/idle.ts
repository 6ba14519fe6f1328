import type { Product } from './product.ts'

/** Defaults for a product that has no queries, steps or checks. */
export const emptyProduct: Omit<Product, 'name' | 'wanted'> = {
  facts: [],
  listPlanningQueries: () => [],
  planners: { converge: () => [] },
  quorums: () => [],
  healthy: () => [],
  rules: () => [],
  findings: () => [],
  kinds: [],
}

/** Returns a copy of a product plugin that plans no steps, but keeps its query definitions and help texts. */
export function disableProduct(product: Pick<Product, 'name' | 'facts' | 'kinds'>): Product {
  const { name, facts, kinds } = product
  return { ...emptyProduct, name, facts, kinds, wanted: () => false }
}
