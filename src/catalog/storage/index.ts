import type { Product } from '../product.ts'
import { storageFacts, buildSharedStorageChecks, storageToolsQuery } from './facts.ts'
import { checkSharedStorage, storageFindingPages } from './findings.ts'
import { storageStepKinds } from './kinds.ts'
import { storageModel } from './model.ts'
import { convergeStorage } from './plays/converge.ts'
import { storageRulePages, listStorageRuleFindings } from './rules.ts'
import { storageStatus } from './status.ts'
import { toDirectlyAccessibleStorage, replicaHosts } from './target.ts'
import { emptyProduct } from '../idle.ts'

/** The plugin that checks the image storage which all registry hosts share. */
export const storage: Product = {
  ...emptyProduct,
  name: 'storage',
  wanted: topology => replicaHosts(topology).length > 0,
  facts: storageFacts,
  listPlanningQueries: topology =>
    ['s3', 'nfs'].includes(topology.storage.kind) ? replicaHosts(topology).map(storageToolsQuery) : [],
  plays: { converge: convergeStorage },
  healthy: topology => {
    const target = toDirectlyAccessibleStorage(topology.storage)
    // S3 storage gets no health check. The check needs a curl that can sign S3 requests, and the hosts' curl
    // version is unknown here.
    return target && target.kind !== 's3' ? buildSharedStorageChecks(topology, target) : []
  },
  status: storageStatus,
  rules: listStorageRuleFindings,
  findings: checkSharedStorage,
  pages: [...storageRulePages, ...storageFindingPages],
  kinds: storageStepKinds,
  model: storageModel,
}
