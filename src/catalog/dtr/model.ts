import type { Exit } from '../../plan/fact.ts'
import type { Line } from '../../hosts/session.ts'
import type { Estate, Model, Pending } from '../../twin/estate.ts'
import {
  containersOn,
  engineIsUp,
  engineState,
  engineVersion,
  nodeOf,
  peekEngine,
  type TwinContainer,
} from '../docker/estate.ts'
import { notFound, statusText } from '../docker/model.ts'
import { osOf } from '../os/bareHost.ts'
import { exit } from '../os/model.ts'
import { nobodyListens, request, secondsLine } from './modelApi.ts'
import { bootstrapper, marked } from './modelBootstrapper.ts'
import { dataLines, wipe } from './modelRepair.ts'
import { copiesOn, imagesOn, keepTags } from './modelStorage.ts'
import { pingOf, replicaOn, stamp, twinDtr } from './state.ts'

/** Simulates DTR's installer, its HTTP API and the shell scripts in scripts.ts. */
export const model: Model = (line, host, estate) => {
  const [program, ...args] = line.argv
  if (program === 'docker' && args.includes('run') && args.some(word => /(^|\/)dtr:\d/.test(word)))
    return bootstrapper(line, estate)
  if (program === 'curl') return overHttp(args, line.stdin ?? '', host, estate)
  if (program !== 'sh' || args[0] !== '-c') return undefined
  const scriptName = args[2] ?? ''
  return scriptName.startsWith('runbook-dtr-')
    ? script(scriptName, args.slice(3), line, host, estate)
    : undefined
}

function script(
  scriptName: string,
  args: readonly string[],
  line: Line,
  host: string,
  estate: Estate,
): Exit | Pending | undefined {
  const stdin = line.stdin ?? ''
  switch (scriptName) {
    case 'runbook-dtr-cluster':
    case 'runbook-dtr-unknown':
    case 'runbook-dtr-settings':
    case 'runbook-dtr-keep':
    case 'runbook-dtr-images':
    case 'runbook-dtr-storekey':
    case 'runbook-dtr-api':
      if (!osOf(estate, host).curl) return notFound('curl')
      return api(scriptName, args, stdin, host, estate)
  }
  if (scriptName === 'runbook-dtr-steady') return { tookMs: 35_000, finish: () => exit(0) }
  if (scriptName === 'runbook-dtr-mark')
    return exit(0, estate.hosts[host]?.files[`/run/runbook-dtr-${args[0] ?? ''}`] ? 'ours\n' : 'none\n')
  if (scriptName === 'runbook-dtr-webcertificate')
    return replicaOn(estate, host, Number(args[0])) === undefined
      ? exit(4, '', 'nothing answers with a certificate\n')
      : exit(
          0,
          `notAfter=${twinDtr(estate)?.certificateEnds ?? 'Jan  1 00:00:00 2031 GMT'}\nnames=DNS:dtr.example.com\nend=1\n`,
        )
  if (engineVersion(estate, host) === undefined) return notFound('docker')
  if (!engineIsUp(estate, host))
    return exit(
      1,
      '',
      'Cannot connect to the Docker daemon at unix:///var/run/docker.sock. Is the docker daemon running?\n',
    )
  switch (scriptName) {
    case 'runbook-dtr-replica':
      return parts(host, estate)
    case 'runbook-dtr-used':
      return exit(0, 'end\n')
    case 'runbook-dtr-sweep':
      return sweepAway(host, estate)
    case 'runbook-dtr-mount': {
      const options = peekEngine(estate, host).volumes[`dtr-registry-nfs-${args[0] ?? ''}`]?.options['o']
      return exit(0, `${options === undefined ? 'none=1' : `options=${options}`}\nend=1\n`)
    }
    case 'runbook-dtr-copied':
      return copiesOn(args, host, estate)
    case 'runbook-dtr-ports':
      return frontLines(host, estate)
    case 'runbook-dtr-image':
      clearHelper(estate, host)
      return {
        tookMs: 20_000,
        finish: () => exit(0, `Status: Downloaded newer image for ${args[0] ?? ''}\n`),
      }
    case 'runbook-dtr-install':
    case 'runbook-dtr-restore':
    case 'runbook-dtr-join':
      return marked(line, host, estate)
    case 'runbook-dtr-clear': {
      const { containers } = engineState(estate, host)
      const left = containers['dtr-phase2']
      if (left?.exitCode === null) return exit(3, '', 'runbook: dtr-phase2 runs\n')
      Reflect.deleteProperty(containers, 'dtr-phase2')
      return exit(0)
    }
    case 'runbook-dtr-data':
      return dataLines(estate, host, args[0] ?? '')
    case 'runbook-dtr-wipe':
      return wipe(estate, host, args[0] ?? '')
    case 'runbook-dtr-anew': {
      const known = api('runbook-dtr-unknown', args.slice(1), stdin, host, estate)
      return known.code === 3 && args[0] === 'ours'
        ? bootstrapper({ ...line, argv: args.slice(3) }, estate)
        : known
    }
    case 'runbook-dtr-leave': {
      const known = api('runbook-dtr-unknown', args, stdin, host, estate)
      return known.code === 3 ? bootstrapper({ ...line, argv: args.slice(2) }, estate) : known
    }
    case 'runbook-dtr-login':
      return request(estate, host, Number(args[0]), stdin, 'GET', '/api/v0/meta/cluster_status')?.code === 200
        ? exit(0)
        : bootstrapper({ ...line, argv: args.slice(1) }, estate)
    case 'runbook-dtr-try': {
      const ended = bootstrapper({ ...line, argv: args }, estate)
      return 'finish' in ended ? ended : { ...ended, code: 0 }
    }
    case 'runbook-dtr-start':
    case 'runbook-dtr-restart':
      return start(args[0] ?? '', host, estate)
  }
  return undefined
}

/** Removes the dtr-phase2 container if it has exited. */
function clearHelper(estate: Estate, host: string): void {
  const { containers } = engineState(estate, host)
  const helper = containers['dtr-phase2']
  if (helper && helper.exitCode !== null) Reflect.deleteProperty(containers, 'dtr-phase2')
}

function parts(host: string, estate: Estate): Exit {
  const names = Object.entries(containersOn(estate, host))
    .filter(([name]) => name.includes('dtr-'))
    .map(
      ([name, container]) =>
        `${name}|${container.labels['com.docker.dtr.version'] ?? ''}|${statusText(container, estate.clockMs)}|${stamp(container.startsMs).slice(0, 19).replace('T', ' ')} +0000 UTC|${portsOf(name, container, estate)}\n`,
    )
  const volumes = Object.keys(peekEngine(estate, host).volumes)
    .filter(name => name.includes('dtr-'))
    .map(name => `${name}\n`)
  return exit(0, `${names.join('')}volumes\n${volumes.join('')}end\n`)
}

function sweepAway(host: string, estate: Estate): Exit {
  const { containers, volumes } = engineState(estate, host)
  if (containers['dtr-phase2']?.exitCode === null)
    return exit(3, '', 'runbook: dtr-phase2 runs: a bootstrapper is at work\n')
  for (const kind of [containers, volumes])
    for (const name of Object.keys(kind))
      if (/^dtr-([a-z-]+-[0-9a-f]{12}|phase2)$/.test(name)) Reflect.deleteProperty(kind, name)
  const left = Object.keys(estate.hosts).some(name =>
    Object.keys(peekEngine(estate, name).containers).some(container =>
      container.startsWith('dtr-rethinkdb-'),
    ),
  )
  // Removing the last member also deletes the database.
  if (!left) Reflect.deleteProperty(estate.shared, 'dtr')
  return exit(0)
}

function frontLines(host: string, estate: Estate): Exit {
  const lines = Object.entries(containersOn(estate, host)).flatMap(([name, container]) =>
    name.startsWith('dtr-nginx-') ? [`${name}|${container.image}|${portsOf(name, container, estate)}\n`] : [],
  )
  return exit(0, `${lines.join('')}end\n`)
}

/** Formats the Ports column of `docker ps`. Only a replica's nginx container publishes ports. */
function portsOf(name: string, { exitCode }: TwinContainer, estate: Estate): string {
  const known = twinDtr(estate)?.members[name.replace('dtr-nginx-', '')]
  return exitCode === null && known
    ? `0.0.0.0:${known.httpPort}->80/tcp, 0.0.0.0:${known.httpsPort}->443/tcp`
    : ''
}

function start(id: string, host: string, estate: Estate): Exit | Pending {
  const replicaContainers = Object.entries(engineState(estate, host).containers).filter(
    ([name]) => name.startsWith('dtr-') && name.endsWith(`-${id}`),
  )
  if (replicaContainers.length === 0)
    return exit(3, '', `runbook: no container of replica ${id} is on this host\n`)
  if (nodeOf(estate, host)?.node.availability === 'drain')
    return exit(1, '', 'Error response from daemon: network dtr-ol not found\n')
  return {
    tookMs: 15_000,
    finish: current => {
      for (const [name] of replicaContainers) {
        const container = engineState(current, host).containers[name]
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

function api(scriptName: string, args: readonly string[], stdin: string, host: string, estate: Estate): Exit {
  if (scriptName === 'runbook-dtr-api') {
    const [method = '', port = '', path = '', codes = ''] = args
    const answer = request(estate, host, Number(port), stdin, method, path)
    if (!answer) return nobodyListens(Number(port))
    return codes.split(' ').includes(String(answer.code))
      ? exit(0)
      : exit(22, '', `${answer.body}\n${answer.code}\n`)
  }
  if (scriptName === 'runbook-dtr-images') return imagesOn(args, stdin, host, estate)
  const port = Number(args[0])
  if (scriptName === 'runbook-dtr-storekey') {
    const [wanted = '', ...login] = stdin.split('\n')
    const answer = request(estate, host, port, login.join('\n'), 'GET', '/api/v0/admin/settings/registry')
    if (!answer) return nobodyListens(port)
    if (answer.code !== 200)
      return exit(22, '', `curl: (22) The requested URL returned error: ${answer.code}\n`)
    const storedKey = twinDtr(estate)?.storage['accesskey']
    return exit(
      0,
      `key=${storedKey === undefined ? 'none' : storedKey === wanted ? 'same' : 'other'}\nend=1\n`,
    )
  }
  if (scriptName === 'runbook-dtr-keep') return keepTags(port, stdin, host, estate)
  const get = (path: string) => request(estate, host, port, stdin, 'GET', path)
  const status = get('/api/v0/meta/cluster_status')
  if (!status)
    return {
      ...nobodyListens(port),
      stdout: scriptName === 'runbook-dtr-cluster' ? secondsLine(estate, host) : '',
    }
  if (scriptName === 'runbook-dtr-cluster')
    return exit(0, `${secondsLine(estate, host)}${status.body}\n${status.code}\n`)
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

function overHttp(args: readonly string[], stdin: string, host: string, estate: Estate): Exit | undefined {
  const address = args.at(-1) ?? ''
  const features = /^https:\/\/127\.0\.0\.1:(\d+)(\/api\/v0\/meta\/features)$/.exec(address)
  if (features) {
    if (!osOf(estate, host).curl) return notFound('curl')
    const port = Number(features[1])
    const answer = request(estate, host, port, stdin, 'GET', features[2] ?? '')
    return answer ? exit(0, `${answer.body}\n${answer.code}\n`) : nobodyListens(port)
  }
  const jobs = /^https:\/\/127\.0\.0\.1:(\d+)(\/api\/v0\/jobs\?.*)$/.exec(address)
  if (jobs) {
    const answer = request(estate, host, Number(jobs[1]), stdin, 'GET', jobs[2] ?? '')
    return answer ? exit(0, answer.body) : nobodyListens(Number(jobs[1]))
  }
  const found = /^https:\/\/127\.0\.0\.1:(\d+)(\/_ping|\/ca)$/.exec(address)
  if (!found || args.includes('runbook-ucp')) return undefined
  if (!osOf(estate, host).curl) return notFound('curl')
  const port = Number(found[1])
  const ping = pingOf(estate, host, port)
  if (!ping || replicaOn(estate, host, port) === undefined) return nobodyListens(port)
  if (found[2] === '/ca') return exit(0, twinDtr(estate)?.ca ?? '')
  return exit(0, `${JSON.stringify({ Error: ping.error, Healthy: ping.code === 200 })}\n\n${ping.code}\n`)
}
