import { getOsState } from '../../os/bareHost.ts'
import { exit } from '../../os/exit.ts'
import { cacheByText } from '../../plan/cached.ts'
import type { Exit } from '../../plan/exit.ts'
import type { Simulation } from '../../simulator/simulation.ts'
import { findHostByAddress, hasAddress } from '../state/addresses.ts'
import {
  getSimulatedBalancer,
  isProgramRunning,
  type ProgramSimulator,
  setSimulatedBalancer,
} from '../state/balancer.ts'
import { simulateDtrHealthCheck } from '../state/dtr.ts'
import { getLoadedRegistryConfig, isRegistryServing } from '../state/registry.ts'
import { findControllerOnHost } from '../state/ucp.ts'

/** Time after a reload until HAProxy's health checks have found out whether a server is up. */
export const CHECKED_AFTER_MS = 2_000

export const haproxySimulator: ProgramSimulator = {
  runScript(simulation, host, scriptName, args) {
    switch (scriptName) {
      case 'runbook-haproxy-state':
        return simulateHaproxyShowStat(simulation, host)
      case 'runbook-haproxy-set':
        return simulateSetState(simulation, host, args)
      // The simulation tracks only the final state of the servers, not open connections or temporary traffic shifts.
      case 'runbook-haproxy-idle':
      case 'runbook-haproxy-steer':
        return exit(isProgramRunning(simulation, host, 'haproxy') ? 0 : 1)
      case 'runbook-haproxy-steer-end':
        return simulateSetState(simulation, host, ['ready', ...args])
      default:
        return undefined
    }
  },
  renderStatusPage: config =>
    config.includes('monitor-uri')
      ? '<html><body><h1>200 OK</h1>\nService ready.\n</body></html>\n'
      : undefined,
  listUpServers: (simulation, host, pool) =>
    (parseHaproxyServersByPool(getSimulatedBalancer(simulation, host)?.config ?? '')[pool] ?? [])
      .filter(server => simulateServerStatus(simulation, host, pool, server) === 'UP')
      .map(server => findMachine(simulation, server)),
}

/** A `server` line of haproxy.cfg. */
interface ConfiguredServer {
  readonly host: string
  readonly port: number
  /** Address and port to which HAProxy forwards clients. */
  readonly endpoint: string
  readonly checksOverTls: boolean
}

type CheckedServer = Pick<ConfiguredServer, 'host' | 'port'> & Partial<ConfiguredServer>

const parseHaproxyServersByPool = cacheByText(
  (config): Readonly<Record<string, readonly ConfiguredServer[]>> => {
    const pools: Record<string, ConfiguredServer[]> = {}
    let pool = ''
    for (const line of config.split('\n')) {
      const [, sectionType, sectionName = ''] =
        /^(frontend|backend|global|defaults)(?: (\S+))?/.exec(line) ?? []
      if (sectionType) pool = sectionType === 'backend' ? sectionName : ''
      const [, host, endpoint = '', port, checkPort] =
        /^\s+server (\S+) (\S+:(\d+))(?: check port (\d+))?/.exec(line) ?? []
      if (pool === '' || host === undefined) continue
      const checksOverTls = line.includes(' check-ssl')
      const servers = (pools[pool] ??= [])
      servers.push({ host, port: Number(checkPort ?? port), endpoint, checksOverTls })
    }
    return pools
  },
)

/**
 * Finds the simulated host behind an HAProxy server entry. Matches by address, because a replacement machine may have the same
 * name as the machine that it replaced.
 */
function findMachine(simulation: Simulation, { host, endpoint = '' }: CheckedServer): string {
  const address = endpoint.slice(0, endpoint.lastIndexOf(':'))
  if (host in simulation.hosts && hasAddress(simulation, host, address)) return host
  return findHostByAddress(simulation, address) ?? host
}

/** Returns the status that HAProxy would report for a server, from its admin state and its simulated health check. */
export function simulateServerStatus(
  simulation: Simulation,
  balancer: string,
  pool: string,
  server: CheckedServer,
): 'UP' | 'DOWN' | 'DRAIN' | 'MAINT' {
  const balancerState = getSimulatedBalancer(simulation, balancer)
  const adminState = balancerState?.admin[`${pool}/${server.host}`]
  if (adminState === 'drain') return 'DRAIN'
  if (adminState === 'maint') return 'MAINT'
  // HAProxy treats every server as up until the first health checks have run.
  if (balancerState && simulation.clockMs - balancerState.loadedMs < CHECKED_AFTER_MS) return 'UP'
  return passesHealthCheck(simulation, pool, server) ? 'UP' : 'DOWN'
}

function passesHealthCheck(simulation: Simulation, pool: string, server: CheckedServer) {
  const { port, checksOverTls } = server
  const host = findMachine(simulation, server)
  if (pool.startsWith('dtr')) return simulateDtrHealthCheck(simulation, host, port)?.code === 200
  if (pool !== 'registry') return findControllerOnHost(simulation, host)?.healthy === true
  const usesTls = /^ +tls:/m.test(getLoadedRegistryConfig(simulation, host) ?? '')
  return isRegistryServing(simulation, host, port) && (checksOverTls ?? usesTls) === usesTls
}

/** Imitates `show info;show stat` of HAProxy 2.6 (see test/support/fixtures/haproxy), without most columns after `status`. */
function simulateHaproxyShowStat(simulation: Simulation, host: string): Exit {
  const balancer = getSimulatedBalancer(simulation, host)
  if (balancer?.kind !== 'haproxy' || !isProgramRunning(simulation, host, 'haproxy')) return exit(3)
  const description = /^ {4}description (.*)$/m.exec(balancer.config)?.[1] ?? ''
  const rows = Object.entries(parseHaproxyServersByPool(balancer.config)).flatMap(([pool, servers]) =>
    servers.map(
      server =>
        `${pool},${server.host},0,0,0,0,,0,0,0,,0,,0,0,0,0,${simulateServerStatus(simulation, host, pool, server)},1,1,0,${server.endpoint},\n`,
    ),
  )
  const header =
    '# pxname,svname,qcur,qmax,scur,smax,slim,stot,bin,bout,dreq,dresp,ereq,econ,eresp,wretr,wredis,status,weight,act,bck,addr,'
  const stdout = `Name: HAProxy\nVersion: ${getOsState(simulation, host).packages['haproxy'] ?? ''}\ndescription: ${description}\n\n${header}\n${rows.join('')}\n`
  return exit(0, stdout)
}

function simulateSetState(
  simulation: Simulation,
  host: string,
  [state = '', ...servers]: readonly string[],
): Exit {
  const balancer = getSimulatedBalancer(simulation, host)
  if (!balancer || !isProgramRunning(simulation, host, 'haproxy')) {
    const stderr = 'socat[1] E connect(5, AF=1 "/var/lib/haproxy/runbook.sock", 31): Connection refused\n'
    return exit(1, '', stderr)
  }
  const configured = Object.entries(parseHaproxyServersByPool(balancer.config)).flatMap(([pool, list]) =>
    list.map(server => `${pool}/${server.host}`),
  )
  const admin: { [server: string]: string } = { ...balancer.admin }
  for (const server of servers) {
    if (!configured.includes(server) && state === 'drain') continue
    if (!configured.includes(server)) return exit(1, '', `${server}: No such server.\n`)
    if (state === 'ready') Reflect.deleteProperty(admin, server)
    else admin[server] = state
  }
  setSimulatedBalancer(simulation, host, { ...balancer, admin })
  return exit(0)
}
