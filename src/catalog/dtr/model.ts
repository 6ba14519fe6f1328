import type { Exit } from '../../plan/fact.ts'
import type { CommandLine } from '../../hosts/session.ts'
import type { Estate, CommandModel, PendingCommand } from '../../twin/estate.ts'
import {
  listContainersOnHost,
  isEngineUp,
  ensureEngineState,
  getEngineVersion,
  findNodeOfHost,
  peekEngine,
  type TwinContainer,
} from '../docker/estate.ts'
import { commandNotFound, formatContainerStatus } from '../docker/model.ts'
import { getOsState } from '../os/bareHost.ts'
import { exit } from '../os/model.ts'
import { deleteKeysWhere } from '../ucp/estate.ts'
import { connectionRefusedExit, simulateApiRequest, httpErrorExit } from './modelApi.ts'
import { simulateBootstrapper, simulateRunScript } from './modelBootstrapper.ts'
import { simulateLastWriteScript, simulateReplicaWipe } from './modelRepair.ts'
import { simulateStorageComparison, simulateImageCheck, simulateStorageSwitch } from './modelStorage.ts'
import { simulatePing, findReplicaOnPort, formatSimulatedTime, twinDtr, hostUnixTime } from './state.ts'
import { removeExitedInstallerContainer } from './modelReplica.ts'
import { SETTINGS_PATHS } from './shortcuts.ts'

/** Simulates DTR's installer, its HTTP API and the shell scripts in scripts.ts. */
export const dtrModel: CommandModel = (line, host, estate) => {
  const [program, ...args] = line.argv
  if (program === 'docker' && args.includes('run') && args.some(word => /(^|\/)dtr:\d/.test(word)))
    return simulateBootstrapper(line, estate)
  if (program === 'curl') return simulateCurl(args, line.stdin ?? '', host, estate)
  if (program !== 'sh' || args[0] !== '-c') return undefined
  const scriptName = args[2] ?? ''
  return scriptName.startsWith('runbook-dtr-')
    ? simulateScript(scriptName, args.slice(3), line, host, estate)
    : undefined
}

const API_SCRIPTS = ['cluster', 'unknown', 'settings', 'keep', 'images', 'storekey', 'api'].map(
  name => `runbook-dtr-${name}`,
)

const DAEMON_DOWN_ERROR =
  'Cannot connect to the Docker daemon at unix:///var/run/docker.sock. Is the docker daemon running?\n'

function simulateScript(
  scriptName: string,
  args: readonly string[],
  line: CommandLine,
  host: string,
  estate: Estate,
): Exit | PendingCommand | undefined {
  const stdin = line.stdin ?? ''
  if (API_SCRIPTS.includes(scriptName)) {
    if (!getOsState(estate, host).curl) return commandNotFound('curl')
    return simulateApiScript(scriptName, args, stdin, host, estate)
  }
  if (scriptName === 'runbook-dtr-steady') return { tookMs: 35_000, finish: () => exit(0) }
  if (scriptName === 'runbook-dtr-mark')
    return exit(0, estate.hosts[host]?.files[`/run/runbook-dtr-${args[0] ?? ''}`] ? 'ours\n' : 'none\n')
  if (scriptName === 'runbook-dtr-webcertificate') {
    if (findReplicaOnPort(estate, host, Number(args[0])) === undefined)
      return exit(4, '', 'nothing answers with a certificate\n')
    const expiry = twinDtr(estate)?.certificateEnds ?? 'Jan  1 00:00:00 2031 GMT'
    return exit(0, `notAfter=${expiry}\nnames=DNS:dtr.example.com\nend=1\n`)
  }
  if (getEngineVersion(estate, host) === undefined) return commandNotFound('docker')
  if (!isEngineUp(estate, host)) return exit(1, '', DAEMON_DOWN_ERROR)
  switch (scriptName) {
    case 'runbook-dtr-replica':
      return simulateReplicaListing(host, estate)
    case 'runbook-dtr-used':
      return exit(0, 'end\n')
    case 'runbook-dtr-sweep':
      return simulateRemovingAllDtrParts(host, estate)
    case 'runbook-dtr-mount': {
      const options = peekEngine(estate, host).volumes[`dtr-registry-nfs-${args[0] ?? ''}`]?.options['o']
      return exit(0, `${options === undefined ? 'none=1' : `options=${options}`}\nend=1\n`)
    }
    case 'runbook-dtr-copied':
      return simulateStorageComparison(args, host, estate)
    case 'runbook-dtr-ports':
      return simulatePortListing(host, estate)
    case 'runbook-dtr-image':
      removeExitedInstallerContainer(estate, host)
      return {
        tookMs: 20_000,
        finish: () => exit(0, `Status: Downloaded newer image for ${args[0] ?? ''}\n`),
      }
    case 'runbook-dtr-install':
    case 'runbook-dtr-restore':
    case 'runbook-dtr-join':
      return simulateRunScript(line, host, estate)
    case 'runbook-dtr-clear': {
      const { containers } = ensureEngineState(estate, host)
      const helper = containers['dtr-phase2']
      if (helper?.exitCode === null) return exit(3, '', 'runbook: dtr-phase2 runs\n')
      Reflect.deleteProperty(containers, 'dtr-phase2')
      return exit(0)
    }
    case 'runbook-dtr-data':
      return simulateLastWriteScript(estate, host, args[0] ?? '')
    case 'runbook-dtr-wipe':
      return simulateReplicaWipe(estate, host, args[0] ?? '')
    case 'runbook-dtr-anew': {
      const notMemberResult = simulateApiScript('runbook-dtr-unknown', args.slice(1), stdin, host, estate)
      return notMemberResult.code === 3 && args[0] === 'ours'
        ? simulateBootstrapper({ ...line, argv: args.slice(3) }, estate)
        : notMemberResult
    }
    case 'runbook-dtr-leave': {
      const notMemberResult = simulateApiScript('runbook-dtr-unknown', args, stdin, host, estate)
      return notMemberResult.code === 3
        ? simulateBootstrapper({ ...line, argv: args.slice(2) }, estate)
        : notMemberResult
    }
    case 'runbook-dtr-login':
      return simulateApiRequest(estate, host, Number(args[0]), stdin, 'GET', '/api/v0/meta/cluster_status')
        ?.code === 200
        ? exit(0)
        : simulateBootstrapper({ ...line, argv: args.slice(1) }, estate)
    case 'runbook-dtr-try': {
      const result = simulateBootstrapper({ ...line, argv: args }, estate)
      return 'finish' in result ? result : { ...result, code: 0 }
    }
    case 'runbook-dtr-start':
    case 'runbook-dtr-restart':
      return simulateStart(args[0] ?? '', host, estate)
  }
  return undefined
}

function simulateReplicaListing(host: string, estate: Estate): Exit {
  const containerLines = Object.entries(listContainersOnHost(estate, host))
    .filter(([name]) => name.includes('dtr-'))
    .map(([name, container]) => {
      const version = container.labels['com.docker.dtr.version'] ?? ''
      const status = formatContainerStatus(container, estate.clockMs)
      const createdAt = `${formatSimulatedTime(container.startsMs).slice(0, 19).replace('T', ' ')} +0000 UTC`
      return [name, version, status, createdAt, formatPublishedPorts(name, container, estate)].join('|')
    })
  const volumeNames = Object.keys(peekEngine(estate, host).volumes).filter(name => name.includes('dtr-'))
  return exit(0, [...containerLines, 'volumes', ...volumeNames, 'end\n'].join('\n'))
}

function simulateRemovingAllDtrParts(host: string, estate: Estate): Exit {
  const { containers, volumes } = ensureEngineState(estate, host)
  if (containers['dtr-phase2']?.exitCode === null)
    return exit(3, '', 'runbook: dtr-phase2 runs: a bootstrapper is at work\n')
  const isDtrResource = (name: string): boolean => /^dtr-([a-z-]+-[0-9a-f]{12}|phase2)$/.test(name)
  deleteKeysWhere(containers, isDtrResource)
  deleteKeysWhere(volumes, isDtrResource)
  const hasReplicaElsewhere = Object.keys(estate.hosts).some(name =>
    Object.keys(peekEngine(estate, name).containers).some(container =>
      container.startsWith('dtr-rethinkdb-'),
    ),
  )
  // DTR's database is gone once no simulated host has a replica left.
  if (!hasReplicaElsewhere) Reflect.deleteProperty(estate.shared, 'dtr')
  return exit(0)
}

function simulatePortListing(host: string, estate: Estate): Exit {
  const lines = Object.entries(listContainersOnHost(estate, host)).flatMap(([name, container]) =>
    name.startsWith('dtr-nginx-')
      ? [`${name}|${container.image}|${formatPublishedPorts(name, container, estate)}\n`]
      : [],
  )
  return exit(0, `${lines.join('')}end\n`)
}

/** Formats the Ports column of `docker ps`. Of DTR's containers, only nginx publishes ports. */
function formatPublishedPorts(name: string, { exitCode }: TwinContainer, estate: Estate): string {
  const replica = twinDtr(estate)?.members[name.replace('dtr-nginx-', '')]
  return exitCode === null && replica
    ? `0.0.0.0:${replica.httpPort}->80/tcp, 0.0.0.0:${replica.httpsPort}->443/tcp`
    : ''
}

function simulateStart(id: string, host: string, estate: Estate): Exit | PendingCommand {
  const replicaContainers = Object.entries(ensureEngineState(estate, host).containers).filter(
    ([name]) => name.startsWith('dtr-') && name.endsWith(`-${id}`),
  )
  if (replicaContainers.length === 0)
    return exit(3, '', `runbook: no container of replica ${id} is on this host\n`)
  if (findNodeOfHost(estate, host)?.node.availability === 'drain')
    return exit(1, '', 'Error response from daemon: network dtr-ol not found\n')
  return {
    tookMs: 15_000,
    finish: current => {
      for (const [name] of replicaContainers) {
        const container = ensureEngineState(current, host).containers[name]
        if (container)
          Object.assign(container, {
            exitCode: null,
            startsMs: current.clockMs,
            healthyMs: container.healthyMs === null ? null : current.clockMs + 20_000,
          })
      }
      const member = twinDtr(current)?.members[id]
      delete member?.downFromMs
      delete member?.staleMount
      return exit(0, replicaContainers.map(([name]) => `${name}\n`).join(''))
    },
  }
}

function simulateApiScript(
  scriptName: string,
  args: readonly string[],
  stdin: string,
  host: string,
  estate: Estate,
): Exit {
  if (scriptName === 'runbook-dtr-api') {
    const [method = '', port = '', path = '', successCodes = ''] = args
    const response = simulateApiRequest(estate, host, Number(port), stdin, method, path)
    if (!response) return connectionRefusedExit(Number(port))
    return successCodes.split(' ').includes(String(response.code)) ? exit(0) : httpErrorExit(response)
  }
  if (scriptName === 'runbook-dtr-images') return simulateImageCheck(args, stdin, host, estate)
  const [portText, replicaId = ''] = args
  const port = Number(portText)
  const get = (path: string, login = stdin) => simulateApiRequest(estate, host, port, login, 'GET', path)
  if (scriptName === 'runbook-dtr-storekey') {
    const [wantedKey = '', ...loginLines] = stdin.split('\n')
    const response = get('/api/v0/admin/settings/registry', loginLines.join('\n'))
    if (!response) return connectionRefusedExit(port)
    if (response.code !== 200)
      return exit(22, '', `curl: (22) The requested URL returned error: ${response.code}\n`)
    const storedKey = twinDtr(estate)?.storage['accesskey']
    if (storedKey === undefined) return exit(0, 'key=none\nend=1\n')
    return exit(0, `key=${storedKey === wantedKey ? 'same' : 'other'}\nend=1\n`)
  }
  if (scriptName === 'runbook-dtr-keep') return simulateStorageSwitch(port, stdin, host, estate)
  const status = get('/api/v0/meta/cluster_status')
  const timeLine = scriptName === 'runbook-dtr-cluster' ? `${hostUnixTime(estate, host)}\n` : ''
  if (!status) return { ...connectionRefusedExit(port), stdout: timeLine }
  if (scriptName === 'runbook-dtr-cluster') return exit(0, `${timeLine}${status.body}\n${status.code}\n`)
  if (scriptName === 'runbook-dtr-unknown') {
    if (status.code !== 200) return httpErrorExit(status)
    if (twinDtr(estate)?.members[replicaId] === undefined) return exit(0)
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
  estate: Estate,
): Exit | undefined {
  const [, portText, path = ''] = /^https:\/\/127\.0\.0\.1:(\d+)(\/.*)$/.exec(args.at(-1) ?? '') ?? []
  const port = Number(portText)
  if (path === '/api/v0/meta/features') {
    if (!getOsState(estate, host).curl) return commandNotFound('curl')
    const response = simulateApiRequest(estate, host, port, stdin, 'GET', path)
    return response ? exit(0, `${response.body}\n${response.code}\n`) : connectionRefusedExit(port)
  }
  if (path.startsWith('/api/v0/jobs?')) {
    const response = simulateApiRequest(estate, host, port, stdin, 'GET', path)
    return response ? exit(0, response.body) : connectionRefusedExit(port)
  }
  if (!['/_ping', '/ca'].includes(path) || args.includes('runbook-ucp')) return undefined
  if (!getOsState(estate, host).curl) return commandNotFound('curl')
  const ping = simulatePing(estate, host, port)
  if (!ping) return connectionRefusedExit(port)
  if (path === '/ca') return exit(0, twinDtr(estate)?.ca ?? '')
  return exit(0, `${JSON.stringify({ Error: ping.error, Healthy: ping.code === 200 })}\n\n${ping.code}\n`)
}
