import type { Estate, CommandModel, PendingCommand } from '../../twin/estate.ts'
import type { Exit } from '../../plan/fact.ts'
import { exit } from '../os/model.ts'
import { getOsState } from '../os/bareHost.ts'
import {
  listContainersOnHost,
  isEngineUp,
  ensureEngineState,
  getEngineVersion,
  findNodeOfHost,
  peekEngine,
  type TwinContainer,
} from './estate.ts'
import { simulateStopScript, simulateRecoveryScript } from './forceNewClusterModel.ts'
import { INSTALL_SCRIPT_NAME } from './packages.ts'
import {
  simulateCancelJoin,
  simulateMemberListing,
  simulateSwarmCommand,
  simulateSwarmInfo,
  simulateSwarmUnlock,
} from './swarmModel.ts'

export function commandNotFound(program: string): Exit {
  return exit(127, '', `sh: 1: ${program}: not found\n`)
}

const NO_DAEMON =
  'Cannot connect to the Docker daemon at unix:///var/run/docker.sock. Is the docker daemon running?\n'

/** Simulates the docker CLI and socket API. `docker run` is left to the UCP and DTR simulations. */
export const dockerModel: CommandModel = (line, host, estate, within) => {
  const [program, ...args] = line.argv
  if (program === 'sh' && args[2] === 'runbook-docker-unlocked') {
    const result = within?.({ argv: args.slice(3), env: line.env })
    return result && unlockAfterCommand(result, line.stdin ?? '', host, estate)
  }
  if (program === 'sh' && args[2] === 'runbook-docker-asleep') return simulateDataFolderListing(estate, host)
  if (program === 'sh' && args[2] === INSTALL_SCRIPT_NAME)
    return simulatePackageInstall(args.slice(3), host, estate, within)
  if (program === 'curl' && args.includes('--unix-socket')) {
    if (!getOsState(estate, host).curl) return commandNotFound('curl')
    if (!isEngineUp(estate, host))
      return exit(
        7,
        '',
        "curl: (7) Failed to connect to localhost port 80 after 0 ms: Couldn't connect to server\n",
      )
    return simulateSwarmCommand(['api', new URL(args.at(-1) ?? '').pathname], line.stdin, host, estate)
  }
  if (program === 'sh' && args[0] === '-c' && args[2] === 'runbook-docker-members') {
    if (getEngineVersion(estate, host) === undefined) return commandNotFound('docker')
    return isEngineUp(estate, host) ? simulateMemberListing(host, estate) : exit(1, '', NO_DAEMON)
  }
  if (program === 'sh' && args[0] === '-c' && (args[2] ?? '').startsWith('runbook-docker-')) {
    if (args[2] === 'runbook-docker-halt') return simulateStopScript(host, estate)
    if (getEngineVersion(estate, host) === undefined) return commandNotFound('docker')
    if (args[2] === 'runbook-docker-give-up-join') return simulateCancelJoin(host, estate)
    return isEngineUp(estate, host)
      ? simulateRecoveryScript(args[2] ?? '', args.slice(3), host, estate)
      : exit(1, '', NO_DAEMON)
  }
  if (program !== 'docker') return undefined
  const version = getEngineVersion(estate, host)
  if (version === undefined) return commandNotFound('docker')
  const up = isEngineUp(estate, host)
  const command = args[0] === 'container' && args[1] !== 'run' ? args.slice(1) : args
  if (command[0] === 'version') return simulateDockerVersion(version, up)
  if (command[0] === 'info')
    return up
      ? exit(0, `${JSON.stringify(simulateSwarmInfo(estate, host))}\n`)
      : exit(1, `${JSON.stringify(EMPTY_INFO)}\n`, NO_DAEMON)
  if (!up) return exit(1, command[0] === 'inspect' ? '[]\n' : '', NO_DAEMON)
  if (command[0] === 'ps') return simulateDockerPs(estate, host, command)
  if (command[0] === 'inspect') return simulateDockerInspect(estate, host, command)
  if (command[0] === 'rm') return simulateDockerRm(estate, host, command)
  if (command[0] === 'volume') return simulateDockerVolume(estate, host, command.slice(1))
  return simulateSwarmCommand(command, line.stdin, host, estate)
}

/** Simulates the script that reads the data folder of a stopped engine. */
function simulateDataFolderListing(estate: Estate, host: string): Exit {
  const role = findNodeOfHost(estate, host)?.node.role
  const containers = Object.entries(listContainersOnHost(estate, host))
    .filter(([name]) => /^(ucp-controller|dtr-[a-z-]+-[0-9a-f]{12})$/.test(name))
    .map(([name, { image, labels }]) => {
      const version = labels['com.docker.dtr.version']
      return `container ${name} ${version === undefined ? image : image.replace(/[^:]*$/, version)} `
    })
  const swarm =
    peekEngine(estate, host).swarm === null ? [] : ['member', ...(role === 'manager' ? [role] : [])]
  return exit(0, [...swarm, ...containers, 'end\n'].join('\n'))
}

/** Simulates installing uploaded package files. Dependencies are assumed to be present. */
function simulatePackageInstall(
  [manager = '', folder = '', , ...sums]: readonly string[],
  host: string,
  estate: Estate,
  within: Parameters<CommandModel>[3],
): Exit | PendingCommand | undefined {
  const files = estate.hosts[host]?.files ?? {}
  const paths = sums.map(line => `${folder}/${line.slice(66)}`)
  const missing = paths.find(path => !files[path])
  if (missing !== undefined) return exit(1, '', `sha256sum: ${missing}: No such file or directory\n`)
  for (const path of paths) Reflect.deleteProperty(files, path)
  const known = Object.keys(getOsState(estate, host).archive)
  const names = known.filter(name => paths.some(path => path.slice(folder.length + 1).startsWith(name)))
  const argv =
    manager !== 'apt' ? ['yum', 'install', ...names] : ['sh', '-c', '', 'runbook-apt', 'install', ...names]
  return within?.({ argv, env: {} })
}

/** Unlocks the swarm once the wrapped command has finished, if the command left the swarm locked. */
function unlockAfterCommand(
  result: Exit | PendingCommand,
  key: string,
  host: string,
  estate: Estate,
): Exit | PendingCommand {
  const unlockIfLocked = (now: Estate, exit: Exit): Exit => {
    const isLocked = isEngineUp(now, host) && peekEngine(now, host).halted?.state === 'locked'
    const opened = isLocked && key.trim() !== '' ? simulateSwarmUnlock(key, host, now) : exit
    return opened.code === 0 ? exit : opened
  }
  return 'finish' in result
    ? { ...result, finish: now => unlockIfLocked(now, result.finish(now)) }
    : unlockIfLocked(estate, result)
}

const EMPTY_INFO = {
  NodeID: '',
  NodeAddr: '',
  LocalNodeState: '',
  ControlAvailable: false,
  Error: '',
  RemoteManagers: null,
}

function simulateDockerVersion(version: string, up: boolean): Exit {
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
  if (!up) return exit(1, `${JSON.stringify({ Client: client, Server: null })}\n`, NO_DAEMON)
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

/** Formats the STATUS column of `docker ps`. */
export function formatContainerStatus(container: TwinContainer, clockMs: number): string {
  if (container.exitCode !== null) return `Exited (${container.exitCode}) 2 minutes ago`
  if (container.startsMs > clockMs) return 'Created'
  const minutes = Math.floor((clockMs - container.startsMs) / 60_000)
  const since = minutes < 1 ? 'Up 30 seconds' : minutes === 1 ? 'Up About a minute' : `Up ${minutes} minutes`
  if (container.healthyMs === null) return since
  return `${since} (${container.healthyMs <= clockMs ? 'healthy' : 'health: starting'})`
}

function simulateDockerPs(estate: Estate, host: string, args: readonly string[]): Exit {
  const all = args.includes('--all') || args.includes('-a')
  const filters = args.flatMap((word, i) => (word === '--filter' || word === '-f' ? [args[i + 1] ?? ''] : []))
  const format = args[args.indexOf('--format') + 1] ?? '{{.Names}}'
  const lines = Object.entries(listContainersOnHost(estate, host))
    .filter(([, container]) => all || container.exitCode === null)
    .filter(([name, container]) =>
      filters.every(filter => matchesPsFilter(filter, name, container, estate.clockMs)),
    )
    .map(([name, container]) =>
      format
        .replaceAll('{{.Names}}', name)
        .replaceAll('{{.Image}}', container.image)
        .replaceAll('{{.Status}}', formatContainerStatus(container, estate.clockMs)),
    )
  return exit(0, lines.map(text => `${text}\n`).join(''))
}

function matchesPsFilter(filter: string, name: string, container: TwinContainer, clockMs: number): boolean {
  const [key, value] = [filter.slice(0, filter.indexOf('=')), filter.slice(filter.indexOf('=') + 1)]
  // Docker matches the pattern against the name both with and without its leading slash.
  if (key === 'name') return new RegExp(value).test(name) || new RegExp(value).test(`/${name}`)
  if (key === 'health') return formatContainerStatus(container, clockMs).includes(`(${value})`)
  if (key === 'label')
    return value.includes('=')
      ? container.labels[value.split('=')[0] ?? ''] === value.slice(value.indexOf('=') + 1)
      : value in container.labels
  return true
}

function simulateDockerInspect(estate: Estate, host: string, args: readonly string[]): Exit {
  const name = args.at(-1) ?? ''
  const container = listContainersOnHost(estate, host)[name]
  if (!container) return exit(1, '\n', `Error: No such container: ${name}\n`)
  const format = args[args.indexOf('--format') + 1] ?? ''
  const status =
    container.exitCode !== null ? 'exited' : container.startsMs > estate.clockMs ? 'created' : 'running'
  const text = format
    .replaceAll('{{json .State.Status}}', JSON.stringify(status))
    .replaceAll('{{json .Config.Image}}', JSON.stringify(container.image))
    .replaceAll('{{json .Config.Labels}}', JSON.stringify(container.labels))
    .replaceAll('{{.Config.Image}}', container.image)
  return exit(0, `${text}\n`)
}

function simulateDockerRm(estate: Estate, host: string, args: readonly string[]): Exit {
  const name = args.at(-1) ?? ''
  const { containers } = ensureEngineState(estate, host)
  const existing = containers[name]
  if (!existing) return exit(1, '', `Error: No such container: ${name}\n`)
  const forced = args.some(word => /^(--force|-[a-z]*f[a-z]*)$/.test(word))
  if (existing.exitCode === null && !forced)
    return exit(
      1,
      '',
      `Error response from daemon: You cannot remove a running container ${name}. Stop the container before attempting removal or force remove\n`,
    )
  Reflect.deleteProperty(containers, name)
  return exit(0, `${name}\n`)
}

function simulateDockerVolume(estate: Estate, host: string, args: readonly string[]): Exit | undefined {
  const name = args.at(-1) ?? ''
  const existing = peekEngine(estate, host).volumes[name]
  if (args[0] === 'create') {
    ensureEngineState(estate, host).volumes[name] ??= { driver: 'local', options: {}, files: {} }
    return exit(0, `${name}\n`)
  }
  if (args[0] === 'inspect') {
    if (!existing) return exit(1, '\n', `Error: No such volume: ${name}\n`)
    const inspected = {
      CreatedAt: '2024-01-01T00:00:00Z',
      Driver: existing.driver,
      Labels: null,
      Mountpoint: `/var/lib/docker/volumes/${name}/_data`,
      Name: name,
      Options: existing.options,
      Scope: 'local',
    }
    return exit(0, `${JSON.stringify(inspected)}\n`)
  }
  if (args[0] === 'rm') {
    if (!existing) return exit(1, '', `Error: No such volume: ${name}\n`)
    Reflect.deleteProperty(ensureEngineState(estate, host).volumes, name)
    return exit(0, `${name}\n`)
  }
  return undefined
}
