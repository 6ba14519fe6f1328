import { cachesMissingFiles } from '../plan/nfsCache.ts'
import type { StorageSpec } from './topology.ts'

/** Adds `lookupcache=positive` to the NFS mount options, unless the playbook sets `lookupcache` itself. */
export function withoutNfsNegativeCache(storage: StorageSpec): StorageSpec {
  if (storage.kind !== 'nfs') return storage
  const { options } = storage
  if (!cachesMissingFiles(options) || options?.includes('lookupcache=')) return storage
  return { ...storage, options: `${options === undefined ? '' : `${options},`}lookupcache=positive` }
}
