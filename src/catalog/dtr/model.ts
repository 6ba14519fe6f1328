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
import { connectionRefusedExit, simulateApiRequest, unixTimeLine } from './modelApi.ts'
import { simulateBootstrapper, simulateRunScript } from './modelBootstrapper.ts'
import { simulateLastWriteScript, simulateReplicaWipe } from './modelRepair.ts'
import { simulateStorageComparison, simulateImageCheck, simulateStorageSwitch } from './modelStorage.ts'
import { simulatePing, findReplicaOnPort, formatSimulatedTime, twinDtr } from './state.ts'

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

function simulateScript(
  scriptName: string,
  args: readonly string[],
  line: CommandLine,
  host: string,
  estate: Estate,
): Exit | PendingCommand | undefined {
  const stdin = line.stdin ?? ''
  switch (scriptName) {
    case 'runbook-dtr-cluster':
    case 'runbook-dtr-unknown':
    case 'runbook-dtr-settings':
    case 'runbook-dtr-keep':
    case 'runbook-dtr-images':
    case 'runbook-dtr-storekey':
    case 'runbook-dtr-api':
      if (!getOsState(estate, host).curl) return commandNotFound('curl')
      return simulateApiScript(scriptName, args, stdin, host, estate)
  }
  if (scriptName === 'runbook-dtr-steady') return { tookMs: 35_000, finish: () => exit(0) }
  if (scriptName === 'runbook-dtr-mark')
    return exit(0, estate.hosts[host]?.files[`/run/runbook-dtr-${args[0] ?? ''}`] ? 'ours\n' : 'none\n')
  if (scriptName === 'runbook-dtr-webcertificate')
    return findReplicaOnPort(estate, host, Number(args[0])) === undefined
      ? exit(4, '', 'nothing answers with a certificate\n')
      : exit(
          0,
          `notAfter=${twinDtr(estate)?.certificateEnds ?? 'Jan  1 00:00:00 2031 GMT'}\nnames=DNS:dtr.example.com\nend=1\n`,
        )
  if (getEngineVersion(estate, host) === undefined) return commandNotFound('docker')
  if (!isEngineUp(estate, host))
    return exit(
      1,
      '',
      'Cannot connect to the Docker daemon at unix:///var/run/docker.sock. Is the docker daemon running?\n',
    )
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
      const left = containers['dtr-phase2']
      if (left?.exitCode === null) return exit(3, '', 'runbook: dtr-phase2 runs\n')
      Reflect.deleteProperty(containers, 'dtr-phase2')
      return exit(0)
    }
    case 'runbook-dtr-data':
      return simulateLastWriteScript(estate, host, args[0] ?? '')
    case 'runbook-dtr-wipe':
      return simulateReplicaWipe(estate, host, args[0] ?? '')
    case 'runbook-dtr-anew': {
      const known = simulateApiScript('runbook-dtr-unknown', args.slice(1), stdin, host, estate)
      return known.code === 3 && args[0] === 'ours'
        ? simulateBootstrapper({ ...line, argv: args.slice(3) }, estate)
        : known
    }
    case 'runbook-dtr-leave': {
      const known = simulateApiScript('runbook-dtr-unknown', args, stdin, host, estate)
      return known.code === 3 ? simulateBootstrapper({ ...line, argv: args.slice(2) }, estate) : known
    }
    case 'runbook-dtr-login':
      return simulateApiRequest(estate, host, Number(args[0]), stdin, 'GET', '/api/v0/meta/cluster_status')
        ?.code === 200
        ? exit(0)
        : simulateBootstrapper({ ...line, argv: args.slice(1) }, estate)
    case 'runbook-dtr-try': {
      const ended = simulateBootstrapper({ ...line, argv: args }, estate)
      return 'finish' in ended ? ended : { ...ended, code: 0 }
    }
    case 'runbook-dtr-start':
    case 'runbook-dtr-restart':
      return simulateStart(args[0] ?? '', host, estate)
  }
  return undefined
}

/** Removes the dtr-phase2 container if it has exited. */
function removeExitedInstallerContainer(estate: Estate, host: string): void {
  const { containers } = ensureEngineState(estate, host)
  const helper = containers['dtr-phase2']
  if (helper && helper.exitCode !== null) Reflect.deleteProperty(containers, 'dtr-phase2')
}

function simulateReplicaListing(host: string, estate: Estate): Exit {
  const containerLines = Object.entries(listContainersOnHost(estate, host))
    .filter(([name]) => name.includes('dtr-'))
    .map(
      ([name, container]) =>
        `${name}|${container.labels['com.docker.dtr.version'] ?? ''}|${formatContainerStatus(container, estate.clockMs)}|${formatSimulatedTime(container.startsMs).slice(0, 19).replace('T', ' ')} +0000 UTC|${formatPublishedPorts(name, container, estate)}\n`,
    )
  const volumes = Object.keys(peekEngine(estate, host).volumes)
    .filter(name => name.includes('dtr-'))
    .map(name => `${name}\n`)
  return exit(0, `${containerLines.join('')}volumes\n${volumes.join('')}end\n`)
}

function simulateRemovingAllDtrParts(host: string, estate: Estate): Exit {
  const { containers, volumes } = ensureEngineState(estate, host)
  if (containers['dtr-phase2']?.exitCode === null)
    return exit(3, '', 'runbook: dtr-phase2 runs: a bootstrapper is at work\n')
  for (const objectsByName of [containers, volumes])
    for (const name of Object.keys(objectsByName))
      if (/^dtr-([a-z-]+-[0-9a-f]{12}|phase2)$/.test(name)) Reflect.deleteProperty(objectsByName, name)
  const hasReplicaElsewhere = Object.keys(estate.hosts).some(name =>
    Object.keys(peekEngine(estate, name).containers).some(container =>
      container.startsWith('dtr-rethinkdb-'),
    ),
  )
  // Removing the last member also deletes the database.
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

/** Formats the Ports column of `docker ps`. Only a replica's nginx container publishes ports. */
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
      const known = twinDtr(current)?.members[id]
      if (known) Reflect.deleteProperty(known, 'downFromMs')
      if (known) Reflect.deleteProperty(known, 'staleMount')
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
    const [method = '', port = '', path = '', codes = ''] = args
    const answer = simulateApiRequest(estate, host, Number(port), stdin, method, path)
    if (!answer) return connectionRefusedExit(Number(port))
    return codes.split(' ').includes(String(answer.code))
      ? exit(0)
      : exit(22, '', `${answer.body}\n${answer.code}\n`)
  }
  if (scriptName === 'runbook-dtr-images') return simulateImageCheck(args, stdin, host, estate)
  const port = Number(args[0])
  if (scriptName === 'runbook-dtr-storekey') {
    const [wanted = '', ...login] = stdin.split('\n')
    const answer = simulateApiRequest(
      estate,
      host,
      port,
      login.join('\n'),
      'GET',
      '/api/v0/admin/settings/registry',
    )
    if (!answer) return connectionRefusedExit(port)
    if (answer.code !== 200)
      return exit(22, '', `curl: (22) The requested URL returned error: ${answer.code}\n`)
    const storedKey = twinDtr(estate)?.storage['accesskey']
    return exit(
      0,
      `key=${storedKey === undefined ? 'none' : storedKey === wanted ? 'same' : 'other'}\nend=1\n`,
    )
  }
  if (scriptName === 'runbook-dtr-keep') return simulateStorageSwitch(port, stdin, host, estate)
  const get = (path: string) => simulateApiRequest(estate, host, port, stdin, 'GET', path)
  const status = get('/api/v0/meta/cluster_status')
  if (!status)
    return {
      ...connectionRefusedExit(port),
      stdout: scriptName === 'runbook-dtr-cluster' ? unixTimeLine(estate, host) : '',
    }
  if (scriptName === 'runbook-dtr-cluster')
    return exit(0, `${unixTimeLine(estate, host)}${status.body}\n${status.code}\n`)
  if (scriptName === 'runbook-dtr-unknown') {
    if (status.code !== 200) return exit(22, '', `${status.body}\n${status.code}\n`)
    const known = twinDtr(estate)?.members[args[1] ?? ''] !== undefined
    return known
      ? exit(3, '', `runbook: the registry already knows replica ${args[1] ?? ''}, and it is not healthy.\n`)
      : exit(0)
  }
  const responses = [
    '/api/v0/meta/settings',
    '/api/v0/admin/settings/registry',
    '/api/v0/repositories?pageSize=1',
  ].map(get)
  return exit(
    0,
    `${responses.map(response => `${response?.body ?? ''}\n${response?.code ?? 0}\n`).join('')}end\n`,
  )
}

function simulateCurl(
  args: readonly string[],
  stdin: string,
  host: string,
  estate: Estate,
): Exit | undefined {
  const address = args.at(-1) ?? ''
  const features = /^https:\/\/127\.0\.0\.1:(\d+)(\/api\/v0\/meta\/features)$/.exec(address)
  if (features) {
    if (!getOsState(estate, host).curl) return commandNotFound('curl')
    const port = Number(features[1])
    const answer = simulateApiRequest(estate, host, port, stdin, 'GET', features[2] ?? '')
    return answer ? exit(0, `${answer.body}\n${answer.code}\n`) : connectionRefusedExit(port)
  }
  const jobs = /^https:\/\/127\.0\.0\.1:(\d+)(\/api\/v0\/jobs\?.*)$/.exec(address)
  if (jobs) {
    const answer = simulateApiRequest(estate, host, Number(jobs[1]), stdin, 'GET', jobs[2] ?? '')
    return answer ? exit(0, answer.body) : connectionRefusedExit(Number(jobs[1]))
  }
  const found = /^https:\/\/127\.0\.0\.1:(\d+)(\/_ping|\/ca)$/.exec(address)
  if (!found || args.includes('runbook-ucp')) return undefined
  if (!getOsState(estate, host).curl) return commandNotFound('curl')
  const port = Number(found[1])
  const ping = simulatePing(estate, host, port)
  if (!ping || findReplicaOnPort(estate, host, port) === undefined) return connectionRefusedExit(port)
  if (found[2] === '/ca') return exit(0, twinDtr(estate)?.ca ?? '')
  return exit(0, `${JSON.stringify({ Error: ping.error, Healthy: ping.code === 200 })}\n\n${ping.code}\n`)
}
