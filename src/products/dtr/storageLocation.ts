import type { Json } from '../../plan/step.ts'
import type { StorageSpec } from '../../playbook/topology.ts'
import { formatJsonValue } from '../../os/text.ts'
import { matchesSubset } from '../../plan/check.ts'
import { mapValues } from '../../plan/collections.ts'
import type { StorageSettings } from './settings.ts'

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

export function isSameStorageLocation(target: StorageSpec, current: StorageSettings): boolean {
  return matchesSubset(normalizeStorage(buildStorageLocationSettings(target)), normalizeStorage(current))
}

/** Normalizes storage settings for comparison: removes outer slashes, URL schemes and default ports. */
function normalizeStorage(storage: { readonly [name: string]: Json }): { readonly [name: string]: Json } {
  const trimSlashes = (value: Json): string => formatJsonValue(value).replace(/^\/+|\/+$/g, '')
  const normalizers: { readonly [name: string]: (value: Json) => string } = {
    rootdirectory: trimSlashes,
    path: trimSlashes,
    // In an NFS URL the server name is case-insensitive, but the path is not.
    url: value =>
      trimSlashes(value).replace(/^nfs:\/\/[^/]+/i, server => server.toLowerCase().replace(/[[\]]/g, '')),
    regionendpoint: value => {
      const endpoint = formatJsonValue(value).toLowerCase()
      const port = endpoint.startsWith('http:') ? /:80$/ : /:443$/
      const server = trimSlashes(endpoint.replace(/^https?:\/\//, '')).replace(port, '')
      return AWS_ENDPOINT.test(server) ? '' : server
    },
  }
  return {
    ...(storage['kind'] === 's3' && { regionendpoint: '' }),
    ...('bucket' in storage && { rootdirectory: '' }),
    ...mapValues(storage, (value, name) => normalizers[name]?.(value) ?? value),
  }
}

/** Matches Amazon's own S3 endpoints. Naming one of them is the same as setting no endpoint. */
const AWS_ENDPOINT = /(^|\.)amazonaws\.com(\.cn)?$/

export function describeStorage({ kind, ...settings }: { readonly [name: string]: Json }): string {
  const details = Object.values(settings).filter(value => typeof value === 'string' && value !== '')
  if (details.length === 0) return formatJsonValue(kind)
  return `${formatJsonValue(kind)} (${details.map(formatJsonValue).join(', ')})`
}
