import type { CommandLine } from '../../hosts/commandLine.ts'
import { getOsState } from '../../os/bareHost.ts'
import { exit } from '../../os/exit.ts'
import { parseScriptCall } from '../../os/scriptCall.ts'
import type { Exit } from '../../plan/exit.ts'
import { SETTINGS_PATHS } from '../../products/dtr/shortcuts.ts'
import type { Simulation, Simulator, PendingCommand } from '../../simulator/simulation.ts'
import { commandNotFound, rejectUnlessEngineIsUp } from '../docker/errors.ts'
import { formatContainerStatus } from '../docker/simulator.ts'
import {
  listContainersOnHost,
  ensureEngineState,
  readEngineState,
  type SimulatedContainer,
} from '../state/docker.ts'
import {
  simulateDtrHealthCheck,
  findRunningReplicaIdOnPort,
  formatSimulatedTime,
  getSimulatedDtr,
  hostUnixTime,
  recordReplicaStopTime,
} from '../state/dtr.ts'
import { connectionRefusedExit, simulateApiRequest, httpErrorExit } from './api.ts'
import {
  simulateBootstrapper,
  simulateInstallerAndClearMarker,
  simulateGuardedInstallOrJoin,
} from './bootstrapper.ts'
import { simulateReadLastDatabaseWriteTime, simulateReplicaWipe } from './repair.ts'
import {
  removeExitedInstallerContainer,
  simulateReplicaStart,
  removeContainersAndVolumes,
} from './replica.ts'
import {
  simulateStorageComparison,
  simulateStorageMove,
  simulateImageCheck,
  simulateStorageSwitch,
} from './storage.ts'
import { simulateRouteTest } from './trust.ts'

export const dtrSimulator: Simulator = (line, host, simulation) => {
  const [program, ...args] = line.argv
  if (program === 'docker' && args.includes('run') && args.some(word => /(^|\/)dtr:\d/.test(word)))
    return simulateBootstrapper(line, simulation)
  if (program === 'curl') return simulateCurl(args, line.stdin ?? '', host, simulation)
  const script = parseScriptCall(line)
  if (!script?.name.startsWith('runbook-dtr-')) return undefined
  return simulateScript(script.name, script.args, line, host, simulation)
}

const API_SCRIPTS = ['cluster', 'unknown', 'settings', 'keep', 'images', 'storekey', 'api'].map(
  name => `runbook-dtr-${name}`,
)

function simulateScript(
  scriptName: string,
  args: readonly string[],
  line: CommandLine,
  host: string,
  simulation: Simulation,
): Exit | PendingCommand | undefined {
  const stdin = line.stdin ?? ''
  if (API_SCRIPTS.includes(scriptName)) {
    if (!getOsState(simulation, host).curl) return commandNotFound('curl')
    return simulateApiScript(scriptName, args, stdin, host, simulation)
  }
  if (scriptName === 'runbook-dtr-route')
    return getOsState(simulation, host).curl
      ? simulateRouteTest(simulation, host, args[0] ?? '')
      : commandNotFound('curl')
  if (scriptName === 'runbook-dtr-steady') return { tookMs: 35_000, finish: () => exit(0) }
  if (scriptName === 'runbook-dtr-mark')
    return exit(0, simulation.hosts[host]?.files[`/run/runbook-dtr-${args[0] ?? ''}`] ? 'ours\n' : 'none\n')
  if (scriptName === 'runbook-dtr-webcertificate') {
    if (findRunningReplicaIdOnPort(simulation, host, Number(args[0])) === undefined)
      return exit(4, '', 'no TLS server answers on the port of UCP\n')
    const expiry = getSimulatedDtr(simulation)?.certificateEnds ?? 'Jan  1 00:00:00 2031 GMT'
    return exit(0, `notAfter=${expiry}\nnames=DNS:dtr.example.com\nend=1\n`)
  }
  const engineError = rejectUnlessEngineIsUp(simulation, host)
  if (engineError) return engineError
  switch (scriptName) {
    case 'runbook-dtr-replica':
      return simulateReplicaListing(host, simulation)
    case 'runbook-dtr-used':
      return exit(0, 'end\n')
    case 'runbook-dtr-sweep':
      return simulateRemoveDtrContainersAndVolumes(host, simulation)
    case 'runbook-dtr-mount': {
      const { o, device = '' } =
        readEngineState(simulation, host).volumes[`dtr-registry-nfs-${args[0] ?? ''}`]?.options ?? {}
      return exit(0, `${o === undefined ? 'none=1' : `options=${o}\ndevice=${device}`}\nend=1\n`)
    }
    case 'runbook-dtr-copied':
      return simulateStorageComparison(args, host, simulation)
    case 'runbook-dtr-compare':
    case 'runbook-dtr-copy':
      return simulateStorageMove(args, host, simulation)
    case 'runbook-dtr-refusing': {
      const isRunning = findRunningReplicaIdOnPort(simulation, host, Number(args[1])) !== undefined
      if (isRunning && getSimulatedDtr(simulation)?.readOnly) return exit(0)
      const stderr =
        'runbook: two minutes after DTR was made read-only, a push does not get status 405 here\n'
      return exit(1, '', stderr)
    }
    case 'runbook-dtr-ports':
      return simulatePortListing(host, simulation)
    case 'runbook-dtr-image':
      removeExitedInstallerContainer(simulation, host)
      return {
        tookMs: 20_000,
        finish: () => exit(0, `Status: Downloaded newer image for ${args[0] ?? ''}\n`),
      }
    case 'runbook-dtr-install':
    case 'runbook-dtr-restore':
    case 'runbook-dtr-join':
      return simulateGuardedInstallOrJoin(line, host, simulation)
    case 'runbook-dtr-finish':
      return simulateInstallerAndClearMarker(line, host, simulation)
    case 'runbook-dtr-clear': {
      const { containers } = ensureEngineState(simulation, host)
      const helper = containers['dtr-phase2']
      if (helper?.exitCode === null)
        return exit(3, '', 'runbook: another DTR installer is running (container dtr-phase2)\n')
      Reflect.deleteProperty(containers, 'dtr-phase2')
      return exit(0)
    }
    case 'runbook-dtr-data':
      return simulateReadLastDatabaseWriteTime(simulation, host, args[0] ?? '')
    case 'runbook-dtr-wipe':
      return simulateReplicaWipe(simulation, host, args[0] ?? '')
    case 'runbook-dtr-anew': {
      const notMemberResult = simulateApiScript('runbook-dtr-unknown', args.slice(1), stdin, host, simulation)
      return notMemberResult.code === 3 && args[0] === 'ours'
        ? simulateBootstrapper({ ...line, argv: args.slice(3) }, simulation)
        : notMemberResult
    }
    case 'runbook-dtr-leave': {
      const notMemberResult = simulateApiScript('runbook-dtr-unknown', args, stdin, host, simulation)
      return notMemberResult.code === 3
        ? simulateBootstrapper({ ...line, argv: args.slice(2) }, simulation)
        : notMemberResult
    }
    case 'runbook-dtr-remove': {
      const [port = '', ids = '', ...command] = args
      const lookUp = (id: string) =>
        simulateApiScript('runbook-dtr-unknown', [port, id], stdin, host, simulation)
      const failure = ids
        .split(',')
        .map(lookUp)
        .find(({ code }) => code !== 0 && code !== 3)
      const listed = ids.split(',').filter(id => lookUp(id).code === 3)
      if (failure || listed.length === 0) return failure ?? exit(0)
      const argv = command.map(word => (word === ids ? listed.join(',') : word))
      return simulateBootstrapper({ ...line, argv }, simulation)
    }
    case 'runbook-dtr-login': {
      const [port, ...command] = args
      const status = simulateApiRequest(simulation, host, Number(port), stdin, '/api/v0/meta/cluster_status')
      return status?.code === 200 ? exit(0) : dtrSimulator({ ...line, argv: command }, host, simulation)
    }
    case 'runbook-dtr-prefer': {
      const [url = '', results = '', ...command] = args
      const balanced = command.with(command.indexOf('--ucp-url') + 1, url)
      const result =
        /^(open )+$/.test(results) && simulateBootstrapper({ ...line, argv: balanced }, simulation)
      return result && 'finish' in result
        ? result
        : simulateBootstrapper({ ...line, argv: command }, simulation)
    }
    case 'runbook-dtr-try': {
      const result = simulateBootstrapper({ ...line, argv: args }, simulation)
      return 'finish' in result ? result : { ...result, code: 0 }
    }
    case 'runbook-dtr-start':
      return simulateReplicaStart(args[0] ?? '', host, simulation)
    case 'runbook-dtr-restart':
      return simulateReplicaStart(args[0] ?? '', host, simulation, true)
  }
  return undefined
}

function simulateReplicaListing(host: string, simulation: Simulation): Exit {
  const containerLines = Object.entries(listContainersOnHost(simulation, host))
    .filter(([name]) => name.includes('dtr-'))
    .map(([name, container]) => {
      const version = container.labels['com.docker.dtr.version'] ?? ''
      const status = formatContainerStatus(container, simulation.clockMs)
      const createdAt = `${formatSimulatedTime(container.startsMs).slice(0, 19).replace('T', ' ')} +0000 UTC`
      return [name, version, status, createdAt, formatPublishedPorts(name, container, simulation)].join('|')
    })
  const volumeNames = Object.keys(readEngineState(simulation, host).volumes).filter(name =>
    name.includes('dtr-'),
  )
  return exit(0, [...containerLines, 'volumes', ...volumeNames, 'end\n'].join('\n'))
}

function simulateRemoveDtrContainersAndVolumes(host: string, simulation: Simulation): Exit {
  const engine = ensureEngineState(simulation, host)
  if (engine.containers['dtr-phase2']?.exitCode === null)
    return exit(3, '', 'runbook: a DTR installer is running (container dtr-phase2)\n')
  const isDtrResource = (name: string): boolean => /^dtr-([a-z-]+-[0-9a-f]{12}|phase2)$/.test(name)
  recordReplicaStopTime(simulation, host)
  removeContainersAndVolumes(engine, isDtrResource)
  const hasReplicaElsewhere = Object.keys(simulation.hosts).some(name =>
    Object.keys(readEngineState(simulation, name).containers).some(container =>
      container.startsWith('dtr-rethinkdb-'),
    ),
  )
  // DTR's database is gone once no simulated host has a replica left.
  if (!hasReplicaElsewhere) Reflect.deleteProperty(simulation.shared, 'dtr')
  return exit(0)
}

function simulatePortListing(host: string, simulation: Simulation): Exit {
  const lines = Object.entries(listContainersOnHost(simulation, host)).flatMap(([name, container]) =>
    name.startsWith('dtr-nginx-')
      ? [`${name}|${container.image}|${formatPublishedPorts(name, container, simulation)}\n`]
      : [],
  )
  return exit(0, `${lines.join('')}end\n`)
}

/** Formats the Ports column of `docker ps`. Of DTR's containers, only nginx publishes ports. */
function formatPublishedPorts(
  name: string,
  { exitCode }: SimulatedContainer,
  simulation: Simulation,
): string {
  const replica = getSimulatedDtr(simulation)?.members[name.replace('dtr-nginx-', '')]
  return exitCode === null && replica
    ? `0.0.0.0:${replica.httpPort}->80/tcp, 0.0.0.0:${replica.httpsPort}->443/tcp`
    : ''
}

function simulateApiScript(
  scriptName: string,
  args: readonly string[],
  stdin: string,
  host: string,
  simulation: Simulation,
): Exit {
  if (scriptName === 'runbook-dtr-api') {
    const [method = '', port = '', path = '', successCodes = ''] = args
    const response = simulateApiRequest(simulation, host, Number(port), stdin, path, method)
    if (!response) return connectionRefusedExit(Number(port))
    return successCodes.split(' ').includes(String(response.code)) ? exit(0) : httpErrorExit(response)
  }
  if (scriptName === 'runbook-dtr-images') return simulateImageCheck(args, stdin, host, simulation)
  const [portText, replicaId = ''] = args
  const port = Number(portText)
  const get = (path: string, login = stdin) => simulateApiRequest(simulation, host, port, login, path)
  if (scriptName === 'runbook-dtr-storekey') {
    const [wantedKey = '', ...loginLines] = stdin.split('\n')
    const response = get('/api/v0/admin/settings/registry', loginLines.join('\n'))
    if (!response) return connectionRefusedExit(port)
    if (response.code !== 200)
      return exit(22, '', `curl: (22) The requested URL returned error: ${response.code}\n`)
    const storedKey = getSimulatedDtr(simulation)?.storage['accesskey']
    if (storedKey === undefined) return exit(0, 'key=none\nend=1\n')
    return exit(0, `key=${storedKey === wantedKey ? 'same' : 'other'}\nend=1\n`)
  }
  if (scriptName === 'runbook-dtr-keep') return simulateStorageSwitch(port, stdin, host, simulation)
  const status = get('/api/v0/meta/cluster_status')
  const timeLine = scriptName === 'runbook-dtr-cluster' ? `${hostUnixTime(simulation, host)}\n` : ''
  if (!status) return { ...connectionRefusedExit(port), stdout: timeLine }
  if (scriptName === 'runbook-dtr-cluster') return exit(0, `${timeLine}${status.body}\n${status.code}\n`)
  if (scriptName === 'runbook-dtr-unknown') {
    if (status.code !== 200) return httpErrorExit(status)
    if (getSimulatedDtr(simulation)?.members[replicaId] === undefined) return exit(0)
    return exit(3, '', `runbook: the registry already knows replica ${replicaId}, and it is not healthy.\n`)
  }
  const responses = SETTINGS_PATHS.map(path => get(path))
  const output = responses.map(response => `${response?.body ?? ''}\n${response?.code ?? 0}\n`)
  return exit(0, `${output.join('')}end\n`)
}

function simulateCurl(
  args: readonly string[],
  stdin: string,
  host: string,
  simulation: Simulation,
): Exit | undefined {
  const [, portText, path = ''] = /^https:\/\/127\.0\.0\.1:(\d+)(\/.*)$/.exec(args.at(-1) ?? '') ?? []
  const port = Number(portText)
  if (path === '/api/v0/meta/features') {
    if (!getOsState(simulation, host).curl) return commandNotFound('curl')
    const response = simulateApiRequest(simulation, host, port, stdin, path)
    return response ? exit(0, `${response.body}\n${response.code}\n`) : connectionRefusedExit(port)
  }
  if (path.startsWith('/api/v0/jobs?')) {
    const response = simulateApiRequest(simulation, host, port, stdin, path)
    return response ? exit(0, response.body) : connectionRefusedExit(port)
  }
  if (!['/_ping', '/ca'].includes(path) || args.includes('runbook-ucp')) return undefined
  if (!getOsState(simulation, host).curl) return commandNotFound('curl')
  const ping = simulateDtrHealthCheck(simulation, host, port)
  if (!ping) return connectionRefusedExit(port)
  if (path === '/ca') return exit(0, getSimulatedDtr(simulation)?.ca ?? '')
  return exit(0, `${JSON.stringify({ Error: ping.error, Healthy: ping.code === 200 })}\n\n${ping.code}\n`)
}
