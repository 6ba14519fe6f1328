import type { Estate, MutableJson } from '../../twin/estate.ts'

/**
 * A simulated store, kept in `estate.shared.storage` under `nfs://server/export`, `path:/dir` or an S3 URL. `down` refuses all access, and S3
 * stores may require `key` and `secret`.
 */
export interface SimulatedStore {
  files: { [name: string]: string }
  down?: boolean
  key?: string
  secret?: string
}

export interface StorageHost {
  nfs: boolean
  curl: string
  cutOff: boolean
  ownDisk: boolean
}

/** Returns a simulated store, or an empty one if it has never been written. */
export function getStore(estate: Estate, name: string): SimulatedStore {
  const stores = asObject(estate.shared.storage)
  const stored = asObject(stores[name])
  return { files: {}, ...(stored as unknown as Partial<SimulatedStore>) }
}

export function setStore(estate: Estate, name: string, store: SimulatedStore): void {
  estate.shared.storage = { ...asObject(estate.shared.storage), [name]: store as unknown as MutableJson }
}

export function getStorageHost(estate: Estate, host: string): StorageHost {
  const stored = asObject(estate.hosts[host]?.state.storage)
  return {
    nfs: false,
    curl: '7.88.1',
    cutOff: false,
    ownDisk: false,
    ...(stored as unknown as Partial<StorageHost>),
  }
}

export function updateStorageHost(estate: Estate, host: string, change: Partial<StorageHost>): void {
  const simulatedHost = estate.hosts[host]
  if (simulatedHost)
    simulatedHost.state.storage = {
      ...asObject(simulatedHost.state.storage),
      ...(change as { [key: string]: MutableJson }),
    }
}

function asObject(value: MutableJson | undefined): { [key: string]: MutableJson } {
  return typeof value === 'object' && value !== null && !Array.isArray(value) ? value : {}
}
