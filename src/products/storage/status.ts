import type { StatusRow } from '../../compile/product.ts'
import { checkHolds } from '../../plan/check.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { StorageSpec, Topology } from '../../playbook/topology.ts'
import { storageMarkersQuery, buildHostSeesMarkerFilesCheck } from './facts.ts'
import { toDirectlyAccessibleStorage, replicaHosts } from './target.ts'

export function describeStorage(storage: StorageSpec): string {
  if (storage.kind === 'nfs') return storage.url
  if (storage.kind === 'path') return storage.path
  return 'bucket' in storage ? storage.bucket : storage.kind
}

export function storageStatus(topology: Topology, facts: Facts): readonly StatusRow[] {
  const { storage } = topology
  if (storage.kind === 'local')
    return [{ item: 'storage', state: 'ok', detail: 'local: each replica uses its own disk' }]
  const target = toDirectlyAccessibleStorage(storage)
  const hosts = replicaHosts(topology)
  // Show no storage status if runbook cannot access the storage directly (as with Azure). The replicas' health
  // checks cover that case.
  if (!target) return []
  return hosts.map(host => {
    const listing = lookUpAnswer(storageMarkersQuery(topology, target, host), facts)
    const row = { item: 'storage', host }
    if (listing === undefined) return { ...row, state: 'unknown', detail: `${storage.kind}: could not tell` }
    const okDetail = `${storage.kind}: shared by all ${hosts.length} replica hosts`
    if (checkHolds(buildHostSeesMarkerFilesCheck(topology, target, host, hosts), facts))
      return { ...row, state: 'ok', detail: okDetail }
    if (listing?.unreadable !== undefined)
      return { ...row, state: 'degraded', detail: `${storage.kind}: ${listing.unreadable}` }
    return { ...row, state: 'absent', detail: `${storage.kind}: not yet verified to be shared` }
  })
}
