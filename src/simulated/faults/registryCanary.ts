import { exit } from '../../os/exit.ts'
import { CURL_CANNOT_CONNECT } from '../../os/text.ts'
import { sha256Hex } from '../../plan/canonical.ts'
import type { Exit } from '../../plan/exit.ts'
import type { Simulation, PendingCommand } from '../../simulator/simulation.ts'
import { resolveStorageName, getLoadedRegistryConfig, isRegistryServing } from '../state/registry.ts'
import { getSimulatedStore, setStoreFiles } from '../state/storage.ts'
import { CLIENT_TIMEOUT_MS, pickBalancerBackend, REQUEST_MS } from './clientRouting.ts'

export function simulateRegistryCanary(
  simulation: Simulation,
  host: string,
  args: readonly string[],
  curlConfig: string,
): Exit | PendingCommand {
  if (simulation.hosts[host]?.up !== true) return exit(CURL_CANNOT_CONNECT)
  return {
    tookMs: findServingRegistryHost(simulation) === undefined ? CLIENT_TIMEOUT_MS : REQUEST_MS,
    finish: laterSimulation => answerCanaryRequest(laterSimulation, args, curlConfig),
  }
}

/** The simulated store holds each image as a file named `REPOSITORY:TAG` that contains the digest. */
function answerCanaryRequest(
  simulation: Simulation,
  [verb = '', registry = '', repository = '', target = '', digest = '']: readonly string[],
  curlConfig: string,
): Exit {
  if (verb === 'prepare') return exit(0)
  const registryHost = findServingRegistryHost(simulation)
  if (registryHost === undefined) return exit(7, '', `curl: (7) Failed to connect to ${registry}\n`)
  const registryConfig = getLoadedRegistryConfig(simulation, registryHost) ?? ''
  if (registryConfig.includes('\nauth:\n') && !curlConfig.startsWith('user = '))
    return exit(22, '', 'status 401\n')
  const storeName = resolveStorageName(simulation, registryHost, registryConfig)
  const store = getSimulatedStore(simulation, storeName)
  const markerTag = `${repository.split('/')[0] ?? ''}/${target}:made`
  const push = (tag: string): Exit => {
    if (registryConfig.includes('readonly: { enabled: true }')) return exit(22, '', 'status 405\n')
    const pushedDigest = `sha256:${sha256Hex(tag)}`
    setStoreFiles(simulation, storeName, { ...store.files, [tag]: pushedDigest })
    return exit(0, `digest ${pushedDigest}\n`)
  }
  const reportPresence = (exists: boolean): Exit =>
    exists ? exit(0, `digest ${digest || target}\n`) : exit(3, 'absent\n')
  switch (verb) {
    case 'push':
      return push(`${repository}:${target}`)
    case 'make':
      return push(markerTag)
    case 'have':
      return reportPresence(store.files[markerTag] !== undefined)
    case 'find':
      return reportPresence(store.files[`${repository}:${target}`] === digest)
    case 'pull':
      return Object.values(store.files).includes(target)
        ? exit(0, `digest ${target}\n`)
        : exit(22, '', 'status 404\n')
  }
  return exit(64)
}

function findServingRegistryHost(simulation: Simulation): string | undefined {
  const isHealthy = (host: string): boolean => {
    const registryConfig = getLoadedRegistryConfig(simulation, host) ?? ''
    const [, port] = /^ {2}addr: ':(\d+)'$/m.exec(registryConfig) ?? []
    return port !== undefined && isRegistryServing(simulation, host, Number(port))
  }
  return pickBalancerBackend(simulation, 'registry', Object.keys(simulation.hosts).filter(isHealthy))
}
