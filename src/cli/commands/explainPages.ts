import { listPages } from '../../findings/registry.ts'
import type { Fact } from '../../plan/fact.ts'
import type { KindPage } from '../../plan/kind.ts'
import { products } from '../../procedures/catalog/products.ts'

export const codePages = listPages()

export const kindPages: readonly KindPage[] = products.flatMap(product => product.kinds)

export const factPages: readonly Fact[] = products
  .flatMap(product => product.facts)
  .sort((a, b) => (a.name < b.name ? -1 : 1))
