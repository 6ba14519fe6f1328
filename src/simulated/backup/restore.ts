import { exit } from '../../os/exit.ts'
import { sha256Hex } from '../../plan/canonical.ts'
import type { Exit } from '../../plan/exit.ts'
import { isIpAddress } from '../../plan/ip.ts'
import { FINISHING_MARKER, RESTORING_MARKER } from '../../products/backupSets/scripts.ts'
import type { Simulation, MutableJson, PendingCommand } from '../../simulator/simulation.ts'
import { daemonError } from '../docker/errors.ts'
import { refuseEncryptedNodeKey } from '../docker/nodeKey.ts'
import { hasAddress, getIpAddress } from '../state/addresses.ts'
import {
  ensureEngineState,
  isNodeUp,
  findSwarmOfHost,
  createRunningContainer,
  getSwarms,
} from '../state/docker.ts'
import { unpackTextTar } from '../state/textTar.ts'
import { splitImageTag, type SimulatedUcp, deleteKeysWhere } from '../state/ucp.ts'
import { listSimulatedUcpContainers } from '../ucp/bootstrapper.ts'
import { nameConflictMessage, formatLogLine, fatalExit } from '../ucp/logText.ts'
import type { SwarmState } from './archives.ts'

/** Docker's error message when the advertise address is a DNS name. Copied from listen_addr.go in moby's cluster package. */
const BAD_ADVERTISE_ADDRESS =
  'advertise address must be a non-zero IP address or network interface (with optional port number)'

function readJsonFromTar(simulation: Simulation, host: string, path: string, entryPattern: RegExp): unknown {
  const files = unpackTextTar(simulation.hosts[host]?.files[path]?.content ?? '')
  const name = Object.keys(files ?? {}).find(entryName => entryPattern.test(entryName))
  return name === undefined ? undefined : (JSON.parse(files?.[name] ?? 'null') as unknown)
}

export function readArchivedSwarm(folder: string, host: string, simulation: Simulation) {
  return readJsonFromTar(simulation, host, `${folder}/swarm.tar`, /raft\/snap/) as SwarmState | undefined
}

export function simulateSwarmRestore(
  folder: string,
  address: string,
  stdin: string | undefined,
  host: string,
  simulation: Simulation,
): Exit | PendingCommand {
  const files = simulation.hosts[host]?.files ?? {}
  const marker = `${folder}/${RESTORING_MARKER}`
  if (findSwarmOfHost(simulation, host) && !files[marker])
    return exit(3, '', 'runbook: this host is in a swarm (active)\n')
  const state = readArchivedSwarm(folder, host, simulation)
  if (state === undefined) return exit(2, '', 'tar: This does not look like a tar archive\n')
  // If the advertise address is not an IP address, Docker treats it as the name of a network interface. If the address is empty,
  // Docker picks an interface itself.
  const isHostName = !isIpAddress(address) && hasAddress(simulation, host, address)
  const advertised =
    isIpAddress(address) || isHostName ? address : getIpAddress(simulation, host, address || 'eth0')
  if (![state.address, advertised].every(one => hasAddress(simulation, host, one))) {
    const stderr = 'Error response from daemon: could not find the address of this node in the raft log\n'
    return exit(1, '', stderr)
  }
  files[marker] = { content: '', mode: '0600' }
  if (isHostName) return daemonError(BAD_ADVERTISE_ADDRESS)
  return (
    refuseEncryptedNodeKey(state.swarm, stdin) ?? {
      tookMs: 20_000,
      finish(laterSimulation) {
        const engine = ensureEngineState(laterSimulation, host)
        const swarm = structuredClone(state.swarm)
        const ownNode = swarm.nodes[state.node]
        if (!ownNode) return exit(1, '', 'Error response from daemon: the node is not in the raft log\n')
        // After --force-new-cluster, the swarm has one manager; all other nodes become workers.
        for (const [id, node] of Object.entries(swarm.nodes)) {
          if (id !== state.node) node.role = 'worker'
          node.joinedMs = laterSimulation.clockMs
          node.readyMs = laterSimulation.clockMs
        }
        for (const [name, home] of Object.entries(swarm.homes ?? {})) {
          const bornMs = state.volumeBirths?.[name]
          // Reset `createdMs` to the volume's creation time, so that equivalent runs end in identical states.
          if (bornMs !== undefined) Object.assign(home, { bornMs, createdMs: bornMs })
        }
        laterSimulation.shared['swarms'] ??= {}
        getSwarms(laterSimulation)[state.id] = swarm
        engine.swarm = state.id
        engine.node = state.node
        const hostFiles = laterSimulation.hosts[host]?.files ?? {}
        for (const name of [`${folder}/swarm.tar`, marker]) Reflect.deleteProperty(hostFiles, name)
        return exit(0)
      },
    }
  )
}

export function simulatePlainSwarmRestore(
  [folder = '', address = '', ...nodesToKeep]: readonly string[],
  stdin: string | undefined,
  host: string,
  simulation: Simulation,
): Exit | PendingCommand {
  const files = simulation.hosts[host]?.files ?? {}
  const marker = [RESTORING_MARKER, FINISHING_MARKER].find(name => files[`${folder}/${name}`])
  if (marker !== undefined && findSwarmOfHost(simulation, host)) {
    for (const name of ['swarm.tar', marker]) Reflect.deleteProperty(files, `${folder}/${name}`)
    return simulateRemovingStaleUcpState(nodesToKeep, host, simulation)
  }
  const restore = simulateSwarmRestore(folder, address, stdin, host, simulation)
  if (!('finish' in restore)) return restore
  return {
    ...restore,
    finish(laterSimulation) {
      const result = restore.finish(laterSimulation)
      return result.code === 0 ? simulateRemovingStaleUcpState(nodesToKeep, host, laterSimulation) : result
    },
  }
}

/** Simulates removing dead nodes and UCP's old services, containers, volumes and configs from a restored swarm. */
export function simulateRemovingStaleUcpState(
  nodesToKeep: readonly string[],
  host: string,
  simulation: Simulation,
): Exit {
  const membership = findSwarmOfHost(simulation, host)
  if (!membership) return exit(1, '', 'Error response from daemon: This node is not a swarm manager.\n')
  const { swarm } = membership
  swarm.agents = []
  for (const [id, node] of Object.entries(swarm.nodes))
    if (!isNodeUp(simulation, node) && !nodesToKeep.includes(node.hostname))
      Reflect.deleteProperty(swarm.nodes, id)
  const engine = ensureEngineState(simulation, host)
  deleteKeysWhere(engine.containers, name => /^(ucp-|k8s_)/.test(name))
  deleteKeysWhere(engine.volumes, name => name.startsWith('ucp-'))
  deleteKeysWhere(swarm.configs, name => name.startsWith('com.docker.ucp.'))
  return exit(0)
}

/** Simulates the `restore` command of UCP's installer container, which reads the backup `file` from stdin. */
export function simulateUcpRestore(
  file: string,
  command: readonly string[],
  host: string,
  simulation: Simulation,
): Exit | PendingCommand {
  const imageIndex = command.findIndex(word => /(^|\/)ucp:\d/.test(word))
  const image = command[imageIndex] ?? ''
  const [repository, version] = splitImageTag(image)
  if (command[imageIndex + 1] !== 'restore')
    return fatalExit(`unknown command ${command[imageIndex + 1] ?? ''}`)
  if (command.some(word => ['-t', '-it', '--tty'].includes(word)))
    return exit(1, '', 'the input device is not a TTY\n')
  if (!command.slice(0, imageIndex).includes('-i')) return fatalExit('unable to read the backup: no input')
  const engine = ensureEngineState(simulation, host)
  if (engine.containers['ucp']) return exit(125, '', nameConflictMessage())
  const membership = findSwarmOfHost(simulation, host)
  if (!membership) return fatalExit('not modelled: a restore that makes a swarm')
  if (membership.swarm.agents.length > 0)
    return fatalExit('UCP is already installed on this cluster: uninstall it first')
  const state = readJsonFromTar(simulation, host, file, /etcd\.backup\.db$/) as SimulatedUcp | undefined
  if (state === undefined) return fatalExit('unable to parse the backup file')
  if (majorMinorOf(state.version) !== majorMinorOf(version))
    return fatalExit(`the backup is of ${state.version}, this is ${version}`)
  engine.containers['ucp'] = createRunningContainer(simulation, image)
  return {
    tookMs: 120_000,
    finish(laterSimulation) {
      Reflect.deleteProperty(ensureEngineState(laterSimulation, host).containers, 'ucp')
      const swarm = findSwarmOfHost(laterSimulation, host)
      if (!swarm) return fatalExit('the swarm is gone')
      const restored: SimulatedUcp = { ...structuredClone(state), swarm: swarm.id, version, repository }
      laterSimulation.shared['ucp'] = restored as unknown as MutableJson
      swarm.swarm.agents.push(...listSimulatedUcpContainers(image, laterSimulation.clockMs - 60_000))
      swarm.swarm.configs['com.docker.ucp.config-1'] = restored.toml
      Reflect.deleteProperty(laterSimulation.hosts[host]?.files ?? {}, file)
      const stderr = `${formatLogLine('info', 'Cluster successfully restored')} ${sha256Hex(swarm.id).slice(0, 8)}\n`
      return exit(0, '', stderr)
    },
  }
}

function majorMinorOf(version: string): string {
  return version.split('.').slice(0, 2).join('.')
}
