import { cachesMissingFiles } from '../plan/nfsCache.ts'
import type { StorageSpec } from './topology.ts'

/** Adds `lookupcache=positive` to the options of an NFS export, unless the playbook decides on that cache itself. */
export function withFreshLookups(storage: StorageSpec): StorageSpec {
  if (storage.kind !== 'nfs') return storage
  const { options } = storage
  if (!cachesMissingFiles(options) || options?.includes('lookupcache=')) return storage
  return { ...storage, options: `${options === undefined ? '' : `${options},`}lookupcache=positive` }
}
