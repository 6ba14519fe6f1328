import { emptyProduct } from '../idle.ts'
import type { Product } from '../product.ts'
import { inventoryFacts, listSampleQueries } from './facts.ts'
import { inventoryModel } from './model.ts'
import { inventoryPages } from './pages.ts'
import { buildSampleRows, checkSample } from './status.ts'

/** The users' own images in DTR or the open registry, of which `status` pulls a few. */
export const inventory: Product = {
  ...emptyProduct,
  name: 'inventory',
  wanted: ({ dtr, registry }) => (dtr ?? registry) !== undefined,
  facts: inventoryFacts,
  listStatusQueries: listSampleQueries,
  listExpectedStatusQueries: topology => listSampleQueries(topology, new Map()),
  status: buildSampleRows,
  findings: checkSample,
  pages: inventoryPages,
  model: inventoryModel,
}
