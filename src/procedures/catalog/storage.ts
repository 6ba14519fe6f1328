import { emptyProduct } from '../../compile/idle.ts'
import type { Product } from '../../compile/product.ts'
import { storageFacts, buildSharedStorageChecks, storageToolsQuery } from '../../products/storage/facts.ts'
import { storageStepKinds } from '../../products/storage/kinds.ts'
import { listStorageRuleFindings } from '../../products/storage/rules.ts'
import { toDirectlyAccessibleStorage, replicaHosts } from '../../products/storage/target.ts'
import { convergeStorage } from '../apply/storage/converge.ts'
import { checkSharedStorage } from '../apply/storage/findings.ts'
import { listShareQueries } from '../../diagnosis/lostShare.ts'
import { shareFact } from '../../products/storage/share.ts'

/** The plugin that checks the image storage which all registry hosts share. */
export const storage: Product = {
  ...emptyProduct,
  name: 'storage',
  wanted: topology => replicaHosts(topology).length > 0,
  facts: [...storageFacts, shareFact],
  listPlanningQueries: topology => [
    ...(['s3', 'nfs'].includes(topology.storage.kind) ? replicaHosts(topology).map(storageToolsQuery) : []),
    ...listShareQueries(topology),
  ],
  planners: { converge: convergeStorage },
  healthy: topology => {
    const target = toDirectlyAccessibleStorage(topology.storage)
    // S3 storage gets no health check. The check needs a curl that can sign S3 requests, and the hosts' curl
    // version is unknown here.
    return target && target.kind !== 's3' ? buildSharedStorageChecks(topology, target) : []
  },
  rules: listStorageRuleFindings,
  findings: checkSharedStorage,
  kinds: storageStepKinds,
}
