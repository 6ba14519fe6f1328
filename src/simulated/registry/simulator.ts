import { X509Certificate } from 'node:crypto'
import { getOsState } from '../../os/bareHost.ts'
import { exit } from '../../os/exit.ts'
import { parseScriptCall, simulateComparison } from '../../os/scriptCall.ts'
import { sha256Hex } from '../../plan/canonical.ts'
import type { Exit } from '../../plan/exit.ts'
import { coversVersion } from '../../plan/version.ts'
import { digestOf } from '../../products/registry/image.ts'
import { managedFiles, registryPaths, REGISTRY_UNIT } from '../../products/registry/paths.ts'
import type { Simulation, Simulator } from '../../simulator/simulation.ts'
import { isEngineUp, getEngineVersion } from '../state/docker.ts'
import {
  simulateRegistryHttpStatus,
  readRegistryFilesOnDisk,
  isStorageMarkerMissing,
  isStoreFull,
  simulateRegistryLoadingFiles,
  NO_SPACE,
  type LoadedFiles,
  getFilesLoadedByRegistry,
  resolveFolderStore,
  resolveStorageName,
  getLoadedRegistryConfig,
  isRegistryServing,
} from '../state/registry.ts'
import { getSimulatedHostStorage, getSimulatedStore, setStoreFiles } from '../state/storage.ts'
import { simulateClient } from './client.ts'
import {
  hasAccount,
  readDefinitionOfInstalledRegistry,
  simulateHostScript,
  wasRegistryInstalledForCluster,
} from './host.ts'
import { simulateStorageComparison, simulateStorageCopy } from './storageChange.ts'
import { hostUnixTime } from '../state/dtr.ts'

/** Exit code with which the registry's query scripts report that the thing queried does not exist. */
const NOT_FOUND = 3

export const registrySimulator: Simulator = (line, host, simulation) => {
  const { name, args = [] } = parseScriptCall(line) ?? {}
  if (name === 'runbook-served-certificate') return simulateServedCertificate(simulation, host)
  if (!name?.startsWith('runbook-registry-')) return undefined
  const verb = name.slice('runbook-registry-'.length)
  const [firstArg = ''] = args
  if (verb === 'install')
    return { tookMs: 12_000, finish: later => simulateRegistryPackageInstall(later, host, firstArg) }
  if (verb === 'pull')
    return { tookMs: 12_000, finish: later => simulateRegistryImagePull(later, host, args) }
  if (verb === 'collect')
    return { tookMs: 90_000, finish: later => simulateGarbageCollection(later, host, 'deleted') }
  if (verb === 'garbage') return simulateGarbageCollection(simulation, host, 'would delete')
  if (verb === 'remove')
    return { tookMs: 2_000, finish: later => simulateRegistryRemoval(later, host, firstArg) }
  if (verb === 'copy') return { tookMs: 30_000, finish: later => simulateStorageCopy(later, host, args) }
  if (verb === 'compare') return simulateStorageComparison(simulation, host, args)
  if (verb === 'pulled') return simulateImageVersionQuery(simulation, host, firstArg)
  if (verb === 'member') return simulateRegistryStatusScript(simulation, host, Number(firstArg))
  if (verb === 'settings') return simulateRegistrySettingsQuery(simulation, host)
  if (verb === 'used') return simulateUsedStorageQuery(simulation, host, args)
  if (verb === 'running') return simulateLoadedSettingsQuery(simulation, host, line.stdin ?? '')
  if (verb === 'client') return simulateClient(simulation, host, args)
  if (verb === 'start') return simulateRegistryServiceStart(simulation, host)
  if (verb === 'users' || verb === 'set-users')
    return simulateUsersScript(simulation, host, verb, args, line.stdin ?? '')
  if (verb === 'image') return simulateTestImagePull(simulation, host, args)
  if (verb === 'push') return simulateTestImagePush(simulation, host, args)
  return simulateHostScript(verb, args, host, simulation)
}

function simulateRegistryPackageInstall(simulation: Simulation, host: string, version: string): Exit {
  const os = getOsState(simulation, host)
  const availableVersion = os.archive[REGISTRY_UNIT]?.version ?? `${padVersion(version)}+ds1-1`
  if (!coversVersion(version, availableVersion.replace(/\+.*/, ''))) {
    const stderr = `runbook: the package sources of this host have no ${REGISTRY_UNIT} ${version}, but: ${availableVersion}\n`
    return exit(3, '', stderr)
  }
  const isVersionChange = os.packages[REGISTRY_UNIT] !== availableVersion
  os.packages[REGISTRY_UNIT] = availableVersion
  os.packages['curl'] ??= '7.88.1-10'
  os.curl = true
  os.services[REGISTRY_UNIT] ??= { active: false, enabled: false }
  if (isVersionChange && os.services[REGISTRY_UNIT].active) simulateRegistryLoadingFiles(simulation, host)
  return exit(0, `Setting up ${REGISTRY_UNIT} (${availableVersion}) ...\n`)
}

function simulateRegistryImagePull(
  simulation: Simulation,
  host: string,
  [image = '', version = '']: readonly string[],
): Exit {
  const files = simulation.hosts[host]?.files
  if (!files || !isEngineUp(simulation, host)) return exit(1, '', 'Cannot connect to the Docker daemon\n')
  const recordOfPulledImage = `${digestOf(image)} ${padVersion(version)}\n`
  files[registryPaths.image] = { content: recordOfPulledImage, mode: '0644' }
  return exit(0)
}

function simulateImageVersionQuery(simulation: Simulation, host: string, image: string): Exit {
  if (getEngineVersion(simulation, host) === undefined) return exit(NOT_FOUND)
  if (!isEngineUp(simulation, host)) return exit(1)
  const [id, version = ''] = simulation.hosts[host]?.files[registryPaths.image]?.content.split(' ') ?? []
  return id === digestOf(image) ? exit(0, version) : exit(NOT_FOUND)
}

function padVersion(version: string): string {
  return [...version.split('.'), '0', '0'].slice(0, 3).join('.')
}

/** The simulator has no unreferenced image layers, so its garbage collector never finds anything to delete. */
function simulateGarbageCollection(simulation: Simulation, host: string, verb: string): Exit {
  const config = getLoadedRegistryConfig(simulation, host)
  if (config === undefined) {
    const stderr = 'configuration error: open /run/docker-registry/config.yml: no such file or directory\n'
    return exit(1, '', stderr)
  }
  return exit(0, `${verb} 0 of 9 blobs (layers, and parts of deleted images)\n`)
}

function simulateRegistryServiceStart(simulation: Simulation, host: string): Exit {
  const { services } = getOsState(simulation, host)
  if (simulation.hosts[host]?.files[registryPaths.unit])
    services[REGISTRY_UNIT] ??= { active: false, enabled: false }
  const unit = services[REGISTRY_UNIT]
  if (!unit) return exit(1, '', `Failed to enable unit: Unit file ${REGISTRY_UNIT}.service does not exist.\n`)
  const uid = /^User=(\d+)$/m.exec(simulation.hosts[host]?.files[registryPaths.unit]?.content ?? '')?.[1]
  if (uid !== undefined && !hasAccount(simulation, host, uid)) {
    unit.active = false
    return exit(1, '', `${REGISTRY_UNIT}.service: Control process exited, code=exited, status=217/USER\n`)
  }
  unit.enabled = true
  unit.active = !isStorageMarkerMissing(simulation, host)
  if (!unit.active)
    return exit(1, '', `${REGISTRY_UNIT}.service: Control process exited, code=exited, status=1/FAILURE\n`)
  simulateRegistryLoadingFiles(simulation, host)
  return exit(0)
}

function simulateRegistryRemoval(simulation: Simulation, host: string, clusterName: string): Exit {
  const simulatedHost = simulation.hosts[host]
  const unit = readDefinitionOfInstalledRegistry(simulation, host)
  if (!simulatedHost || unit === undefined) return exit(0)
  if (!wasRegistryInstalledForCluster(simulation, host, clusterName)) {
    const stderr = `runbook: the registry on this host is not that of ${clusterName}, and stays as it is\n`
    return exit(3, '', stderr)
  }
  getOsState(simulation, host).services[REGISTRY_UNIT] = { active: false, enabled: false }
  for (const path of managedFiles) Reflect.deleteProperty(simulatedHost.files, path)
  return exit(0)
}

function simulateRegistryStatusScript(simulation: Simulation, host: string, port: number): Exit {
  const loadedFiles = getFilesLoadedByRegistry(simulation, host)
  const currentFiles = readRegistryFilesOnDisk(simulation, host)
  const packageVersion = getOsState(simulation, host).packages[REGISTRY_UNIT]
  const version = readImageVersion(loadedFiles) ?? packageVersion ?? readImageVersion(currentFiles)
  if (version === undefined) return exit(NOT_FOUND)
  const isLoaded =
    loadedFiles !== undefined &&
    Object.entries(loadedFiles).every(([path, content]) => currentFiles[path] === content)
  const isReadOnly = loadedFiles?.[registryPaths.config]?.includes('readonly: { enabled: true }') === true
  const stdout = `version=${version.replace(/-\d+$/, '')}\nloaded=${isLoaded ? 'yes' : 'no'}\nreadonly=${isReadOnly ? 'yes' : 'no'}\ncode=${simulateRegistryHttpStatus(simulation, host, port)}\n`
  return exit(0, stdout)
}

function simulateLoadedSettingsQuery(simulation: Simulation, host: string, secretLines: string): Exit {
  const { [registryPaths.config]: config, [registryPaths.secrets]: secrets = '' } =
    getFilesLoadedByRegistry(simulation, host) ?? {}
  if (config === undefined) return exit(NOT_FOUND)
  const expectedSecretLines = secretLines.split('\n').filter(line => line !== '')
  const hasExpectedSecret = `${config}${secrets}`.split('\n').some(line => expectedSecretLines.includes(line))
  const settingLines = config.match(/^( {2}(addr|tls)| {4}(bucket|container|rootdirectory)): .*\n/gm) ?? []
  return exit(0, `secret=${hasExpectedSecret ? 'same' : 'other'}\n${settingLines.join('')}`)
}

function simulateUsedStorageQuery(
  simulation: Simulation,
  host: string,
  [cluster = '', folder = '']: readonly string[],
): Exit {
  const files = readRegistryFilesOnDisk(simulation, host)
  const managedFile = files[registryPaths.unit] ?? files[registryPaths.config] ?? ''
  if (!managedFile.startsWith(`# Written by runbook for ${cluster}. `)) return exit(NOT_FOUND)
  const location = (files[registryPaths.config] ?? managedFile)
    .replace(/^RequiresMountsFor=(.*)/m, '    rootdirectory: "$1"')
    .match(/^ {4}(bucket|container|rootdirectory): .*\n/gm)
  if (!location) return exit(1)
  const unfinished = registryPaths.unfinished in files ? 'unfinished=yes\n' : ''
  const store = getSimulatedStore(simulation, resolveFolderStore(simulation, host, folder))
  const isReadable = folder !== '' && !store.down && !getSimulatedHostStorage(simulation, host).cutOff
  const tests = `tests=${Object.values(store.files).includes('image') ? 'yes' : 'no'}\n`
  return exit(0, location.join('') + unfinished + (isReadable ? tests : ''))
}

function readImageVersion(files: LoadedFiles | undefined): string | undefined {
  return files?.[registryPaths.image]?.trim().split(' ')[1]
}

function simulateRegistrySettingsQuery(simulation: Simulation, host: string): Exit {
  const files = simulation.hosts[host]?.files ?? {}
  const unit = files[registryPaths.unit]?.content ?? ''
  const [, user, image] = / --user (\d+):.* (\S+) serve /.exec(unit) ?? []
  const version =
    image === undefined
      ? getOsState(simulation, host).packages[REGISTRY_UNIT]
      : readImageVersion(readRegistryFilesOnDisk(simulation, host))
  const config = files[registryPaths.config]?.content
  if (version === undefined || config === undefined) return exit(NOT_FOUND)
  const uid = user ?? /^User=(.*)$/m.exec(unit)?.[1] ?? '0'
  const names = files[registryPaths.users]?.content.split('\n').map(line => line.split(':')[0])
  const users = names === undefined ? '' : `users=${names.join(' ')}\n`
  const stdout = `version=${version.replace(/-\d+$/, '')}\nuid=${uid}\n${image === undefined ? '' : `image=${image}\n`}${users}\n${config}`
  return exit(0, stdout)
}

/** Simulates writing or checking the htpasswd file. One digest of all names and passwords stands in for the bcrypt hashes. */
function simulateUsersScript(
  simulation: Simulation,
  host: string,
  verb: string,
  [path = '', ...names]: readonly string[],
  stdin: string,
): Exit {
  const digest = sha256Hex(`${names.join(' ')}\n${stdin}`)
  const list = names.map(name => `${name}:${digest}\n`).join('')
  const files = simulation.hosts[host]?.files ?? {}
  if (verb === 'set-users') {
    files[path] = { content: list, mode: '0600' }
    return exit(0)
  }
  return simulateComparison(files[path]?.content, list)
}

function getConfigIfServing(simulation: Simulation, host: string, port: number): string | undefined {
  return isRegistryServing(simulation, host, port) ? getLoadedRegistryConfig(simulation, host) : undefined
}

function simulateTestImagePull(simulation: Simulation, host: string, args: readonly string[]): Exit {
  const [port, _scheme, manifestDigest = ''] = args
  const config = getConfigIfServing(simulation, host, Number(port))
  if (config === undefined) return exit(0, 'down\n')
  const store = getSimulatedStore(simulation, resolveStorageName(simulation, host, config))
  return exit(0, store.files[manifestDigest] === undefined ? 'absent\n' : 'whole\n')
}

function simulateTestImagePush(simulation: Simulation, host: string, args: readonly string[]): Exit {
  const [port, _scheme, _tag, _imageConfig, _configDigest, manifest = ''] = args
  const config = getConfigIfServing(simulation, host, Number(port))
  if (config === undefined) return exit(7, '', 'curl: (7) Failed to connect to 127.0.0.1\n')
  const storeName = resolveStorageName(simulation, host, config)
  const store = getSimulatedStore(simulation, storeName)
  if (config.includes('readonly: { enabled: true }')) return exit(22, '', 'Method not allowed\n405\n')
  if (isStoreFull(simulation, storeName)) return exit(22, '', `${NO_SPACE}\n500\n`)
  setStoreFiles(simulation, storeName, { ...store.files, [digestOf(manifest)]: 'image' })
  return exit(0)
}

function simulateServedCertificate(simulation: Simulation, host: string): Exit {
  const now = `${hostUnixTime(simulation, host)}\n`
  const pem = getFilesLoadedByRegistry(simulation, host)?.[registryPaths.certificate] ?? ''
  try {
    const { validFrom, validTo } = new X509Certificate(pem)
    return exit(0, `${now}*  start date: ${validFrom}\n*  expire date: ${validTo}\n`)
  } catch {
    return exit(1, now)
  }
}
