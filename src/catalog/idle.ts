import type { Product } from './product.ts'

/** Returns a copy of the product that keeps its fact definitions, help pages and simulation but plans no steps. */
export function disableProduct(
  product: Pick<Product, 'name' | 'facts' | 'pages' | 'kinds' | 'model'>,
): Product {
  const { name, facts, pages, kinds, model } = product
  return {
    name,
    facts,
    pages,
    kinds,
    model,
    wanted: () => false,
    asks: () => [],
    plays: { converge: () => [] },
    quorums: () => [],
    healthy: () => [],
    status: () => [],
    rules: () => [],
    findings: () => [],
  }
}
