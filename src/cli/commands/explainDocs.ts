import { listFindingDocs } from '../../findings/registry.ts'
import type { Fact } from '../../plan/fact.ts'
import type { KindDoc } from '../../plan/kind.ts'
import { products } from '../../procedures/catalog/products.ts'

export const codeDocs = listFindingDocs()

export const kindDocs: readonly KindDoc[] = products.flatMap(product => product.kinds)

export const factDocs: readonly Fact[] = products
  .flatMap(product => product.facts)
  .sort((a, b) => (a.name < b.name ? -1 : 1))
