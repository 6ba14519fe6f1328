import { createHash } from 'node:crypto'
import type { Exit } from '../../plan/fact.ts'
import { coversVersion } from '../../plan/version.ts'
import { isEngineUp, getEngineVersion } from '../docker/estate.ts'
import type { Estate, CommandModel } from '../../twin/estate.ts'
import { getOsState } from '../os/bareHost.ts'
import { exit } from '../os/model.ts'
import { setStore, getStore } from '../storage/state.ts'
import { simulateClient } from './modelClient.ts'
import { hasAccount, simulateHostScript } from './modelHost.ts'
import { ownFiles, registryPaths, UNIT } from './paths.ts'
import {
  simulateHttpStatus,
  readCurrentFiles,
  isStoreFull,
  loadUnitFiles,
  NO_SPACE,
  type LoadedFiles,
  getLoadedFiles,
  resolveStoreName,
} from './state.ts'

/** Simulates the registry's scripts. */
export const registryModel: CommandModel = (line, host, estate) => {
  const [program, flag, , name, ...args] = line.argv
  if (program !== 'sh' || flag !== '-c' || !name?.startsWith('runbook-registry-')) return undefined
  const verb = name.slice('runbook-registry-'.length)
  if (verb === 'install')
    return {
      tookMs: 12_000,
      finish: laterEstate => simulateRegistryPackageInstall(laterEstate, host, args[0] ?? ''),
    }
  if (verb === 'pull')
    return { tookMs: 12_000, finish: laterEstate => simulateRegistryImagePull(laterEstate, host, args) }
  if (verb === 'pulled') return simulateImageVersionQuery(estate, host, args[0] ?? '')
  if (verb === 'collect')
    return {
      tookMs: 90_000,
      finish: laterEstate => simulateGarbageCollection(laterEstate, host),
    }
  if (verb === 'member') return simulateRegistryStatusScript(estate, host, Number(args[0]))
  if (verb === 'settings') return simulateSettingsProbe(estate, host)
  if (verb === 'running') return simulateLoadedSettingsScript(estate, host, line.stdin ?? '')
  if (verb === 'client') return simulateClient(estate, host, args)
  const onHost = simulateHostScript(verb, args, host, estate)
  if (onHost) return onHost
  if (verb === 'remove')
    return { tookMs: 2_000, finish: laterEstate => simulateRegistryRemoval(laterEstate, host, args[0] ?? '') }
  if (verb === 'start') return simulateRegistryServiceStart(estate, host)
  if (verb === 'users' || verb === 'set-users')
    return simulateUsersScript(estate, host, verb, args, line.stdin ?? '')
  if (verb === 'image' || verb === 'push') return simulatePushOrPull(estate, host, verb, args)
  return undefined
}

function simulateRegistryPackageInstall(estate: Estate, host: string, version: string): Exit {
  const os = getOsState(estate, host)
  const availableVersion = os.archive[UNIT]?.version ?? `${padVersion(version)}+ds1-1`
  if (!coversVersion(version, availableVersion.replace(/\+.*/, '')))
    return exit(
      3,
      '',
      `runbook: the package sources of this host have no ${UNIT} ${version}, but: ${availableVersion}\n`,
    )
  const isVersionChange = os.packages[UNIT] !== availableVersion
  os.packages[UNIT] = availableVersion
  os.packages['curl'] ??= '7.88.1-10'
  os.curl = true
  os.services[UNIT] ??= { active: false, enabled: true }
  if (isVersionChange && os.services[UNIT].active) loadUnitFiles(estate, host)
  return exit(0, `Setting up ${UNIT} (${availableVersion}) ...\n`)
}

function simulateRegistryImagePull(
  estate: Estate,
  host: string,
  [image = '', version = '']: readonly string[],
): Exit {
  const files = estate.hosts[host]?.files
  if (!files || !isEngineUp(estate, host)) return exit(1, '', 'Cannot connect to the Docker daemon\n')
  files[registryPaths.image] = { content: `${fakeImageId(image)} ${padVersion(version)}\n`, mode: '0644' }
  return exit(0)
}

function simulateImageVersionQuery(estate: Estate, host: string, image: string): Exit {
  if (getEngineVersion(estate, host) === undefined) return exit(3)
  if (!isEngineUp(estate, host)) return exit(1)
  const [id, version = ''] = estate.hosts[host]?.files[registryPaths.image]?.content.split(' ') ?? []
  return id === fakeImageId(image) ? exit(0, version) : exit(3)
}

function fakeImageId(image: string): string {
  return `sha256:${createHash('sha256').update(image).digest('hex')}`
}

function padVersion(version: string): string {
  return [...version.split('.'), '0', '0'].slice(0, 3).join('.')
}

/** Unreferenced layers are not simulated, so the collector never finds anything to delete. */
function simulateGarbageCollection(estate: Estate, host: string): Exit {
  const config = getLoadedFiles(estate, host)?.[registryPaths.config]
  if (config === undefined)
    return exit(
      1,
      '',
      'configuration error: open /run/docker-registry/config.yml: no such file or directory\n',
    )
  return exit(0, '9 blobs marked, 0 blobs and 0 manifests eligible for deletion\n')
}

function simulateRegistryServiceStart(estate: Estate, host: string): Exit {
  const { services } = getOsState(estate, host)
  if (estate.hosts[host]?.files[registryPaths.unit]) services[UNIT] ??= { active: false, enabled: false }
  const unit = services[UNIT]
  if (!unit) return exit(1, '', `Failed to enable unit: Unit file ${UNIT}.service does not exist.\n`)
  const uid = /^User=(\d+)$/m.exec(estate.hosts[host]?.files[registryPaths.unit]?.content ?? '')?.[1]
  if (uid !== undefined && !hasAccount(estate, host, uid)) {
    unit.active = false
    return exit(1, '', `${UNIT}.service: Control process exited, code=exited, status=217/USER\n`)
  }
  unit.active = true
  unit.enabled = true
  loadUnitFiles(estate, host)
  return exit(0)
}

function simulateRegistryRemoval(estate: Estate, host: string, clusterName: string): Exit {
  const simulatedHost = estate.hosts[host]
  const unit = simulatedHost?.files[registryPaths.unit]?.content
  if (!simulatedHost || unit === undefined) return exit(0)
  if (!unit.startsWith(`# Written by runbook for ${clusterName}. `))
    return exit(
      3,
      '',
      `runbook: the registry on this host is not that of ${clusterName}, and stays as it is\n`,
    )
  getOsState(estate, host).services[UNIT] = { active: false, enabled: false }
  simulatedHost.files = Object.fromEntries(
    Object.entries(simulatedHost.files).filter(([path]) => !ownFiles.some(ownPath => ownPath === path)),
  )
  return exit(0)
}

function simulateRegistryStatusScript(estate: Estate, host: string, port: number): Exit {
  const loadedFiles = getLoadedFiles(estate, host)
  const currentFiles = readCurrentFiles(estate, host)
  const packageVersion = getOsState(estate, host).packages[UNIT]
  const version = readImageVersion(loadedFiles) ?? packageVersion ?? readImageVersion(currentFiles)
  if (version === undefined) return exit(3)
  const isLoaded =
    loadedFiles !== undefined &&
    Object.entries(loadedFiles).every(([path, content]) => currentFiles[path] === content)
  const isReadOnly = loadedFiles?.[registryPaths.config]?.includes('readonly: { enabled: true }') === true
  return exit(
    0,
    `version=${version.replace(/-\d+$/, '')}\nloaded=${isLoaded ? 'yes' : 'no'}\nreadonly=${isReadOnly ? 'yes' : 'no'}\ncode=${simulateHttpStatus(estate, host, port)}\n`,
  )
}

function simulateLoadedSettingsScript(estate: Estate, host: string, secretLines: string): Exit {
  const { [registryPaths.config]: config, [registryPaths.secrets]: secrets = '' } =
    getLoadedFiles(estate, host) ?? {}
  if (config === undefined) return exit(3)
  const expectedSecretLines = secretLines.split('\n').filter(line => line !== '')
  const hasExpectedSecret = `${config}${secrets}`.split('\n').some(line => expectedSecretLines.includes(line))
  const settingLines = config.match(/^( {2}(addr|tls)| {4}(bucket|container|rootdirectory)): .*\n/gm) ?? []
  return exit(0, `secret=${hasExpectedSecret ? 'same' : 'other'}\n${settingLines.join('')}`)
}

/** Returns the registry version recorded for the container image, or undefined if there is no image. */
function readImageVersion(files: LoadedFiles | undefined): string | undefined {
  return files?.[registryPaths.image]?.trim().split(' ')[1]
}

function simulateSettingsProbe(estate: Estate, host: string): Exit {
  const files = estate.hosts[host]?.files ?? {}
  const unit = files[registryPaths.unit]?.content ?? ''
  const [, user, image] = / --user (\d+):.* (\S+) serve /.exec(unit) ?? []
  const version =
    image === undefined
      ? getOsState(estate, host).packages[UNIT]
      : readImageVersion(readCurrentFiles(estate, host))
  const config = files[registryPaths.config]?.content
  if (version === undefined || config === undefined) return exit(3)
  const uid = user ?? /^User=(.*)$/m.exec(unit)?.[1] ?? '0'
  const names = files[registryPaths.users]?.content.split('\n').map(line => line.split(':')[0])
  const users = names === undefined ? '' : `users=${names.join(' ')}\n`
  return exit(
    0,
    `version=${version.replace(/-\d+$/, '')}\nuid=${uid}\n${image === undefined ? '' : `image=${image}\n`}${users}\n${config}`,
  )
}

/** Simulates writing or checking the htpasswd file. One digest of all names and passwords stands in for the bcrypt hashes. */
function simulateUsersScript(
  estate: Estate,
  host: string,
  verb: string,
  [path = '', ...names]: readonly string[],
  stdin: string,
): Exit {
  const digest = createHash('sha256')
    .update(`${names.join(' ')}\n${stdin}`)
    .digest('hex')
  const list = names.map(name => `${name}:${digest}\n`).join('')
  const files = estate.hosts[host]?.files ?? {}
  if (verb === 'set-users') {
    files[path] = { content: list, mode: '0600' }
    return exit(0)
  }
  const existing = files[path]
  return exit(0, existing === undefined ? 'none\n' : existing.content === list ? 'same\n' : 'other\n')
}

/** Simulates pushing or reading a test image, stored as a file named by its digest. */
function simulatePushOrPull(estate: Estate, host: string, verb: string, args: readonly string[]): Exit {
  const config = getLoadedFiles(estate, host)?.[registryPaths.config]
  const isUp = config !== undefined && [200, 401].includes(simulateHttpStatus(estate, host, Number(args[0])))
  if (!isUp)
    return verb === 'image' ? exit(0, 'down\n') : exit(7, '', 'curl: (7) Failed to connect to 127.0.0.1\n')
  const storeName = resolveStoreName(estate, host, config)
  const store = getStore(estate, storeName)
  if (verb === 'image') return exit(0, store.files[args[2] ?? ''] === undefined ? 'absent\n' : 'whole\n')
  if (config.includes('readonly: { enabled: true }')) return exit(22, '', 'Method not allowed\n405\n')
  if (isStoreFull(estate, storeName)) return exit(22, '', `${NO_SPACE}\n500\n`)
  const digest = `sha256:${createHash('sha256')
    .update(args[5] ?? '')
    .digest('hex')}`
  setStore(estate, storeName, { ...store, files: { ...store.files, [digest]: 'image' } })
  return exit(0)
}
