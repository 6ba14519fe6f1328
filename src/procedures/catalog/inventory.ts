import { emptyProduct } from '../../compile/idle.ts'
import type { Product } from '../../compile/product.ts'
import { checkFormerStorage, listFormerStorageQueries } from '../../diagnosis/formerStorage.ts'
import { inventoryFacts, listImageSampleQueries } from '../../products/inventory/facts.ts'
import { listLostImagesNoteQueries, lostImagesNoteFact } from '../../products/inventory/lossNote.ts'
import {
  buildImageSamplePullStatusRows,
  checkSampledImagesCanBePulled,
} from '../../products/inventory/status.ts'
import { listImageDataItems } from '../status/registryEndpoint.ts'

/** The users' own images in DTR or the open registry, of which `status` pulls a few. */
export const inventory: Product = {
  ...emptyProduct,
  name: 'inventory',
  wanted: ({ dtr, registry }) => (dtr ?? registry) !== undefined,
  facts: [...inventoryFacts, lostImagesNoteFact],
  listPlanningQueries: listLostImagesNoteQueries,
  listStatusQueries: (topology, facts) => [
    ...listImageSampleQueries(topology, facts),
    ...listFormerStorageQueries(topology, facts),
  ],
  listExpectedStatusQueries: topology => listImageSampleQueries(topology, new Map()),
  holds: listImageDataItems,
  status: buildImageSamplePullStatusRows,
  findings: (topology, facts) => [
    ...checkSampledImagesCanBePulled(topology, facts),
    ...checkFormerStorage(topology, facts),
  ],
}
