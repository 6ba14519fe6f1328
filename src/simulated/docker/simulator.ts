import { getOsState } from '../../os/bareHost.ts'
import { exit, exitWithLines } from '../../os/exit.ts'
import type { Exit } from '../../plan/exit.ts'
import { ROOM_SCRIPT_NAME } from '../../products/docker/dataRoot.ts'
import { DEBIAN_INSTALL_SCRIPT_NAME } from '../../products/docker/debian.ts'
import { DOWNTIME_SCRIPT_NAME } from '../../products/docker/downtime.ts'
import { REATTACH_SCRIPT_NAME } from '../../products/docker/engine.ts'
import { INSTALL_SCRIPT_NAME, VERSION_SCRIPT_NAME } from '../../products/docker/packages.ts'
import { APT_SOURCE_SCRIPT_NAME, DNF_SOURCE_SCRIPT_NAME } from '../../products/docker/source.ts'
import type { Simulation, Simulator, PendingCommand } from '../../simulator/simulation.ts'
import {
  listContainersOnHost,
  isEngineUp,
  ensureEngineState,
  getEngineVersion,
  findNodeOfHost,
  findSwarmOfHost,
  readEngineState,
  type SimulatedContainer,
} from '../state/docker.ts'
import { getSimulatedDtr } from '../state/dtr.ts'
import { getLastDatabaseWriteSeconds } from '../state/dtrWrites.ts'
import { daemonError, daemonUnreachable, commandNotFound } from './errors.ts'
import { simulateDockerServiceStop, simulateSwarmRecoveryScript } from './forceNewCluster.ts'
import { isOutputModelled, printRows, reportOutputNotModelled } from './output.ts'
import {
  simulateCancelJoin,
  simulateSwarmNodeAddressListing,
  simulateSwarmCommand,
  simulateSwarmInfo,
  simulateSwarmUnlock,
  EMPTY_SWARM_INFO,
} from './swarm.ts'

const UCP_OR_DTR_CONTAINER = /^(ucp-controller|dtr-[a-z-]+-[0-9a-f]{12})$/
const CHECKSUM_COLUMN_WIDTH = 66
const CURL_CONNECT_ERROR =
  "curl: (7) Failed to connect to localhost port 80 after 0 ms: Couldn't connect to server\n"

/** Simulates the docker CLI and socket API. `docker run` is left to the UCP and DTR simulations. */
export const dockerSimulator: Simulator = (line, host, simulation, within) => {
  const [program, ...args] = line.argv
  if (program === 'sh' && args[0] === '-c') return simulateDockerScript(line, host, simulation, within)
  if (program === 'curl' && args.includes('--unix-socket')) {
    if (!getOsState(simulation, host).curl) return commandNotFound('curl')
    if (!isEngineUp(simulation, host)) return exit(7, '', CURL_CONNECT_ERROR)
    return simulateSwarmCommand(['api', new URL(args.at(-1) ?? '').pathname], line.stdin, host, simulation)
  }
  if (program !== 'docker') return undefined
  const result = simulateDockerCli(line, host, simulation)
  const hasSucceeded = result !== undefined && 'code' in result && result.code === 0
  return hasSucceeded && !isOutputModelled(args) ? reportOutputNotModelled(args) : result
}

const simulateDockerCli: Simulator = ({ argv: [, ...args], stdin }, host, simulation) => {
  const version = getEngineVersion(simulation, host)
  if (version === undefined) return commandNotFound('docker')
  const isUp = isEngineUp(simulation, host)
  const command = args[0] === 'container' && args[1] !== 'run' ? args.slice(1) : args
  if (command[0] === '--version')
    return exit(0, `Docker version ${getOsState(simulation, host).client ?? version}, build 99e3ed8\n`)
  if (command[0] === 'version') return simulateDockerVersion(version, isUp)
  if (command[0] === 'info')
    return isUp
      ? exit(0, `${JSON.stringify(simulateSwarmInfo(simulation, host))}\n`)
      : daemonUnreachable(`${JSON.stringify(EMPTY_SWARM_INFO)}\n`)
  if (!isUp) return daemonUnreachable(command[0] === 'inspect' ? '[]\n' : '')
  if (command[0] === 'ps' || command[0] === 'ls') return simulateDockerPs(simulation, host, command)
  if (command[0] === 'inspect') return simulateDockerInspect(simulation, host, command)
  if (command[0] === 'rm') return simulateDockerRm(simulation, host, command)
  if (command[0] === 'volume') return simulateDockerVolume(simulation, host, command.slice(1))
  return simulateSwarmCommand(command, stdin, host, simulation)
}

const simulateDockerScript: Simulator = ({ argv, env, stdin }, host, simulation, runNested) => {
  const [, , , scriptName = '', ...args] = argv
  if (!scriptName.startsWith('runbook-docker-')) return undefined
  if (scriptName === 'runbook-docker-unlocked') {
    const result = runNested?.({ argv: args, env })
    return result && unlockSwarmAfterCommand(result, stdin ?? '', host, simulation)
  }
  if (scriptName === 'runbook-docker-asleep') return simulateReadDockerDataFolder(simulation, host)
  if (scriptName === ROOM_SCRIPT_NAME)
    return exit(0, `${2 ** 20} ${getOsState(simulation, host).freeDiskMb} 0 0 /var/lib/docker\n`)
  if (scriptName === INSTALL_SCRIPT_NAME) return simulatePackageInstall(args, host, simulation, runNested)
  if (scriptName === DEBIAN_INSTALL_SCRIPT_NAME)
    return runNested?.({ argv: ['sh', '-c', '', 'runbook-apt', ...args.slice(args.indexOf('--quiet'))], env })
  // Simulated hosts offer one version of each package and accept any repository, so these scripts have little to do.
  if (scriptName === VERSION_SCRIPT_NAME) return runNested?.({ argv: args.slice(3), env })
  if (scriptName === APT_SOURCE_SCRIPT_NAME) return simulateAddAptSource(args, host, simulation)
  if (scriptName === DNF_SOURCE_SCRIPT_NAME) return exit(0)
  if (scriptName === 'runbook-docker-halt') return simulateDockerServiceStop(host, simulation)
  if (getEngineVersion(simulation, host) === undefined) return commandNotFound('docker')
  if (scriptName === 'runbook-docker-give-up-join') return simulateCancelJoin(host, simulation)
  if (!isEngineUp(simulation, host)) return daemonUnreachable()
  if (scriptName === REATTACH_SCRIPT_NAME) return exit(0)
  if (scriptName === DOWNTIME_SCRIPT_NAME) return simulateNodeDowntimes(simulation, host)
  if (scriptName === 'runbook-docker-members') return simulateSwarmNodeAddressListing(host, simulation)
  return simulateSwarmRecoveryScript(scriptName, args, stdin, host, simulation)
}

/**
 * Simulates the script that reports since when each swarm node has been down. That time is known only for outages that were
 * caused by a drill or in a sandbox.
 */
function simulateNodeDowntimes(simulation: Simulation, host: string): Exit {
  const toSeconds = (ms: number): string => String(Math.floor(ms / 1000))
  const nodes = Object.values(findSwarmOfHost(simulation, host)?.swarm.nodes ?? {})
  return exitWithLines([
    toSeconds(simulation.clockMs),
    ...nodes.flatMap(({ hostname, silentMs }) =>
      silentMs === undefined ? [] : `${hostname} down ${toSeconds(silentMs)}`,
    ),
  ])
}

function simulateReadDockerDataFolder(simulation: Simulation, host: string): Exit {
  const lines = readEngineState(simulation, host).swarm === null ? [] : ['member']
  if (findNodeOfHost(simulation, host)?.node.role === 'manager') lines.push('manager')
  if (lines.includes('manager') && findSwarmOfHost(simulation, host)?.swarm.unlockKey) lines.push('autolock')
  for (const { role, addr } of Object.values(findSwarmOfHost(simulation, host)?.swarm.nodes ?? {}))
    if (role === 'manager') lines.push(`peer ${addr}:2377`)
  for (const name of Object.keys(readEngineState(simulation, host).volumes))
    if (name.startsWith('dtr-rethink-'))
      lines.push(`written ${getLastDatabaseWriteSeconds(simulation, host, name.replace('dtr-rethink-', ''))}`)
  for (const [name, { image, labels }] of Object.entries(listContainersOnHost(simulation, host))) {
    if (!UCP_OR_DTR_CONTAINER.test(name)) continue
    const dtrVersion = labels['com.docker.dtr.version']
    const taggedImage = dtrVersion === undefined ? image : image.replace(/[^:]*$/, dtrVersion)
    const port = getSimulatedDtr(simulation)?.members[name.replace('dtr-nginx-', '')]?.httpsPort ?? ''
    lines.push(`container ${name} ${taggedImage} ${port}`)
  }
  return exitWithLines([...lines, 'end'])
}

function simulateAddAptSource(
  [draft = '', path = '']: readonly string[],
  host: string,
  simulation: Simulation,
): Exit {
  const files = simulation.hosts[host]?.files ?? {}
  const source = files[draft]
  if (!source) return exit(1, '', `${draft} is missing\n`)
  files[path] = source
  Reflect.deleteProperty(files, draft)
  return exit(0)
}

/** Simulates installing uploaded package files. Dependencies are assumed to be present. */
function simulatePackageInstall(
  [packageManager = '', folder = '', , ...checksumLines]: readonly string[],
  host: string,
  simulation: Simulation,
  runNested: Parameters<Simulator>[3],
): Exit | PendingCommand | undefined {
  const files = simulation.hosts[host]?.files ?? {}
  const paths = checksumLines.map(line => `${folder}/${line.slice(CHECKSUM_COLUMN_WIDTH)}`)
  const missing = paths.find(path => !files[path])
  if (missing !== undefined) return exit(1, '', `sha256sum: ${missing}: No such file or directory\n`)
  for (const path of paths) Reflect.deleteProperty(files, path)
  const availablePackages = Object.keys(getOsState(simulation, host).archive)
  const names = availablePackages.filter(name =>
    paths.some(path => path.slice(folder.length + 1).startsWith(name)),
  )
  const installer = packageManager === 'apt' ? ['sh', '-c', '', 'runbook-apt'] : ['yum']
  return runNested?.({ argv: [...installer, 'install', ...names], env: {} })
}

function unlockSwarmAfterCommand(
  command: Exit | PendingCommand,
  unlockKey: string,
  host: string,
  simulation: Simulation,
): Exit | PendingCommand {
  const unlockIfLocked = (current: Simulation, commandExit: Exit): Exit => {
    const isLocked = isEngineUp(current, host) && readEngineState(current, host).halted?.state === 'locked'
    if (!isLocked || unlockKey.trim() === '') return commandExit
    const unlockExit = simulateSwarmUnlock(unlockKey, host, current)
    return unlockExit.code === 0 ? commandExit : unlockExit
  }
  if (!('finish' in command)) return unlockIfLocked(simulation, command)
  return { ...command, finish: later => unlockIfLocked(later, command.finish(later)) }
}

function simulateDockerVersion(version: string, isUp: boolean): Exit {
  const client = {
    Version: version,
    ApiVersion: '1.40',
    DefaultAPIVersion: '1.40',
    GitCommit: '99e3ed8919',
    GoVersion: 'go1.13.15',
    Os: 'linux',
    Arch: 'amd64',
    BuildTime: 'Sat Jan 30 03:17:17 2021',
    Experimental: false,
  }
  if (!isUp) return daemonUnreachable(`${JSON.stringify({ Client: client, Server: null })}\n`)
  const server = {
    Platform: { Name: 'Docker Engine - Enterprise' },
    Version: version,
    ApiVersion: '1.40',
    MinAPIVersion: '1.12',
    Os: 'linux',
    Arch: 'amd64',
  }
  return exit(0, `${JSON.stringify({ Client: client, Server: server })}\n`)
}

export function formatContainerStatus(container: SimulatedContainer, clockMs: number): string {
  if (container.exitCode !== null) return `Exited (${container.exitCode}) 2 minutes ago`
  if (container.startsMs > clockMs) return 'Created'
  const minutes = Math.floor((clockMs - container.startsMs) / 60_000)
  const uptime = minutes < 1 ? 'Up 30 seconds' : minutes === 1 ? 'Up About a minute' : `Up ${minutes} minutes`
  if (container.healthyMs === null) return uptime
  return `${uptime} (${container.healthyMs <= clockMs ? 'healthy' : 'health: starting'})`
}

function simulateDockerPs(simulation: Simulation, host: string, args: readonly string[]): Exit {
  const includesStopped = args.includes('--all') || args.includes('-a')
  const filters = args.flatMap((arg, i) => (arg === '--filter' || arg === '-f' ? [args[i + 1] ?? ''] : []))
  if (!filters.every(filter => /^(name|health|label)=/.test(filter))) return reportOutputNotModelled(args)
  const rows = Object.entries(listContainersOnHost(simulation, host))
    .filter(([, container]) => includesStopped || container.exitCode === null)
    .filter(([name, container]) =>
      filters.every(filter => matchesPsFilter(filter, name, container, simulation.clockMs)),
    )
    .map(([name, container]) => ({
      Image: container.image,
      Status: formatContainerStatus(container, simulation.clockMs),
      Names: name,
    }))
  return printRows(args, rows, ['Image', 'Status', 'Names'])
}

function matchesPsFilter(
  filter: string,
  name: string,
  container: SimulatedContainer,
  clockMs: number,
): boolean {
  const [key, value] = [filter.slice(0, filter.indexOf('=')), filter.slice(filter.indexOf('=') + 1)]
  // `docker ps --filter name=` matches a container's name both with and without its leading slash.
  if (key === 'name') return new RegExp(value).test(name) || new RegExp(value).test(`/${name}`)
  if (key === 'health') return formatContainerStatus(container, clockMs).includes(`(${value})`)
  return value.includes('=')
    ? container.labels[value.split('=')[0] ?? ''] === value.slice(value.indexOf('=') + 1)
    : value in container.labels
}

function simulateDockerInspect(simulation: Simulation, host: string, args: readonly string[]): Exit {
  const name = args.at(-1) ?? ''
  const container = listContainersOnHost(simulation, host)[name]
  if (!container) return exit(1, '\n', `Error: No such container: ${name}\n`)
  if (!args.includes('--format')) return reportOutputNotModelled(args)
  const format = args[args.indexOf('--format') + 1] ?? ''
  const statusBeforeExit = container.startsMs > simulation.clockMs ? 'created' : 'running'
  const status = container.exitCode === null ? statusBeforeExit : 'exited'
  const text = format
    .replaceAll('{{json .State.Status}}', JSON.stringify(status))
    .replaceAll('{{json .Config.Image}}', JSON.stringify(container.image))
    .replaceAll('{{json .Config.Labels}}', JSON.stringify(container.labels))
    .replaceAll('{{.Config.Image}}', container.image)
  return /\{\{(json )?\s*\./.test(text) ? reportOutputNotModelled(args) : exit(0, `${text}\n`)
}

function simulateDockerRm(simulation: Simulation, host: string, args: readonly string[]): Exit {
  const name = args.at(-1) ?? ''
  const { containers } = ensureEngineState(simulation, host)
  const container = containers[name]
  if (!container) return exit(1, '', `Error: No such container: ${name}\n`)
  const isForced = args.some(arg => /^(--force|-[a-z]*f[a-z]*)$/.test(arg))
  if (container.exitCode === null && !isForced)
    return daemonError(
      `You cannot remove a running container ${name}. Stop the container before attempting removal or force remove`,
    )
  Reflect.deleteProperty(containers, name)
  return exit(0, `${name}\n`)
}

function simulateDockerVolume(
  simulation: Simulation,
  host: string,
  args: readonly string[],
): Exit | undefined {
  const name = args.at(-1) ?? ''
  const volume = readEngineState(simulation, host).volumes[name]
  if (args[0] === 'create') {
    ensureEngineState(simulation, host).volumes[name] ??= { driver: 'local', options: {}, files: {} }
    return exit(0, `${name}\n`)
  }
  if (args[0] === 'inspect') {
    if (!volume) return exit(1, '\n', `Error: No such volume: ${name}\n`)
    const inspected = {
      CreatedAt: '2024-01-01T00:00:00Z',
      Driver: volume.driver,
      Labels: null,
      Mountpoint: `/var/lib/docker/volumes/${name}/_data`,
      Name: name,
      Options: volume.options,
      Scope: 'local',
    }
    return exit(0, `${JSON.stringify(inspected)}\n`)
  }
  if (args[0] === 'rm') {
    if (!volume) return exit(1, '', `Error: No such volume: ${name}\n`)
    Reflect.deleteProperty(ensureEngineState(simulation, host).volumes, name)
    return exit(0, `${name}\n`)
  }
  return undefined
}
