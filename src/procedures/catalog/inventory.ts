import { emptyProduct } from '../../compile/idle.ts'
import type { Product } from '../../compile/product.ts'
import { inventoryModel } from '../../models/inventory.ts'
import { inventoryFacts, listSampleQueries } from '../../products/inventory/facts.ts'
import { listLossNoteQueries, lossNoteFact } from '../../products/inventory/lossNote.ts'
import { buildSampleRows, checkSample } from '../../products/inventory/status.ts'
import { listImageHoldings } from '../status/registryOffer.ts'

/** The users' own images in DTR or the open registry, of which `status` pulls a few. */
export const inventory: Product = {
  ...emptyProduct,
  name: 'inventory',
  wanted: ({ dtr, registry }) => (dtr ?? registry) !== undefined,
  facts: [...inventoryFacts, lossNoteFact],
  listPlanningQueries: listLossNoteQueries,
  listStatusQueries: listSampleQueries,
  listExpectedStatusQueries: topology => listSampleQueries(topology, new Map()),
  holds: listImageHoldings,
  status: buildSampleRows,
  findings: checkSample,
  model: inventoryModel,
}
