import { exit } from '../os/exit.ts'
import type { Exit } from '../plan/exit.ts'
import type { Simulation, Simulator } from '../simulator/simulation.ts'
import {
  updateStorageHost,
  getSimulatedHostStorage,
  type SimulatedStore,
  getSimulatedStore,
  listSimulatedImages,
  setStoreFiles,
} from './state/storage.ts'

const MOUNT_FAILED = 32
const NO_NFS_CLIENT =
  'mount: /mnt: bad option; for several filesystems (e.g. nfs, cifs) you might need a /sbin/mount.<type> helper program.\n'

export const storageSimulator: Simulator = (line, host, simulation) => {
  const [, , , scriptName, ...args] = line.argv
  if (scriptName === 'runbook-storage-tools') {
    const { nfs, curl } = getSimulatedHostStorage(simulation, host)
    return exit(0, `nfs=${nfs ? 'yes' : 'no'} curl=${curl}\n`)
  }
  if (scriptName === 'runbook-install' && args.includes('nfs-common')) {
    return {
      tookMs: 12_000,
      finish: laterSimulation => {
        updateStorageHost(laterSimulation, host, { nfs: true })
        return exit(0, 'Setting up nfs-common (1:1.3.4-6) ...\n')
      },
    }
  }
  if (scriptName === 'runbook-storage-path') return simulateMarkerFileScriptOnPath(args, host, simulation)
  if (scriptName === 'runbook-storage-nfs') return simulateMarkerFileScriptOnNfs(args, host, simulation)
  if (scriptName === 'runbook-storage-remains') return simulateListingNfsLeftovers(args, host, simulation)
  if (scriptName === 'runbook-storage-s3') return simulateS3Script(args, line.stdin ?? '', host, simulation)
  return undefined
}

function simulateMarkerFileScriptOnPath(
  [mode, path = '', cluster = '', writerHost = '', content = '']: readonly string[],
  host: string,
  simulation: Simulation,
): Exit {
  const { ownDisk: isUnshared } = getSimulatedHostStorage(simulation, host)
  const store = `path:${path}${isUnshared ? `@${host}` : ''}`
  if (getSimulatedStore(simulation, store).down) return exit(1, '', `${path}: Input/output error\n`)
  if (mode === 'write') return simulateWriteMarkerFile(simulation, store, cluster, writerHost, content)
  return simulateListMarkerFiles(getSimulatedStore(simulation, store), cluster)
}

function simulateMarkerFileScriptOnNfs(
  [mode, server = '', path = '', , cluster = '', writerHost = '', content = '']: readonly string[],
  host: string,
  simulation: Simulation,
): Exit {
  const { nfs, cutOff, ownDisk: isUnshared } = getSimulatedHostStorage(simulation, host)
  const storeName = `nfs://${server}${path}${isUnshared ? `@${host}` : ''}`
  if (!nfs) return exit(MOUNT_FAILED, '', NO_NFS_CLIENT)
  if (cutOff || getSimulatedStore(simulation, storeName).down === true)
    return exit(MOUNT_FAILED, '', 'mount.nfs: Connection refused\n')
  if (mode !== 'write') return simulateListMarkerFiles(getSimulatedStore(simulation, storeName), cluster)
  const result = simulateWriteMarkerFile(simulation, storeName, cluster, writerHost, content)
  return { ...result, stdout: `Export list for ${server}:\n${path} *\n` }
}

function simulateListingNfsLeftovers(args: readonly string[], host: string, simulation: Simulation): Exit {
  const [server = '', path = ''] = args
  const markerListing = simulateMarkerFileScriptOnNfs(['read', ...args], host, simulation)
  if (markerListing.code !== 0) return markerListing
  const hasMarkerFiles = markerListing.stdout.startsWith('mark ')
  const hasImages = listSimulatedImages(getSimulatedStore(simulation, `nfs://${server}${path}`)).length > 0
  return exit(0, `${hasMarkerFiles ? 'markers\n' : ''}${hasImages ? 'images\n' : ''}`)
}

function simulateS3Script(
  [mode, url = '', , , cluster = '', ...rest]: readonly string[],
  stdin: string,
  host: string,
  simulation: Simulation,
): Exit {
  const store = getSimulatedStore(simulation, url)
  const [key, secret] = stdin.split('\n')
  const { cutOff, ownDisk: isUnshared } = getSimulatedHostStorage(simulation, host)
  if (cutOff || store.down === true) {
    const server = url.replace(/^https?:\/\/([^/:]+).*/, '$1')
    return exit(7, '', `curl: (7) Failed to connect to ${server} port 443: Connection refused\n`)
  }
  // A simulated S3 store without configured keys accepts any keys, so the simulation does not need real secrets.
  if ((store.key ?? key) !== key || (store.secret ?? secret) !== secret) {
    const error = '<?xml version="1.0" encoding="UTF-8"?><Error><Code>SignatureDoesNotMatch</Code></Error>'
    return exit(22, '', `${error}\n403\n`)
  }
  const name = isUnshared ? `${url}@${host}` : url
  if (mode === 'images')
    return exit(0, listSimulatedImages(getSimulatedStore(simulation, name)).length > 0 ? 'some\n' : 'none\n')
  if (mode === 'write')
    return simulateWriteMarkerFile(simulation, name, cluster, rest[0] ?? '', rest[1] ?? '')
  const requestedFiles = Object.entries(getSimulatedStore(simulation, name).files).filter(
    ([file]) =>
      !file.startsWith(`.runbook-${cluster}.`) || rest.some(writerHost => file.endsWith(`.${writerHost}`)),
  )
  return simulateListMarkerFiles({ files: Object.fromEntries(requestedFiles) }, cluster)
}

function simulateWriteMarkerFile(
  simulation: Simulation,
  storeName: string,
  cluster: string,
  writerHost: string,
  content: string,
): Exit {
  const { files } = getSimulatedStore(simulation, storeName)
  setStoreFiles(simulation, storeName, { ...files, [`.runbook-${cluster}.${writerHost}`]: content })
  return exit(0, '')
}

function simulateListMarkerFiles(store: SimulatedStore, cluster: string): Exit {
  const prefix = `.runbook-${cluster}.`
  const ownMarkerLines = Object.entries(store.files)
    .filter(([file]) => file.startsWith(prefix))
    .map(([file, content]) => `mark ${file.slice(prefix.length)} ${content}\n`)
  const otherClusterLines = Object.entries(store.files).flatMap(([file, content]) => {
    const [, name] = file.startsWith(prefix) ? [] : (/^runbook (\S+) /.exec(content) ?? [])
    return name === undefined ? [] : [`other ${name}\n`]
  })
  return exit(0, `${ownMarkerLines.join('')}${otherClusterLines.join('')}end\n`)
}
