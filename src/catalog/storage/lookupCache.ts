import { cachesMissingFiles } from '../../plan/nfsCache.ts'
import type { Topology } from '../../playbook/topology.ts'
import { replicaHosts } from './target.ts'

/**
 * True if the load balancer must keep each client on one registry host, because NFS caching can hide a layer just stored by another.
 * Storage at a plain path is treated like such an NFS mount, since its mount options are unknown.
 */
export function storageNeedsStickySessions(topology: Topology): boolean {
  const { storage } = topology
  if (replicaHosts(topology).length < 2) return false
  return storage.kind === 'path' || (storage.kind === 'nfs' && cachesMissingFiles(storage.options))
}
