import type { Product } from './product.ts'

/** Defaults for a product that has no queries, steps, checks or help pages. */
export const emptyProduct: Omit<Product, 'name' | 'wanted'> = {
  facts: [],
  asks: () => [],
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

/** Returns a copy of the product that keeps its fact definitions, help pages and simulation but plans no steps. */
export function disableProduct(
  product: Pick<Product, 'name' | 'facts' | 'pages' | 'kinds' | 'model'>,
): Product {
  const { name, facts, pages, kinds, model } = product
  return { ...emptyProduct, name, facts, pages, kinds, model, wanted: () => false }
}
