import type { Json } from '../../plan/step.ts'
import type { StorageSpec } from '../../playbook/topology.ts'

/** Returns the playbook's non-secret storage settings under the names that DTR's API uses. */
export function publicStorageSettings(storage: StorageSpec): { readonly [key: string]: Json } {
  switch (storage.kind) {
    case 'local':
      return { kind: 'local' }
    case 'path':
      return { kind: 'path', path: storage.path }
    case 'nfs':
      return { kind: 'nfs', url: storage.url }
    case 's3':
      return { kind: 's3', bucket: storage.bucket, region: storage.region }
    case 'azure':
      return { kind: 'azure', accountname: storage.accountName, container: storage.container }
    case 'gcs':
      return { kind: 'gcs', bucket: storage.bucket }
    case 'swift':
      return { kind: 'swift', authurl: storage.authUrl, container: storage.container }
  }
}

export function buildStorageLocationSettings(storage: StorageSpec): { readonly [key: string]: Json } {
  const root = 'rootDirectory' in storage ? storage.rootDirectory : ''
  const endpoint = storage.kind === 's3' ? (storage.endpoint ?? '') : ''
  return {
    ...publicStorageSettings(storage),
    ...(root === '' ? {} : { rootdirectory: root }),
    ...(endpoint === '' ? {} : { regionendpoint: endpoint }),
  }
}
