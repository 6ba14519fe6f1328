// Simulates failures that no runbook command causes, such as a power loss or a lost disk.
import { createBareHost, getOsState, type OsState } from '../../os/bareHost.ts'
import { isIpAddress } from '../../plan/ip.ts'
import type { Simulation } from '../../simulator/simulation.ts'
import { getIpAddress } from '../state/addresses.ts'
import { findNodeOfHost, isEngineUp, simulateEngineStop, readEngineState } from '../state/docker.ts'
import { getSimulatedDtr, releaseLocalFolder, stopServingContainers } from '../state/dtr.ts'
import { getLoadedRegistryConfig, resolveStorageName, simulateRegistryBoot } from '../state/registry.ts'
import { updateSharedIpHeldSinceTimes } from '../state/sharedAddress.ts'
import {
  getSimulatedHostStorage,
  getSimulatedStore,
  setSimulatedStore,
  type SimulatedStore,
  updateStorageHost,
} from '../state/storage.ts'
import { recordWhenHostStoppedResponding, simulateContainerRestart } from './simulator.ts'
import { registryPaths } from '../../products/registry/paths.ts'
import { guardPaths } from '../../products/storage/share.ts'
import { getMutableSimulatedHostState } from '../../steps/kinds/simulatedState.ts'

export function powerOff(simulation: Simulation, name: string): void {
  const host = simulation.hosts[name]
  if (!host?.up) return
  if (isEngineUp(simulation, name)) simulateEngineStop(simulation, name)
  // UCP's installer container runs with `--rm`, so Docker would delete the container after the reboot. We delete it right away.
  Reflect.deleteProperty(readEngineState(simulation, name).containers, 'ucp')
  host.up = false
  recordWhenHostStoppedResponding(simulation, name)
  updateSharedIpHeldSinceTimes(simulation)
}

export function powerOn(simulation: Simulation, name: string): void {
  const host = simulation.hosts[name]
  if (host?.up !== false) return
  host.up = true
  const { services } = getOsState(simulation, name)
  for (const service of Object.values(services)) service.active = service.enabled
  if (isEngineUp(simulation, name)) simulateContainerRestart(simulation, name)
  if (getSimulatedHostStorage(simulation, name).canMount)
    updateStorageHost(simulation, name, { ownDisk: false })
  releaseLocalFolder(simulation, name)
  const isStoppedByGuard =
    getSimulatedHostStorage(simulation, name).ownDisk && guardPaths.settings in host.files
  if (isStoppedByGuard) stopServingContainers(simulation, name)
  if (services['docker-registry']?.active) simulateRegistryBoot(simulation, name)
  updateSharedIpHeldSinceTimes(simulation)
}

export function stopService(simulation: Simulation, host: string, unit: string): void {
  const service = getOsState(simulation, host).services[unit]
  if (!service?.active) return
  if (unit === 'docker') simulateEngineStop(simulation, host)
  service.active = false
  if (unit === 'docker') recordWhenHostStoppedResponding(simulation, host)
  updateSharedIpHeldSinceTimes(simulation)
}

/**
 * Unmounts the shared image folder on a host. The host's DTR replica or registry keeps running, and now uses the local folder
 * under the mount point. Returns false if the host runs no replica or registry that uses such a mount.
 */
export function unmountShare(simulation: Simulation, host: string): boolean {
  const dtr = getSimulatedDtr(simulation)
  const hasReplica = Object.values(dtr?.members ?? {}).some(member => member.host === host)
  if (hasReplica && dtr?.storage.kind === 'path') {
    updateStorageHost(simulation, host, { ownDisk: true, canMount: true, isMemberOnOwnDisk: true })
    return true
  }
  const store = resolveStorageName(simulation, host, getLoadedRegistryConfig(simulation, host) ?? '')
  if (store.startsWith('nfs://'))
    return Reflect.deleteProperty(getMutableSimulatedHostState(simulation, host).mounts, registryPaths.shared)
  const isSharedFolder = store.startsWith('path:') && !store.endsWith(`@${host}`)
  if (isSharedFolder) updateStorageHost(simulation, host, { ownDisk: true, canMount: true })
  return isSharedFolder
}

function createBareHostLike(name: string, { address, ip, privateIp, aliases }: OsState) {
  return createBareHost(name, address, {
    ...(ip && { ip }),
    ...(privateIp && { privateIp }),
    ...(aliases && { aliases }),
  })
}

/** Puts a freshly installed machine in the place of a host, with the same name and addresses. */
export function replaceDisk(
  simulation: Simulation,
  name: string,
  fresh = createBareHostLike(name, getOsState(simulation, name)),
): void {
  powerOff(simulation, name)
  simulation.hosts[name] = fresh
  // Real UCP keeps its data on the managers, but the simulation stores that data globally. So delete it when
  // the last manager is gone.
  if (!Object.keys(simulation.hosts).some(host => findNodeOfHost(simulation, host)?.node.role === 'manager'))
    Reflect.deleteProperty(simulation.shared, 'ucp')
}

/** Moves a machine's IP address or DNS name to another machine. The old machine gets an unused DNS name. */
export function moveAddress(simulation: Simulation, from: string, to: string): void {
  const [former, present] = [getOsState(simulation, from), getOsState(simulation, to)]
  if (isIpAddress(former.address)) former.privateIp = getIpAddress(simulation, from, 'eth1')
  else former.ip = getIpAddress(simulation, from)
  present.aliases = [...(present.aliases ?? []), former.address]
  former.address = `former-${from}.example.com`
}

export function listStores(simulation: Simulation): readonly string[] {
  return Object.keys(simulation.shared['storage'] ?? {})
}

export function changeStores(simulation: Simulation, change: Partial<SimulatedStore>): void {
  for (const name of listStores(simulation))
    setSimulatedStore(simulation, name, { ...getSimulatedStore(simulation, name), ...change })
}

export function emptyStores(simulation: Simulation): void {
  changeStores(simulation, { files: {} })
  // DTR's simulated image layers are not files in a store. Instead, each tag lists the stores that hold its
  // layers, so clear these lists.
  for (const tag of Object.values(getSimulatedDtr(simulation)?.tags ?? {})) tag.stores = []
}
