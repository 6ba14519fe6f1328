import { lockableHosts } from '../../compile/usedHosts.ts'
import { normalizeIp } from '../../plan/ip.ts'
import type { StorageSpec, Topology } from '../../playbook/topology.ts'
import { s3EndpointUrl } from '../storage/target.ts'
import type { ClusterAddress } from '../../playbook/copy.ts'

/** Extracts the host name or IP address from a URL or from `HOST:PORT`, and normalizes it for comparison. */
export function toBareAddress(text: string): string {
  const authority = /^\w+:\/\/([^/]*)/.exec(text)?.[1] ?? text
  const [, bracketed, withPort] = /^\[(.*)\]|^([^:]*):\d+$/.exec(authority) ?? []
  return normalizeIp(bracketed ?? withPort ?? authority)
    .toLowerCase()
    .replace(/\.$/, '')
}

export const isObjectStore = ({ kind }: StorageSpec): boolean => !['local', 'path', 'nfs'].includes(kind)

export function findStorageServer(storage: StorageSpec): string | undefined {
  if (storage.kind === 'nfs') return storage.url
  if (storage.kind === 's3') return s3EndpointUrl(storage)
  if (storage.kind === 'azure') return `${storage.accountName}.blob.${storage.realm}`
  if (storage.kind === 'swift') return storage.authUrl
  return storage.kind === 'gcs' ? 'storage.googleapis.com' : undefined
}

/**
 * Lists the addresses that belong to a cluster: its hosts, its image storage and its public names.
 * SSH jump hosts do not count as part of the cluster.
 */
export function listClusterAddresses(topology: Topology): readonly ClusterAddress[] {
  const { hosts, storage, dtr, registry, loadBalancer: balancer } = topology
  const addresses: ClusterAddress[] = []
  const add = (text: string | undefined, ...path: string[]): void => {
    const isShared = path[0] === 'storage' && isObjectStore(storage)
    if (text !== undefined)
      addresses.push({ address: toBareAddress(text), path, ...(isShared && { isObjectStore: true }) })
  }
  for (const host of lockableHosts(topology)) add(hosts[host]?.address, 'hosts', host)
  add(findStorageServer(storage), 'storage')
  add(dtr?.externalUrl, 'dtr', 'externalUrl')
  add(registry?.externalUrl, 'registry', 'externalUrl')
  if (balancer?.kind !== 'external') add(balancer?.address?.ip, 'loadBalancer', 'address')
  for (const pool of ['ucp', 'dtr', 'registry'] as const) {
    const { name, servedBy = {} } = balancer?.[pool] ?? {}
    for (const text of [name, ...Object.values(servedBy)]) add(text, 'loadBalancer', pool)
  }
  return addresses.filter((one, i) => i === addresses.findIndex(({ address }) => address === one.address))
}

/**
 * Lists the addresses that containers may still connect to in a test copy of a cluster, which firewall rules otherwise isolate.
 */
export function listAllowedAddresses(topology: Topology): readonly ClusterAddress[] {
  const exceptions = (topology.copy?.mayReach ?? []).map(toBareAddress)
  return [
    ...listClusterAddresses(topology),
    ...exceptions.map(address => ({ address, path: ['copy', 'mayReach'] })),
  ]
}

/**
 * Lists the addresses that the hosts of a test copy must not reach.
 * These are the original cluster's addresses, except for object stores and the addresses in `copy.downloadsFrom`.
 */
export function listBarredAddresses({ copy, original }: Topology): readonly string[] {
  const downloads = (copy?.downloadsFrom ?? []).map(toBareAddress)
  const dedicated = original?.addresses.filter(one => !one.isObjectStore) ?? []
  return dedicated.map(({ address }) => address).filter(address => !downloads.includes(address))
}
