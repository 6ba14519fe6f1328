import type { Estate } from '../../twin/estate.ts'
import { isEngineUp } from '../docker/estate.ts'
import { getOsState } from '../os/bareHost.ts'
import { readStepState } from '../../steps/kinds/simulatedState.ts'
import { getStorageHost, getStore } from '../storage/state.ts'
import { ownFiles, registryPaths, UNIT } from './paths.ts'

/** File contents by path, as a simulated registry loaded them at its start. Stored in `estate.hosts[h].state.registry`. */
export type LoadedFiles = { readonly [path: string]: string }

export function readCurrentFiles(estate: Estate, host: string): LoadedFiles {
  const files = estate.hosts[host]?.files ?? {}
  return Object.fromEntries(
    ownFiles.flatMap(path => (files[path] === undefined ? [] : [[path, files[path].content]])),
  )
}

/** Returns the files that a simulated registry has loaded, or undefined if it is not running. */
export function getLoadedFiles(estate: Estate, host: string): LoadedFiles | undefined {
  const simulatedHost = estate.hosts[host]
  if (simulatedHost?.up !== true || getOsState(estate, host).services[UNIT]?.active !== true) return undefined
  const loaded = simulatedHost.state['registry'] as LoadedFiles | undefined
  const runsInContainer = loaded?.[registryPaths.image] !== undefined
  return runsInContainer && !isEngineUp(estate, host) ? undefined : loaded
}

/** Simulates a start of the registry, which loads the files that its unit names. */
export function loadUnitFiles(estate: Estate, host: string): void {
  const simulatedHost = estate.hosts[host]
  const unitText = simulatedHost?.files[registryPaths.unit]?.content
  const isNamedInUnit = (path: string): boolean => unitText === undefined || unitText.includes(path)
  const loadedFiles = Object.entries(readCurrentFiles(estate, host)).filter(([path]) => isNamedInUnit(path))
  if (simulatedHost) simulatedHost.state['registry'] = Object.fromEntries(loadedFiles)
}

/** Returns the name of the simulated store that a registry configuration points to on this host. */
export function resolveStoreName(estate: Estate, host: string, config: string): string {
  const rootDirectory = /filesystem:\n {4}rootdirectory: "([^"]*)"/.exec(config)?.[1]
  const hostSuffix = getStorageHost(estate, host).ownDisk ? `@${host}` : ''
  const objectStoreSettings = /^storage:\n((?: {2,4}\S.*\n)+?) {2}delete/m.exec(config)?.[1] ?? ''
  if (rootDirectory === undefined) return objectStoreSettings + hostSuffix
  const nfsSource = readStepState(estate, host).mounts[rootDirectory]?.source
  if (nfsSource !== undefined) return `nfs://${nfsSource.replace(':', '')}${hostSuffix}`
  const isLocalDisk = rootDirectory === registryPaths.data
  return `path:${rootDirectory}${isLocalDisk ? `@${host}` : hostSuffix}`
}

export function resolveFolderStore(estate: Estate, host: string, folder: string): string {
  return resolveStoreName(estate, host, `filesystem:\n    rootdirectory: "${folder}"\n`)
}

/** Returns the HTTP status of the simulated registry's API root, or 0 if nothing listens on the port. */
export function simulateHttpStatus(estate: Estate, host: string, port: number): number {
  const config = getLoadedFiles(estate, host)?.[registryPaths.config]
  if (config === undefined || !config.includes(`\n  addr: ':${port}'\n`)) return 0
  const store = resolveStoreName(estate, host, config)
  if (getStorageHost(estate, host).cutOff || getStore(estate, store).down === true) return 503
  return config.includes('\nauth:\n') ? 401 : 200
}

/** Answer of Distribution 2.8.2 to a push into a full file system. */
export const NO_SPACE =
  '{"errors":[{"code":"UNKNOWN","message":"unknown error","detail":{"DriverName":"filesystem","Enclosed":{"Op":"write","Path":"/srv/docker-registry/docker/registry/v2/repositories/runbook/check/_uploads/0/startedat","Err":28}}}]}'

/** A simulated store is full while it has a file of this name. */
export const FILLER = 'filler'

export function isStoreFull(estate: Estate, store: string): boolean {
  return getStore(estate, store).files[FILLER] !== undefined
}
