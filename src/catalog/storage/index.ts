import type { Product } from '../product.ts'
import { storageFacts, buildSharedStorageChecks, askStorageTools } from './facts.ts'
import { checkSharedStorage, storageFindingPages } from './findings.ts'
import { storageStepKinds } from './kinds.ts'
import { storageModel } from './model.ts'
import { convergeStorage, canTestStorage } from './plays/converge.ts'
import { storageRulePages, listStorageRuleFindings } from './rules.ts'
import { storageStatus } from './status.ts'
import { findDirectStorage, replicaHosts } from './target.ts'

/** The storage that all replicas of the registry share. */
export const storage: Product = {
  name: 'storage',
  wanted: topology => replicaHosts(topology).length > 0,
  facts: storageFacts,
  asks: topology =>
    ['s3', 'nfs'].includes(topology.storage.kind) ? replicaHosts(topology).map(askStorageTools) : [],
  plays: { converge: convergeStorage },
  quorums: () => [],
  healthy: topology => {
    const target = findDirectStorage(topology.storage)
    // Skip S3, because it is not known offline whether a host's curl can sign requests.
    // The plan's steps test S3 where possible.
    return target && target.kind !== 's3' && canTestStorage({ topology, facts: new Map() }, target)
      ? buildSharedStorageChecks(topology, target)
      : []
  },
  status: storageStatus,
  rules: listStorageRuleFindings,
  findings: checkSharedStorage,
  pages: [...storageRulePages, ...storageFindingPages],
  kinds: storageStepKinds,
  model: storageModel,
}
