import type { Exit } from '../../plan/fact.ts'
import type { Estate, CommandModel } from '../../twin/estate.ts'
import { simulatePing } from '../dtr/state.ts'
import { getOsState } from '../os/bareHost.ts'
import { exit } from '../os/model.ts'
import { registryPaths } from '../registry/paths.ts'
import { simulateHttpStatus, getLoadedFiles } from '../registry/state.ts'
import { findControllerOnHost } from '../ucp/estate.ts'
import { sharedAddressModel } from './address/model.ts'
import { nginxPaths } from './nginxConfig.ts'
import { setSimulatedBalancer, getSimulatedBalancer } from './state.ts'
import { type ProgramName, programNames, programs } from './programs.ts'

/** Time that HAProxy's health checks need to settle a server's status (`inter 1s fall 2 rise 2`). */
const CHECKED_AFTER_MS = 2_000

/** Simulates balancer commands. An external balancer's members are stored in `estate.shared.balancer`, by product. */
export const balancerModel: CommandModel = (line, host, estate) => {
  const addressResult = sharedAddressModel(line, host, estate)
  if (addressResult) return addressResult
  const [program, ...args] = line.argv
  const scriptName = program === 'sh' && args[0] === '-c' ? (args[2] ?? '') : ''
  if (scriptName === 'runbook-install' && programNames.some(name => args.includes(name)))
    return simulateInstall(args.slice(3), host)
  const tested = programNames.find(name =>
    programs[name].testCommand.slice(0, 2).every((arg, i) => arg === line.argv[i]),
  )
  if (tested) return simulateConfigTest(estate, host, args.at(-1) ?? '', tested)
  const activated = programNames.find(name => args.at(-1) === `runbook-${name}-activate`)
  if (activated && scriptName === args.at(-1)) return simulateActivate(estate, host, activated)
  if (activated && scriptName === 'runbook-make-way') {
    const replaced = getOsState(estate, host).services[args[3] ?? '']
    if (!replaced) return exit(5, '', `Failed to stop ${args[3] ?? ''}.service\n`)
    replaced.active = false
    const result = simulateActivate(estate, host, activated)
    replaced.active = result.code !== 0
    replaced.enabled = replaced.active
    return result
  }
  if (scriptName === 'runbook-haproxy-state') return simulateShowStat(estate, host)
  if (scriptName === 'runbook-haproxy-idle')
    return isServiceRunning(estate, host, 'haproxy') ? exit(0) : exit(1)
  if (scriptName === 'runbook-haproxy-set') return simulateSetState(estate, host, args.slice(3))
  // Connections and steering are not simulated; only the final state of the servers is.
  if (scriptName === 'runbook-balancer-end-old' || scriptName === 'runbook-balancer-reaches') return exit(0)
  if (scriptName === 'runbook-haproxy-steer')
    return isServiceRunning(estate, host, 'haproxy') ? exit(0) : exit(1)
  if (scriptName === 'runbook-haproxy-steer-end')
    return simulateSetState(estate, host, ['ready', ...args.slice(3)])
  if (scriptName.startsWith('runbook-balancer-'))
    return simulateExternalCommand(estate, scriptName, args[3] ?? '', args[4] ?? '')
  if (program === 'curl' && args.at(-1) === `http://127.0.0.1:${nginxPaths.statusPort}/`) {
    const balancer = getSimulatedBalancer(estate, host)
    if (balancer?.config.includes('monitor-uri') && isServiceRunning(estate, host, 'haproxy'))
      return exit(0, '<html><body><h1>200 OK</h1>\nService ready.\n</body></html>\n')
    if (balancer?.kind !== 'nginx' || !isServiceRunning(estate, host, 'nginx'))
      return exit(7, '', 'curl: (7) Failed to connect to 127.0.0.1 port 8182: Connection refused\n')
    return exit(0, `${/return 200 "(runbook [0-9a-f]{16})/.exec(balancer.config)?.[1] ?? ''}\n`)
  }
  return undefined
}

function simulateExternalCommand(estate: Estate, scriptName: string, product: string, member: string): Exit {
  const membersByProduct = (estate.shared['balancer'] ?? {}) as {
    readonly [product: string]: readonly string[]
  }
  const members = membersByProduct[product] ?? []
  if (scriptName === 'runbook-balancer-list') return exit(0, members.map(name => `${name}\n`).join(''))
  const others = members.filter(name => name !== member)
  const updated = scriptName === 'runbook-balancer-add' ? [...others, member].sort() : others
  estate.shared['balancer'] = { ...(membersByProduct as { [product: string]: string[] }), [product]: updated }
  return exit(0)
}

function simulateInstall(names: readonly string[], host: string): ReturnType<CommandModel> {
  const wanted = names.slice(0, names.length / 2)
  return {
    tookMs: 15_000,
    finish: now => {
      const os = getOsState(now, host)
      for (const name of wanted) {
        os.packages[name] ??= os.archive[name]?.version ?? '1.0'
        if (Object.hasOwn(programs, name)) os.services[name] ??= { active: true, enabled: true }
        // keepalived does not start without a configuration.
        if (name === 'keepalived') os.services[name] ??= { active: false, enabled: true }
      }
      return exit(0, wanted.map(name => `Setting up ${name} ...\n`).join(''))
    },
  }
}

function isServiceRunning(estate: Estate, host: string, service: ProgramName): boolean {
  return estate.hosts[host]?.up === true && getOsState(estate, host).services[service]?.active === true
}

function simulateConfigTest(estate: Estate, host: string, path: string, kind: ProgramName): Exit {
  const release = getOsState(estate, host).packages[kind]
  if (release === undefined) return exit(127, '', `sh: 1: ${kind}: not found\n`)
  const text = estate.hosts[host]?.files[path]?.content
  if (text === undefined)
    return exit(
      1,
      '',
      `[ALERT] (1) : config : Could not open configuration file ${path} : No such file or directory\n`,
    )
  return programs[kind].simulateConfigTest(text, path, release)
}

function simulateActivate(estate: Estate, host: string, kind: ProgramName): Exit {
  const { paths } = programs[kind]
  const files = estate.hosts[host]?.files
  const service = getOsState(estate, host).services[kind]
  if (!files || !service)
    return exit(5, '', `Failed to enable unit: Unit file ${kind}.service does not exist.\n`)
  const running = getSimulatedBalancer(estate, host)
  if (running && running.kind !== kind && isServiceRunning(estate, host, running.kind))
    return exit(
      1,
      '',
      `Job for ${kind}.service failed: bind() to 0.0.0.0:443 failed (98: Address already in use)\n`,
    )
  const candidate = files[paths.candidate]
  if (candidate) {
    const before = files[paths.config]
    if (before && !before.content.startsWith('# Written by runbook'))
      files[`${paths.config}.before-runbook`] = before
    files[paths.config] = candidate
    Reflect.deleteProperty(files, paths.candidate)
  }
  service.active = true
  service.enabled = true
  const known = getSimulatedBalancer(estate, host)
  setSimulatedBalancer(estate, host, {
    kind,
    config: files[paths.config]?.content ?? '',
    admin: known?.admin ?? {},
    loadedMs: estate.clockMs,
  })
  return exit(0)
}

/** A `server` line of haproxy.cfg. */
interface ConfiguredServer {
  readonly host: string
  /** Port used for the health check. */
  readonly port: number
  /** Address and port to which clients are sent. */
  readonly endpoint: string
  readonly checksOverTls: boolean
}

/** Parses the `server` lines of haproxy.cfg, grouped by backend. */
export function parseConfiguredServers(config: string): {
  readonly [pool: string]: readonly ConfiguredServer[]
} {
  const pools: Record<string, ConfiguredServer[]> = {}
  let pool = ''
  for (const line of config.split('\n')) {
    const heading = /^(frontend|backend|global|defaults)(?: (\S+))?/.exec(line)
    if (heading) pool = heading[1] === 'backend' ? (heading[2] ?? '') : ''
    const [, host, endpoint = '', port, checkPort] =
      /^\s+server (\S+) (\S+:(\d+))(?: check port (\d+))?/.exec(line) ?? []
    if (pool === '' || host === undefined) continue
    const checksOverTls = line.includes(' check-ssl')
    pools[pool] = [...(pools[pool] ?? []), { host, port: Number(checkPort ?? port), endpoint, checksOverTls }]
  }
  return pools
}

/** Returns the status that HAProxy would report for a server, from its admin state and its simulated health check. */
export function simulateServerStatus(
  estate: Estate,
  balancer: string,
  pool: string,
  server: Pick<ConfiguredServer, 'host' | 'port'> & Partial<ConfiguredServer>,
): 'UP' | 'DOWN' | 'DRAIN' | 'MAINT' {
  const balancerState = getSimulatedBalancer(estate, balancer)
  const admin = balancerState?.admin[`${pool}/${server.host}`]
  if (admin === 'drain') return 'DRAIN'
  if (admin === 'maint') return 'MAINT'
  // HAProxy treats every server as up until the first health checks have run.
  if (balancerState && estate.clockMs - balancerState.loadedMs < CHECKED_AFTER_MS) return 'UP'
  const isHealthy = pool.startsWith('dtr')
    ? simulatePing(estate, server.host, server.port)?.code === 200
    : pool === 'registry'
      ? [200, 401].includes(simulateHttpStatus(estate, server.host, server.port)) &&
        server.checksOverTls !== !registryUsesTls(estate, server.host)
      : findControllerOnHost(estate, server.host)?.healthy === true
  return isHealthy ? 'UP' : 'DOWN'
}

function registryUsesTls(estate: Estate, host: string): boolean {
  return /^ +tls:/m.test(getLoadedFiles(estate, host)?.[registryPaths.config] ?? '')
}

/** Imitates `show info;show stat` of HAProxy 2.6 (see test/fixtures/haproxy), without most columns after `status`. */
function simulateShowStat(estate: Estate, host: string): Exit {
  const balancer = getSimulatedBalancer(estate, host)
  if (balancer?.kind !== 'haproxy' || !isServiceRunning(estate, host, 'haproxy')) return exit(3)
  const description = /^ {4}description (.*)$/m.exec(balancer.config)?.[1] ?? ''
  const rows = Object.entries(parseConfiguredServers(balancer.config)).flatMap(([pool, servers]) =>
    servers.map(
      server =>
        `${pool},${server.host},0,0,0,0,,0,0,0,,0,,0,0,0,0,${simulateServerStatus(estate, host, pool, server)},1,1,0,${server.endpoint},\n`,
    ),
  )
  const header =
    '# pxname,svname,qcur,qmax,scur,smax,slim,stot,bin,bout,dreq,dresp,ereq,econ,eresp,wretr,wredis,status,weight,act,bck,addr,'
  return exit(
    0,
    `Name: HAProxy\nVersion: ${getOsState(estate, host).packages['haproxy'] ?? ''}\ndescription: ${description}\n\n${header}\n${rows.join('')}\n`,
  )
}

function simulateSetState(estate: Estate, host: string, [state = '', ...servers]: readonly string[]): Exit {
  const balancer = getSimulatedBalancer(estate, host)
  if (!balancer || !isServiceRunning(estate, host, 'haproxy'))
    return exit(
      1,
      '',
      'socat[1] E connect(5, AF=1 "/var/lib/haproxy/runbook.sock", 31): Connection refused\n',
    )
  const known = Object.entries(parseConfiguredServers(balancer.config)).flatMap(([pool, list]) =>
    list.map(server => `${pool}/${server.host}`),
  )
  const admin: { [server: string]: string } = { ...balancer.admin }
  for (const server of servers) {
    if (!known.includes(server) && state === 'drain') continue
    if (!known.includes(server)) return exit(1, '', `${server}: No such server.\n`)
    if (state === 'ready') Reflect.deleteProperty(admin, server)
    else admin[server] = state
  }
  setSimulatedBalancer(estate, host, { ...balancer, admin })
  return exit(0)
}
