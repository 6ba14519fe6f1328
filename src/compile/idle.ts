import type { Product } from './product.ts'

/** Defaults for a product that has no queries, steps, checks or help pages. */
export const emptyProduct: Omit<Product, 'name' | 'wanted'> = {
  facts: [],
  listPlanningQueries: () => [],
  plays: { converge: () => [] },
  quorums: () => [],
  healthy: () => [],
  status: () => [],
  rules: () => [],
  findings: () => [],
  pages: [],
  kinds: [],
  model: () => undefined,
}

/** Returns a copy of a product plugin that plans no steps, but keeps its query definitions, help pages and simulator. */
export function disableProduct(
  product: Pick<Product, 'name' | 'facts' | 'pages' | 'kinds' | 'model'>,
): Product {
  const { name, facts, pages, kinds, model } = product
  return { ...emptyProduct, name, facts, pages, kinds, model, wanted: () => false }
}
