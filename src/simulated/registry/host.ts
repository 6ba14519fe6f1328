import { getOsState } from '../../os/bareHost.ts'
import { exit } from '../../os/exit.ts'
import type { Exit } from '../../plan/exit.ts'
import { registryPaths, REGISTRY_UNIT } from '../../products/registry/paths.ts'
import { getMutableSimulatedHostState, readSimulatedHostState } from '../../steps/kinds/simulatedState.ts'
import type { Simulation } from '../../simulator/simulation.ts'
import { isStoreFull, resolveFolderStore } from '../state/registry.ts'
import {
  getSimulatedHostStorage,
  getSimulatedStore,
  setStoreFiles,
  updateStorageHost,
} from '../state/storage.ts'

/**
 * Simulates the scripts that set up a host for the registry by creating its user account, storage folder,
 * NFS mount and marker files.
 */
export function simulateHostScript(
  verb: string,
  [arg = '']: readonly string[],
  host: string,
  simulation: Simulation,
): Exit | undefined {
  const files = simulation.hosts[host]?.files ?? {}
  const { isStale } = getSimulatedHostStorage(simulation, host)
  switch (verb) {
    case 'account':
      if (!hasAccount(simulation, host, arg)) {
        const name = `registry-${arg}`
        getMutableSimulatedHostState(simulation, host).users[name] = {
          uid: Number(arg),
          group: name,
          groups: [],
          shell: '/usr/sbin/nologin',
          home: '/nonexistent',
        }
      }
      return exit(0)
    case 'user': {
      const [name, user] = findUser(simulation, host, arg) ?? []
      return user ? exit(0, `${name}:x:${arg}:${arg}::${user.home}:${user.shell}\n`) : exit(2)
    }
    case 'stale':
    case 'folder':
      return isStale ? exit(1, '', `${arg}: Stale file handle\n`) : exit(0)
    case 'can-store':
      return isStoreFull(simulation, resolveFolderStore(simulation, host, arg))
        ? exit(1, '', "dd: error writing '.runbook-write-test': No space left on device\n")
        : exit(0)
    case 'set-mode': {
      const config = files[registryPaths.config]
      if (!config) return exit(2, '', `sed: can't read ${registryPaths.config}: No such file or directory\n`)
      const content = config.content.replace(/readonly: \{ enabled: \w+ \}/, `readonly: { enabled: ${arg} }`)
      files[registryPaths.config] = { ...config, content }
      return exit(0)
    }
    case 'begin':
      files[registryPaths.unfinished] = { content: '', mode: '0644' }
      return exit(0)
    case 'finish':
      Reflect.deleteProperty(files, registryPaths.unfinished)
      return exit(0)
    case 'unmount': {
      const unit = getOsState(simulation, host).services[REGISTRY_UNIT]
      if (unit) unit.active = false
      Reflect.deleteProperty(getMutableSimulatedHostState(simulation, host).mounts, registryPaths.shared)
      if (isStale) updateStorageHost(simulation, host, { isStale: false })
      return exit(0)
    }
    case 'belongs':
      return exit(0, wasRegistryInstalledForCluster(simulation, host, arg) ? 'yes\n' : 'no\n')
    case 'unmark': {
      const slash = arg.lastIndexOf('/')
      const name = resolveFolderStore(simulation, host, arg.slice(0, slash))
      const { [arg.slice(slash + 1)]: _marker, ...others } = getSimulatedStore(simulation, name).files
      setStoreFiles(simulation, name, others)
      return exit(0)
    }
    default:
      return undefined
  }
}

export function hasAccount(simulation: Simulation, host: string, uid: string): boolean {
  return uid === '0' || findUser(simulation, host, uid) !== undefined
}

function findUser(simulation: Simulation, host: string, uid: string) {
  return Object.entries(readSimulatedHostState(simulation, host).users).find(
    ([, user]) => user.uid === Number(uid),
  )
}

export function wasRegistryInstalledForCluster(
  simulation: Simulation,
  host: string,
  cluster: string,
): boolean {
  const ownerHeader = `# Written by runbook for ${cluster}. `
  return readDefinitionOfInstalledRegistry(simulation, host)?.startsWith(ownerHeader) === true
}

/**
 * Returns the content of the file that records which playbook installed the registry.
 * This is the systemd unit file, or the configuration file if the unit file is missing.
 */
export function readDefinitionOfInstalledRegistry(simulation: Simulation, host: string): string | undefined {
  const files = simulation.hosts[host]?.files ?? {}
  const systemdUnit = files[registryPaths.unit]
  if (systemdUnit) return systemdUnit.content
  const runsWithoutUnitFile = getOsState(simulation, host).services[REGISTRY_UNIT]?.active === true
  return runsWithoutUnitFile ? files[registryPaths.config]?.content : undefined
}
