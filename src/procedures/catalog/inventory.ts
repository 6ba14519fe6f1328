import { emptyProduct } from '../../compile/idle.ts'
import type { Product } from '../../compile/product.ts'
import { checkFormerStorage, listFormerStorageQueries } from '../../diagnosis/formerStorage.ts'
import { inventoryFacts, listImageSampleQueries } from '../../products/inventory/facts.ts'
import { listLostImagesNoteQueries, lostImagesNoteFact } from '../../products/inventory/lossNote.ts'
import { checkSampledImagesCanBePulled } from '../../products/inventory/status.ts'
import { listImageDataItems } from '../status/registryEndpoint.ts'
import { isImageSampleMisleading, listQueriesToTestMembers } from '../../diagnosis/failingMembers.ts'

/**
 * The plugin that lets `runbook status` test DTR or the open-source registry, by pulling a sample of the users' own images and by
 * testing each registry host.
 */
export const inventory: Product = {
  ...emptyProduct,
  name: 'inventory',
  wanted: ({ dtr, registry }) => (dtr ?? registry) !== undefined,
  facts: [...inventoryFacts, lostImagesNoteFact],
  listPlanningQueries: listLostImagesNoteQueries,
  listStatusQueries: (topology, facts) => [
    ...listImageSampleQueries(topology, facts),
    ...listFormerStorageQueries(topology, facts),
    ...listQueriesToTestMembers(topology, facts),
  ],
  listExpectedStatusQueries: topology => [
    ...listImageSampleQueries(topology, new Map()),
    ...listQueriesToTestMembers(topology, new Map()),
  ],
  holds: listImageDataItems,
  findings: (topology, facts) => [
    ...(isImageSampleMisleading(topology, facts) ? [] : checkSampledImagesCanBePulled(topology, facts)),
    ...checkFormerStorage(topology, facts),
  ],
}
