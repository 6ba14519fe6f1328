import type { Simulation } from '../../simulator/simulation.ts'
import { getBlobStoreId, getSimulatedDtr } from '../state/dtr.ts'
import { resolveFolderStore } from '../state/registry.ts'
import { getSimulatedStore, listSimulatedImages } from '../state/storage.ts'
import { packTextTar } from '../state/textTar.ts'

/**
 * Builds a tar of the images in a DTR replica's storage. If `replicaId` is empty, archives the images that the open-source
 * registry stores in `folder` instead.
 */
export function archiveSimulatedImages(
  simulation: Simulation,
  host: string,
  replicaId: string,
  folder: string,
): string {
  if (replicaId === '') {
    const folderStore = getSimulatedStore(simulation, resolveFolderStore(simulation, host, folder))
    return packTextTar({ state: JSON.stringify(Object.fromEntries(listSimulatedImages(folderStore))) })
  }
  const dtr = getSimulatedDtr(simulation)
  const store = dtr ? getBlobStoreId(simulation, dtr, replicaId) : ''
  const stored = Object.entries(dtr?.tags ?? {}).filter(([, { stores }]) => stores.includes(store))
  return packTextTar({ 'docker/registry/v2/tags': JSON.stringify(Object.fromEntries(stored)) })
}
