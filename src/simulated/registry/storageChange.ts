import { exit } from '../../os/exit.ts'
import type { Exit } from '../../plan/exit.ts'
import { registryPaths } from '../../products/registry/paths.ts'
import type { Simulation } from '../../simulator/simulation.ts'
import {
  FILLER,
  isStoreFull,
  resolveFolderStore,
  resolveStorageName,
  getLoadedRegistryConfig,
} from '../state/registry.ts'
import {
  getSimulatedHostStorage,
  getSimulatedStore,
  listSimulatedImages,
  setStoreFiles,
} from '../state/storage.ts'

function resolveStoreInUse(simulation: Simulation, host: string): string {
  const config = getLoadedRegistryConfig(simulation, host)
  const isRegistryStopped = config === undefined
  if (isRegistryStopped) return resolveFolderStore(simulation, host, registryPaths.shared)
  return resolveStorageName(simulation, host, config)
}

function resolveCopyTargetStore(simulation: Simulation, host: string, args: readonly string[]): string {
  const [storageKind, location = ''] = args
  if (storageKind === 'folder') return resolveFolderStore(simulation, host, location)
  const url = storageKind === 'nfs' ? `nfs://${location.replace(':/', '/')}` : location
  const { ownDisk: isPrivateToHost } = getSimulatedHostStorage(simulation, host)
  return isPrivateToHost ? `${url}@${host}` : url
}

function rejectUnreadableSourceOrTarget(
  simulation: Simulation,
  host: string,
  args: readonly string[],
): Exit | undefined {
  const [targetKind, targetLocation = ''] = args
  const { nfs: hasNfsClient, cutOff: isCutOff } = getSimulatedHostStorage(simulation, host)
  if (targetKind === 'nfs' && !hasNfsClient)
    return exit(1, '', `runbook: ${targetLocation} cannot be mounted\n`)
  const stores = [resolveStoreInUse(simulation, host), resolveCopyTargetStore(simulation, host, args)]
  const unreadable = stores.find(name => isCutOff || getSimulatedStore(simulation, name).down === true)
  return unreadable === undefined ? undefined : exit(1, '', `runbook: ${unreadable} cannot be read\n`)
}

function listImageFiles(simulation: Simulation, store: string) {
  const { files } = getSimulatedStore(simulation, store)
  return Object.entries(files).filter(([name]) => !name.startsWith('.runbook-') && name !== FILLER)
}

export function simulateStorageComparison(
  simulation: Simulation,
  host: string,
  args: readonly string[],
): Exit {
  const rejection = rejectUnreadableSourceOrTarget(simulation, host, args)
  if (rejection) return rejection
  const files = new Map(listImageFiles(simulation, resolveStoreInUse(simulation, host)))
  const target = getSimulatedStore(simulation, resolveCopyTargetStore(simulation, host, args))
  const toCopy = [...files].filter(([name, content]) => target.files[name] !== content)
  const outdated = toCopy.filter(([name]) => name in target.files).length
  const extra = listSimulatedImages(target).filter(([tag]) => !files.has(tag)).length
  return exit(0, `files=${files.size} missing=${toCopy.length - outdated} moved=${outdated} extra=${extra}\n`)
}

/**
 * Simulates copying the registry's images to a new storage. The real script can copy the layers ahead of the tags. Simulated
 * images have no layers, so that early pass copies nothing.
 */
export function simulateStorageCopy(simulation: Simulation, host: string, args: readonly string[]): Exit {
  const rejection = rejectUnreadableSourceOrTarget(simulation, host, args)
  if (rejection) return rejection
  const sourceName = resolveStoreInUse(simulation, host)
  const targetName = resolveCopyTargetStore(simulation, host, args)
  const files = listImageFiles(simulation, sourceName)
  if (files.length === 0) return exit(1, '', `runbook: ${sourceName} shows no files: is it mounted?\n`)
  if (isStoreFull(simulation, targetName)) return exit(1, '', 'cp: No space left on device\n')
  const target = getSimulatedStore(simulation, targetName)
  const toCopy =
    args.at(-1) === 'all' ? files.filter(([name, content]) => target.files[name] !== content) : []
  setStoreFiles(simulation, targetName, { ...target.files, ...Object.fromEntries(toCopy) })
  return exit(0, `copied ${toCopy.length} of ${files.length} files\n`)
}
