import { cachesMissingFiles } from '../../plan/nfsCache.ts'
import type { Topology } from '../../playbook/topology.ts'
import { replicaHosts } from './target.ts'

/**
 * True if all requests of a client must reach the same member, because NFS caching can hide a layer that another member has just stored. Also
 * true for a plain path, whose mount options are unknown.
 */
export function needsStickyClients(topology: Topology): boolean {
  const { storage } = topology
  if (replicaHosts(topology).length < 2) return false
  return storage.kind === 'path' || (storage.kind === 'nfs' && cachesMissingFiles(storage.options))
}
