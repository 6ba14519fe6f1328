import { getOsState } from '../../os/bareHost.ts'
import { loadedCopyPath, managedFiles, registryPaths, REGISTRY_UNIT } from '../../products/registry/paths.ts'
import { buildAwsS3Endpoint } from '../../products/storage/awsRegions.ts'
import { getMutableSimulatedHostState, readSimulatedHostState } from '../../steps/kinds/simulatedState.ts'
import type { Simulation } from '../../simulator/simulation.ts'
import { isEngineUp } from './docker.ts'
import { getSimulatedHostStorage, getSimulatedStore } from './storage.ts'

/** File contents by path, as a simulated registry loaded them at its start. Stored in `simulation.hosts[h].state.registry`. */
export type LoadedFiles = { readonly [path: string]: string }

export function readRegistryFilesOnDisk(simulation: Simulation, host: string): LoadedFiles {
  const files = simulation.hosts[host]?.files ?? {}
  return Object.fromEntries(
    managedFiles.flatMap(path => (files[path] === undefined ? [] : [[path, files[path].content]])),
  )
}

export function getFilesLoadedByRegistry(simulation: Simulation, host: string): LoadedFiles | undefined {
  const simulatedHost = simulation.hosts[host]
  if (simulatedHost?.up !== true || getOsState(simulation, host).services[REGISTRY_UNIT]?.active !== true)
    return undefined
  const loaded = simulatedHost.state['registry'] as LoadedFiles | undefined
  const runsInContainer = loaded?.[registryPaths.image] !== undefined
  return runsInContainer && !isEngineUp(simulation, host) ? undefined : loaded
}

/** Returns one of the temporary file copies that systemd gives to the registry. They exist only while the registry is running. */
export function findCopyOfRunningRegistry(simulation: Simulation, host: string, path: string) {
  if (!path.startsWith(registryPaths.running)) return undefined
  const loaded = Object.entries(getFilesLoadedByRegistry(simulation, host) ?? {})
  const [, content] = loaded.find(([original]) => loadedCopyPath(original) === path) ?? []
  return content === undefined ? undefined : { content, mode: '0400' }
}

export function getLoadedRegistryConfig(simulation: Simulation, host: string): string | undefined {
  return getFilesLoadedByRegistry(simulation, host)?.[registryPaths.config]
}

export function simulateRegistryLoadingFiles(simulation: Simulation, host: string): void {
  const simulatedHost = simulation.hosts[host]
  const unitText = simulatedHost?.files[registryPaths.unit]?.content
  const isNamedInUnit = (path: string): boolean => unitText === undefined || unitText.includes(path)
  const loadedFiles = Object.entries(readRegistryFilesOnDisk(simulation, host)).filter(([path]) =>
    isNamedInUnit(path),
  )
  if (simulatedHost) simulatedHost.state['registry'] = Object.fromEntries(loadedFiles)
}

/**
 * Simulates what happens to the registry when its host boots. systemd mounts the NFS export listed in /etc/fstab. The registry
 * then refuses to start if the marker file that its unit checks for is missing from the storage.
 */
export function simulateRegistryBoot(simulation: Simulation, host: string): void {
  const { files = {} } = simulation.hosts[host] ?? {}
  const entries = (files['/etc/fstab']?.content ?? '').split('\n').map(line => line.split(' '))
  const [source, , type = '', options = ''] = entries.find(([, path]) => path === registryPaths.shared) ?? []
  if (source !== undefined)
    getMutableSimulatedHostState(simulation, host).mounts[registryPaths.shared] = { source, type, options }
  if (isStorageMarkerMissing(simulation, host))
    getOsState(simulation, host).services[REGISTRY_UNIT] = { active: false, enabled: true }
  else simulateRegistryLoadingFiles(simulation, host)
}

const FILE_REQUIRED_BEFORE_START = /^ExecStartPre=\S+test -e (.+)\/(.+)$/m

export function isStorageMarkerMissing(simulation: Simulation, host: string): boolean {
  const systemdUnit = simulation.hosts[host]?.files[registryPaths.unit]?.content ?? ''
  const [, storageFolder, markerFile = ''] = FILE_REQUIRED_BEFORE_START.exec(systemdUnit) ?? []
  if (storageFolder === undefined) return false
  const { files } = getSimulatedStore(simulation, resolveFolderStore(simulation, host, storageFolder))
  return !(markerFile in files)
}

export function resolveStorageName(simulation: Simulation, host: string, config: string): string {
  const storageUrl = readStorageUrlFromRegistryConfig(simulation, host, config)
  const isDefaultLocalFolder = [registryPaths.data, registryPaths.shared].some(
    folder => storageUrl === `path:${folder}`,
  )
  const { ownDisk: sharesNoStorage } = getSimulatedHostStorage(simulation, host)
  const isPrivateToHost = isDefaultLocalFolder || sharesNoStorage
  return isPrivateToHost ? `${storageUrl}@${host}` : storageUrl
}

const FILESYSTEM_ROOT_DIRECTORY = /filesystem:\n {4}rootdirectory: "([^"]*)"/
const STORAGE_DRIVER_SETTINGS = /^storage:\n((?: {2,4}\S.*\n)+?) {2}delete/m

function readStorageUrlFromRegistryConfig(simulation: Simulation, host: string, config: string): string {
  const [, folder] = FILESYSTEM_ROOT_DIRECTORY.exec(config) ?? []
  if (folder === undefined) {
    const [, objectStoreSettings = ''] = STORAGE_DRIVER_SETTINGS.exec(config) ?? []
    return findBucketUrl(objectStoreSettings) ?? objectStoreSettings
  }
  const nfsExport = readSimulatedHostState(simulation, host).mounts[folder]?.source
  return nfsExport === undefined ? `path:${folder}` : `nfs://${nfsExport.replace(':', '')}`
}

/**
 * Builds the S3 bucket's URL from the storage section of a registry's configuration. Returns undefined
 * for other kinds of storage.
 */
function findBucketUrl(settings: string): string | undefined {
  const read = (key: string) => new RegExp(`^ {4}${key}: "/*(.*?)/*"$`, 'm').exec(settings)?.[1]
  if (read('bucket') === undefined) return undefined
  const atAmazon = buildAwsS3Endpoint({
    region: read('region') ?? '',
    secure: !settings.includes('secure: false'),
  })
  return [read('regionendpoint') ?? atAmazon, read('bucket'), read('rootdirectory')].filter(Boolean).join('/')
}

export function resolveFolderStore(simulation: Simulation, host: string, folder: string): string {
  return resolveStorageName(simulation, host, `filesystem:\n    rootdirectory: "${folder}"\n`)
}

/** Returns the HTTP status of the simulated registry's API root, or 0 if nothing listens on the port. */
export function simulateRegistryHttpStatus(simulation: Simulation, host: string, port: number): number {
  const config = getLoadedRegistryConfig(simulation, host)
  if (config === undefined || !config.includes(`\n  addr: ':${port}'\n`)) return 0
  const store = resolveStorageName(simulation, host, config)
  const { cutOff, isStale } = getSimulatedHostStorage(simulation, host)
  if (cutOff || isStale || getSimulatedStore(simulation, store).down === true) return 503
  return config.includes('\nauth:\n') ? 401 : 200
}

export function isRegistryServing(simulation: Simulation, host: string, port: number): boolean {
  return [200, 401].includes(simulateRegistryHttpStatus(simulation, host, port))
}

/** The error response of registry 2.8.2 to a push when its disk is full. */
export const NO_SPACE =
  '{"errors":[{"code":"UNKNOWN","message":"unknown error","detail":{"DriverName":"filesystem","Enclosed":{"Op":"write","Path":"/srv/docker-registry/docker/registry/v2/repositories/runbook/check/_uploads/0/startedat","Err":28}}}]}'

/** A simulated store is full while it has a file of this name. */
export const FILLER = 'filler'

export function isStoreFull(simulation: Simulation, store: string): boolean {
  return getSimulatedStore(simulation, store).files[FILLER] !== undefined
}
