import { getOsState } from '../os/bareHost.ts'
import { exit } from '../os/exit.ts'
import { parseScriptCall } from '../os/scriptCall.ts'
import type { Exit } from '../plan/exit.ts'
import { registryPaths, REGISTRY_UNIT } from '../products/registry/paths.ts'
import { guardPaths } from '../products/storage/share.ts'
import type { Simulation, Simulator } from '../simulator/simulation.ts'
import { readSimulatedHostState } from '../steps/kinds/simulatedState.ts'
import { getSimulatedDtr, stopServingContainers } from './state/dtr.ts'
import { resolveFolderStore } from './state/registry.ts'
import {
  getSimulatedHostStorage,
  getSimulatedStore,
  setStoreFiles,
  updateStorageHost,
} from './state/storage.ts'

/** Simulates the scripts that check, mount and repair the shared image folder, which every registry host mounts. */
export const shareSimulator: Simulator = (line, host, simulation) => {
  const { name, args = [] } = parseScriptCall(line) ?? {}
  const [first = '', cluster = ''] = args
  const files = simulation.hosts[host]?.files ?? {}
  switch (name) {
    case 'runbook-share-read':
      return simulateReadShare(simulation, host, first, cluster)
    case 'runbook-share-guard':
      files[guardPaths.settings] = { content: `${first}\n`, mode: '0644' }
      return exit(0)
    case 'runbook-share-unguard':
      for (const path of Object.values(guardPaths)) Reflect.deleteProperty(files, path)
      return exit(0)
    case 'runbook-share-stop-replica':
      stopServingContainers(simulation, host)
      return exit(0)
    case 'runbook-share-stop-unit':
      Object.assign(getOsState(simulation, host).services[REGISTRY_UNIT] ?? {}, { active: false })
      return exit(0)
    case 'runbook-share-mount':
      if (getSimulatedStore(simulation, `path:${first}`).down)
        return exit(1, '', `runbook: ${first} cannot be mounted\n`)
      if (getSimulatedHostStorage(simulation, host).canMount)
        updateStorageHost(simulation, host, { ownDisk: false })
      return exit(0)
    case 'runbook-share-rescue':
      return simulateRescue(simulation, host, first)
    default:
      return undefined
  }
}

const nameLocalStore = (folder: string, host: string): string => `path:${folder}@${host}`

/**
 * Lists the DTR images whose layers are in `store`. The simulation has no layer files: each tag lists the
 * stores that hold its layers.
 */
function listDtrImagesIn(simulation: Simulation, store: string) {
  return Object.values(getSimulatedDtr(simulation)?.tags ?? {}).filter(({ stores }) => stores.includes(store))
}

function hasFiles(simulation: Simulation, store: string): boolean {
  const { files } = getSimulatedStore(simulation, store)
  return Object.keys(files).length > 0 || listDtrImagesIn(simulation, store).length > 0
}

function simulateReadShare(simulation: Simulation, host: string, folder: string, cluster: string): Exit {
  const { ownDisk, canMount, isMemberOnOwnDisk, cutOff, isStale } = getSimulatedHostStorage(simulation, host)
  const isExport = folder === registryPaths.shared
  const isMounted = isExport ? folder in readSimulatedHostState(simulation, host).mounts : !ownDisk
  const local = nameLocalStore(folder, host)
  const store = getSimulatedStore(
    simulation,
    isMounted ? resolveFolderStore(simulation, host, folder) : local,
  )
  if (store.down || (isMounted && isExport && (cutOff || isStale))) return exit(32)
  const prefix = `.runbook-${cluster}.`
  const markers = Object.keys(store.files).filter(file => file.startsWith(prefix))
  const isMarked = markers.includes(prefix + host)
  const isGuarded = simulation.hosts[host]?.files[guardPaths.settings]?.content === `${folder}\n`
  const observations = {
    mountpoint: isMounted,
    [`declared ${folder}`]: !isMounted && canMount,
    [`missing ${folder}`]: !isMounted && !canMount && isGuarded,
    guarded: isGuarded,
    files: !isMarked && !isMounted && hasFiles(simulation, local),
    unshared: isMarked && isMounted && isMemberOnOwnDisk,
    [`hidden=${isMounted && hasFiles(simulation, local) ? 'yes' : 'no'}`]: isMarked,
  }
  const lines = Object.keys(observations).filter(text => observations[text])
  return exit(0, [...markers.map(file => `sees ${file.slice(prefix.length)}`), ...lines, 'end\n'].join('\n'))
}

/**
 * Simulates moving images from a host's local disk to the shared storage. If both places have the same tag, the shared storage
 * wins, because simulated files have no timestamps to compare.
 */
function simulateRescue(simulation: Simulation, host: string, folder: string): Exit {
  const [local, share] = [nameLocalStore(folder, host), resolveFolderStore(simulation, host, folder)]
  const { files } = getSimulatedStore(simulation, local)
  setStoreFiles(simulation, share, { ...files, ...getSimulatedStore(simulation, share).files })
  setStoreFiles(simulation, local, {})
  const images = listDtrImagesIn(simulation, local)
  for (const image of images) image.stores = [...image.stores.filter(store => store !== local), share]
  return exit(0, `copied ${Object.keys(files).length + images.length} files to the share\n`)
}
