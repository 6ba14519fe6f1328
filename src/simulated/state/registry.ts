import { getOsState } from '../../os/bareHost.ts'
import { managedFiles, registryPaths, REGISTRY_UNIT } from '../../products/registry/paths.ts'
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

export function getLoadedRegistryConfig(simulation: Simulation, host: string): string | undefined {
  return getFilesLoadedByRegistry(simulation, host)?.[registryPaths.config]
}

/** Simulates a start of the registry, which loads the files named in its systemd unit. */
export function simulateRegistryLoadingFiles(simulation: Simulation, host: string): void {
  const simulatedHost = simulation.hosts[host]
  const unitText = simulatedHost?.files[registryPaths.unit]?.content
  const isNamedInUnit = (path: string): boolean => unitText === undefined || unitText.includes(path)
  const loadedFiles = Object.entries(readRegistryFilesOnDisk(simulation, host)).filter(([path]) =>
    isNamedInUnit(path),
  )
  if (simulatedHost) simulatedHost.state['registry'] = Object.fromEntries(loadedFiles)
}

/** Simulates a boot. systemd mounts the registry's export from /etc/fstab, and starts the registry only if the marker in its unit exists. */
export function simulateRegistryBoot(simulation: Simulation, host: string): void {
  const { files = {} } = simulation.hosts[host] ?? {}
  const entries = (files['/etc/fstab']?.content ?? '').split('\n').map(line => line.split(' '))
  const [source, , type = '', options = ''] = entries.find(([, path]) => path === registryPaths.shared) ?? []
  if (source !== undefined)
    getMutableSimulatedHostState(simulation, host).mounts[registryPaths.shared] = { source, type, options }
  if (isMarkerMissing(simulation, host))
    getOsState(simulation, host).services[REGISTRY_UNIT] = { active: false, enabled: true }
  else simulateRegistryLoadingFiles(simulation, host)
}

/** True if the registry's unit tests for a marker file that the host does not see. */
export function isMarkerMissing(simulation: Simulation, host: string): boolean {
  const unitText = simulation.hosts[host]?.files[registryPaths.unit]?.content ?? ''
  const [, folder, marker = ''] = /^ExecStartPre=\S+test -e (.+)\/(.+)$/m.exec(unitText) ?? []
  if (folder === undefined) return false
  return !(marker in getSimulatedStore(simulation, resolveFolderStore(simulation, host, folder)).files)
}

export function resolveStorageName(simulation: Simulation, host: string, config: string): string {
  const rootDirectory = /filesystem:\n {4}rootdirectory: "([^"]*)"/.exec(config)?.[1]
  const hostSuffix = getSimulatedHostStorage(simulation, host).ownDisk ? `@${host}` : ''
  const objectStoreSettings = /^storage:\n((?: {2,4}\S.*\n)+?) {2}delete/m.exec(config)?.[1] ?? ''
  if (rootDirectory === undefined)
    return (findBucketUrl(objectStoreSettings) ?? objectStoreSettings) + hostSuffix
  const nfsSource = readSimulatedHostState(simulation, host).mounts[rootDirectory]?.source
  if (nfsSource !== undefined) return `nfs://${nfsSource.replace(':', '')}${hostSuffix}`
  const isLocalDisk = rootDirectory === registryPaths.data
  return `path:${rootDirectory}${isLocalDisk ? `@${host}` : hostSuffix}`
}

/** Returns the URL under which hosts reach the bucket of these driver settings, if they are those of S3. */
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
  if (getSimulatedHostStorage(simulation, host).cutOff || getSimulatedStore(simulation, store).down === true)
    return 503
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
