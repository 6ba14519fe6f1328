import { exit } from '../../os/exit.ts'
import type { Exit } from '../../plan/exit.ts'
import { COMPONENTS } from '../../products/dtr/messages.ts'
import { parseNfsUrl } from '../../products/storage/target.ts'
import type { PendingCommand, Simulation } from '../../simulator/simulation.ts'
import {
  findContainerOnHost,
  findNodeOfHost,
  type EngineState,
  ensureEngineState,
  readEngineState,
  restartContainer,
} from '../state/docker.ts'
import {
  getSimulatedDtr,
  hasMajority,
  isReplicaRunning,
  releaseLocalFolder,
  type SimulatedDtr,
} from '../state/dtr.ts'
import { splitImageTag, deleteKeysWhere } from '../state/ucp.ts'

/** How long each command of DTR's installer takes in a simulation. Real installs and joins took 100 to 183 s. */
export const COMMAND_DURATION_MS = {
  install: 130_000,
  restore: 150_000,
  join: 140_000,
  remove: 60_000,
  destroy: 20_000,
  upgrade: 200_000,
  reconfigure: 60_000,
  'emergency-repair': 60_000,
} as const

export function runReplicaContainers(
  simulation: Simulation,
  host: string,
  id: string,
  image: string,
  version: string,
  containerCount = 9,
): void {
  const repository = image.slice(0, image.lastIndexOf(':')).replace(/dtr$/, 'dtr-')
  for (const name of COMPONENTS.slice(0, containerCount)) {
    ensureEngineState(simulation, host).containers[`dtr-${name}-${id}`] = {
      image: `${repository}${name.replace('rethinkdb', 'rethink').replace('scanningstore', 'postgres')}:${version}`,
      startsMs: simulation.clockMs,
      healthyMs: name === 'nginx' ? simulation.clockMs + 20_000 : null,
      exitCode: null,
      labels: { 'com.docker.dtr.version': version, 'com.docker.dtr.replica': id },
    }
  }
}

/**
 * Simulates `docker start` on a DTR replica's containers, or `docker restart` if `restarts` is true. The difference is that
 * `docker start` skips containers that are already running.
 */
export function simulateReplicaStart(
  id: string,
  host: string,
  simulation: Simulation,
  restarts = false,
): Exit | PendingCommand {
  const replicaContainers = Object.entries(ensureEngineState(simulation, host).containers).filter(
    ([name]) => name.startsWith('dtr-') && name.endsWith(`-${id}`),
  )
  if (replicaContainers.length === 0)
    return exit(3, '', `runbook: no container of replica ${id} is on this host\n`)
  if ((findNodeOfHost(simulation, host)?.node.availability ?? 'active') !== 'active')
    return exit(1, '', 'Error response from daemon: network dtr-ol not found\n')
  return {
    tookMs: 15_000,
    finish: current => {
      for (const [name] of replicaContainers) {
        const container = ensureEngineState(current, host).containers[name]
        if (container && (restarts || container.exitCode !== null)) restartContainer(container, current)
      }
      const member = getSimulatedDtr(current)?.members[id]
      delete member?.downFromMs
      delete member?.staleMount
      if (restarts) releaseLocalFolder(current, host)
      return exit(0, replicaContainers.map(([name]) => `${name}\n`).join(''))
    },
  }
}

export function explainWhyReplicaIsUnusable(
  simulation: Simulation,
  dtr: SimulatedDtr,
  id: string,
  image: string,
): string | undefined {
  const member = dtr.members[id]
  if (!member || !isReplicaRunning(simulation, id, member.host)) return `Replica ${id} was not found`
  if (!hasMajority(simulation, dtr))
    return 'Failed to connect to the database: no majority of replicas is available'
  const version = replicaVersionLabel(simulation, id, member.host)
  const [, installerVersion] = splitImageTag(image)
  return version === installerVersion
    ? undefined
    : `The bootstrapper is ${installerVersion}, the replica ${id} is ${version}`
}

/** Returns the DTR version of the replica's database container; '' if the container is missing. */
export function replicaVersionLabel(simulation: Simulation, id: string, host: string): string {
  return findContainerOnHost(simulation, host, `dtr-rethinkdb-${id}`)?.labels['com.docker.dtr.version'] ?? ''
}

export function createNfsVolume(url: string, options: string): EngineState['volumes'][string] {
  const { server = '', export: device = '' } = parseNfsUrl(url) ?? {}
  const mountOptions = `addr=${server},${options === '' ? 'rw,sync,actimeo=0' : options}`
  return { driver: 'local', options: { type: 'nfs', device: `:${device}`, o: mountOptions }, files: {} }
}

/** Returns the mount options of a simulated DTR replica's NFS volume, without the server address. */
export function readMountOptions(simulation: Simulation, dtr: SimulatedDtr | undefined, id: string): string {
  const host = dtr?.members[id]?.host
  const volume =
    host === undefined ? undefined : readEngineState(simulation, host).volumes[`dtr-registry-nfs-${id}`]
  return (volume?.options['o'] ?? '').replace(/^addr=[^,]*,?/, '')
}

export function removeContainersAndVolumes(engine: EngineState, matches: (name: string) => boolean): void {
  deleteKeysWhere(engine.containers, matches)
  deleteKeysWhere(engine.volumes, matches)
}

export function removeExitedInstallerContainer(simulation: Simulation, host: string): void {
  const { containers } = ensureEngineState(simulation, host)
  if (containers['dtr-phase2']?.exitCode !== null) delete containers['dtr-phase2']
}

export function parseStorageFlags(flag: (name: string) => string): SimulatedDtr['storage'] {
  const url = flag('--nfs-storage-url')
  const path = flag('--dtr-storage-volume')
  if (url !== '') return { kind: 'nfs', url }
  return path !== '' ? { kind: 'path', path } : { kind: 'local' }
}
