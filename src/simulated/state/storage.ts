import { isObject } from '../../plan/check.ts'
import type { Simulation, MutableJson } from '../../simulator/simulation.ts'

/** A simulated NFS export, shared folder or S3 bucket. `down` makes it unreachable. `key` and `secret` are a bucket's required credentials. */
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
  /** True if the host's /etc/fstab has an entry for the shared image folder. */
  canMount?: boolean
  /**
   * True if the DTR replica started while the shared folder was not mounted. Its container then keeps using the local folder
   * under the mount point until the container is restarted.
   */
  isMemberOnOwnDisk?: boolean
  /** True if the registry's NFS mount has a stale file handle. Mounting the export again fixes that. */
  isStale?: boolean
}

export function getSimulatedStore(simulation: Simulation, name: string): SimulatedStore {
  const stores = asObject(simulation.shared.storage)
  const stored = asObject(stores[name])
  return { files: {}, ...(stored as unknown as Partial<SimulatedStore>) }
}

export function setSimulatedStore(simulation: Simulation, name: string, store: SimulatedStore): void {
  simulation.shared.storage = {
    ...asObject(simulation.shared.storage),
    [name]: store as unknown as MutableJson,
  }
}

export function setStoreFiles(simulation: Simulation, name: string, files: SimulatedStore['files']): void {
  setSimulatedStore(simulation, name, { ...getSimulatedStore(simulation, name), files })
}

export function getSimulatedHostStorage(simulation: Simulation, host: string): StorageHost {
  const stored = asObject(simulation.hosts[host]?.state.storage)
  const defaults = { nfs: false, curl: '7.88.1', cutOff: false, ownDisk: false }
  return { ...defaults, ...(stored as unknown as Partial<StorageHost>) }
}

export function updateStorageHost(simulation: Simulation, host: string, change: Partial<StorageHost>): void {
  const simulatedHost = simulation.hosts[host]
  if (simulatedHost) simulatedHost.state.storage = { ...asObject(simulatedHost.state.storage), ...change }
}

function asObject(value: MutableJson | undefined): { [key: string]: MutableJson } {
  return isObject(value) ? value : {}
}

/** Lists the users' images in a simulated store of the open registry. Each is a file named `REPOSITORY:TAG` with its digest. */
export function listSimulatedImages({ files }: SimulatedStore): readonly (readonly [string, string])[] {
  return Object.entries(files).filter(([, content]) => content.startsWith('sha256:'))
}
