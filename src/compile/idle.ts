import type { Product } from './product.ts'

/** Defaults for a product that has no queries, steps or checks. */
export const emptyProduct: Omit<Product, 'name' | 'wanted'> = {
  facts: [],
  listPlanningQueries: () => [],
  planners: { converge: () => [] },
  quorums: () => [],
  healthy: () => [],
  status: () => [],
  rules: () => [],
  findings: () => [],
  kinds: [],
  simulator: () => undefined,
}

/** Returns a copy of a product plugin that plans no steps, but keeps its query definitions, help texts and simulator. */
export function disableProduct(product: Pick<Product, 'name' | 'facts' | 'kinds' | 'simulator'>): Product {
  const { name, facts, kinds, simulator } = product
  return { ...emptyProduct, name, facts, kinds, simulator, wanted: () => false }
}
