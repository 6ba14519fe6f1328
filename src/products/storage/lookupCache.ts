import { cachesMissingFiles } from '../../plan/nfsCache.ts'
import type { Topology } from '../../playbook/topology.ts'
import { replicaHosts } from './target.ts'

/**
 * True if the load balancer must keep each client on one registry host.
 * That is needed if NFS caches lookups: one host may then not see an image layer that another host has just stored.
 * Storage given as a plain path could be such an NFS mount, so it is treated the same.
 */
export function storageNeedsStickySessions(topology: Topology): boolean {
  const { storage } = topology
  if (replicaHosts(topology).length < 2) return false
  return storage.kind === 'path' || (storage.kind === 'nfs' && cachesMissingFiles(storage.options))
}
