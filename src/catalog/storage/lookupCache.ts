import { cachesMissingFiles } from '../../plan/nfsCache.ts'
import type { Topology } from '../../playbook/topology.ts'
import { replicaHosts } from './target.ts'

/**
 * True if a member may miss a layer that another member has just stored, so that all requests of a client must reach one member.
 * A path counts, since runbook does not choose its mount options.
 */
export function needsStickyClients(topology: Topology): boolean {
  const { storage } = topology
  if (replicaHosts(topology).length < 2) return false
  return storage.kind === 'path' || (storage.kind === 'nfs' && cachesMissingFiles(storage.options))
}
