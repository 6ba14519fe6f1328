import { exit } from '../../os/exit.ts'
import type { Exit } from '../../plan/exit.ts'
import { registryPaths } from '../../products/registry/paths.ts'
import type { Simulation } from '../../simulator/simulation.ts'
import {
  FILLER,
  getFilesLoadedByRegistry,
  isStoreFull,
  resolveFolderStore,
  resolveStorageName,
} from '../state/registry.ts'
import {
  getSimulatedHostStorage,
  getSimulatedStore,
  listSimulatedImages,
  setSimulatedStore,
} from '../state/storage.ts'

/** Returns the names of the old and the new store, or the script's failure if the host cannot read one. */
function findStores(simulation: Simulation, host: string, [kind, place = '']: readonly string[]) {
  const config = getFilesLoadedByRegistry(simulation, host)?.[registryPaths.config]
  const { nfs, cutOff, ownDisk } = getSimulatedHostStorage(simulation, host)
  const from =
    config === undefined
      ? resolveFolderStore(simulation, host, registryPaths.shared)
      : resolveStorageName(simulation, host, config)
  const url = `${kind === 'nfs' ? `nfs://${place.replace(':/', '/')}` : place}${ownDisk ? `@${host}` : ''}`
  const to = kind === 'folder' ? resolveFolderStore(simulation, host, place) : url
  if (kind === 'nfs' && !nfs) return exit(1, '', `runbook: ${place} cannot be mounted\n`)
  const down = [from, to].find(name => cutOff || getSimulatedStore(simulation, name).down === true)
  return down === undefined ? { from, to } : exit(1, '', `runbook: ${down} cannot be read\n`)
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
  const stores = findStores(simulation, host, args)
  if ('code' in stores) return stores
  const files = new Map(listImageFiles(simulation, stores.from))
  const target = getSimulatedStore(simulation, stores.to)
  const due = [...files].filter(([name, content]) => target.files[name] !== content)
  const moved = due.filter(([name]) => name in target.files).length
  const extra = listSimulatedImages(target).filter(([tag]) => !files.has(tag)).length
  return exit(0, `files=${files.size} missing=${due.length - moved} moved=${moved} extra=${extra}\n`)
}

/** Simulates the copy. A simulated image is its tag alone, so there are no layers to copy ahead. */
export function simulateStorageCopy(simulation: Simulation, host: string, args: readonly string[]): Exit {
  const stores = findStores(simulation, host, args)
  if ('code' in stores) return stores
  const files = listImageFiles(simulation, stores.from)
  if (files.length === 0) return exit(1, '', `runbook: ${stores.from} shows no files: is it mounted?\n`)
  if (isStoreFull(simulation, stores.to)) return exit(1, '', 'cp: No space left on device\n')
  const target = getSimulatedStore(simulation, stores.to)
  const due = args.at(-1) === 'all' ? files.filter(([name, content]) => target.files[name] !== content) : []
  setSimulatedStore(simulation, stores.to, {
    ...target,
    files: { ...target.files, ...Object.fromEntries(due) },
  })
  return exit(0, `copied ${due.length} of ${files.length} files\n`)
}
