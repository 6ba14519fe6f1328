import { getOsState } from '../../os/bareHost.ts'
import { exit } from '../../os/exit.ts'
import { parseScriptCall } from '../../os/scriptCall.ts'
import type { Exit } from '../../plan/exit.ts'
import { stripIpv6Brackets } from '../../plan/ip.ts'
import { type ProgramName, programNames, balancerPrograms } from '../../products/balancer/programs.ts'
import type { Simulation, Simulator, PendingCommand } from '../../simulator/simulation.ts'
import {
  findRunningBalancer,
  getSimulatedBalancer,
  type ProgramSimulator,
  setSimulatedBalancer,
} from '../state/balancer.ts'
import { CHECKED_AFTER_MS, haproxySimulator } from './haproxy.ts'
import { sharedAddressSimulator } from './sharedAddress.ts'

const programSimulators: Readonly<Record<ProgramName, ProgramSimulator>> = {
  haproxy: haproxySimulator,
  nginx: {
    renderStatusPage: config => `${/return 200 "(runbook [0-9a-f]{16})/.exec(config)?.[1] ?? ''}\n${config}`,
  },
}

/** Simulates balancer commands. An external balancer's members are stored in `simulation.shared.balancer`, by product. */
export const balancerSimulator: Simulator = (line, host, simulation) => {
  const addressResult = sharedAddressSimulator(line, host, simulation)
  if (addressResult) return addressResult
  const { name: scriptName = '', args = [] } = parseScriptCall(line) ?? {}
  const [firstArg = '', secondArg = ''] = args
  const lastArg = line.argv.at(-1) ?? ''
  if (scriptName === 'runbook-install' && programNames.some(name => firstArg.startsWith(name)))
    return simulateBalancerPackageInstall(firstArg.split(' '), host)
  const tested = programNames.find(name =>
    balancerPrograms[name].testCommand.slice(0, 2).every((arg, i) => arg === line.argv[i]),
  )
  if (tested) return simulateConfigTest(simulation, host, lastArg, tested)
  const activated = programNames.find(name => lastArg === `runbook-${name}-activate`)
  if (activated && scriptName === lastArg) return simulateActivate(simulation, host, activated)
  if (activated && scriptName === 'runbook-make-way') {
    const replaced = getOsState(simulation, host).services[firstArg]
    if (!replaced) return exit(5, '', `Failed to stop ${firstArg}.service\n`)
    replaced.active = false
    const result = simulateActivate(simulation, host, activated)
    replaced.active = result.code !== 0
    replaced.enabled = replaced.active
    return result
  }
  // Simulated packages bring no configuration.
  if (scriptName === 'runbook-config-author') {
    const text = simulation.hosts[host]?.files[firstArg]?.content
    if (text === undefined) return exit(1)
    return exit(0, text.startsWith('# Written by runbook') ? 'runbook\n' : 'foreign\n')
  }
  if (scriptName === 'runbook-haproxy-first-checks')
    return { tookMs: CHECKED_AFTER_MS, finish: () => exit(0) }
  for (const simulator of Object.values(programSimulators)) {
    const result = simulator.runScript?.(simulation, host, scriptName, args)
    if (result) return result
  }
  // The scripts that test or close network connections always succeed, because the simulator has no connections.
  if (scriptName === 'runbook-balancer-end-old' || scriptName === 'runbook-balancer-reaches') return exit(0)
  if (scriptName.startsWith('runbook-balancer-'))
    return simulateExternalBalancerCommand(simulation, scriptName, firstArg, secondArg)
  if (scriptName === 'runbook-nginx-status') return simulateBalancerStatusRequest(simulation, host)
  return undefined
}

/** Returns the servers of a pool that pass the balancer's health checks, or undefined for NGINX, which has no such checks. */
export function listUpServers(
  simulation: Simulation,
  host: string,
  pool: string,
): readonly string[] | undefined {
  const balancer = getSimulatedBalancer(simulation, host)
  return balancer && programSimulators[balancer.kind].listUpServers?.(simulation, host, pool)
}

/**
 * Returns the names or addresses of the servers to which the running load balancers forward UCP requests on `port`. Returns
 * undefined if no load balancer listens on that port.
 * @param only if given, considers just the load balancer on this host
 */
export function listServersBehindUcpPort(
  simulation: Simulation,
  port: number,
  only?: string,
): readonly string[] | undefined {
  const pools = (only === undefined ? Object.keys(simulation.hosts) : [only]).flatMap(host => {
    const config = findRunningBalancer(simulation, host)?.config ?? ''
    const [, servers = '', listening] = UCP_FRONTEND.exec(config) ?? []
    if (Number(listening) !== port) return []
    const upstreams = [...servers.matchAll(NGINX_SERVER_IN_USE)].map(([, address, name = '']) =>
      stripIpv6Brackets(address ?? name),
    )
    return [listUpServers(simulation, host, 'ucp_https') ?? upstreams]
  })
  if (pools.length > 0) return pools.flat()
  const external = (simulation.shared['balancer'] ?? {}) as { readonly ucp?: readonly string[] }
  return only === undefined ? external.ucp : undefined
}

/** Matches the UCP listener in an HAProxy or NGINX configuration. Group 1 is NGINX's list of servers, and group 2 is the port. */
const UCP_FRONTEND =
  /(?:frontend ucp_https_in\s+bind|upstream ucp_https \{([^}]*)\}\s+server \{\s+listen) \S+:(\d+)/
const NGINX_SERVER_IN_USE = /(?:server (\S+):\d+|# resolve \S+ (\S+) \d+) max_fails=\d+ fail_timeout=\w+;?$/gm

function simulateBalancerStatusRequest(simulation: Simulation, host: string): Exit {
  const balancer = findRunningBalancer(simulation, host)
  const page = balancer && programSimulators[balancer.kind].renderStatusPage(balancer.config)
  return page === undefined
    ? exit(7, '', 'curl: (7) Failed to connect to 127.0.0.1 port 8182: Connection refused\n')
    : exit(0, page)
}

function simulateExternalBalancerCommand(
  simulation: Simulation,
  scriptName: string,
  product: string,
  member: string,
): Exit {
  const membersByProduct = (simulation.shared['balancer'] ?? {}) as { [product: string]: string[] }
  const members = membersByProduct[product] ?? []
  if (scriptName === 'runbook-balancer-list') return exit(0, members.map(name => `${name}\n`).join(''))
  const others = members.filter(name => name !== member)
  const updated = scriptName === 'runbook-balancer-add' ? [...others, member].sort() : others
  simulation.shared['balancer'] = { ...membersByProduct, [product]: updated }
  return exit(0)
}

function simulateBalancerPackageInstall(debianPackages: readonly string[], host: string): PendingCommand {
  return {
    tookMs: 15_000,
    finish: laterSimulation => {
      const os = getOsState(laterSimulation, host)
      for (const name of debianPackages) {
        os.packages[name] ??= os.archive[name]?.version ?? '1.0'
        if (Object.hasOwn(balancerPrograms, name)) os.services[name] ??= { active: true, enabled: true }
        // keepalived does not start without a configuration.
        if (name === 'keepalived') os.services[name] ??= { active: false, enabled: true }
      }
      return exit(0, debianPackages.map(name => `Setting up ${name} ...\n`).join(''))
    },
  }
}

function simulateConfigTest(simulation: Simulation, host: string, path: string, kind: ProgramName): Exit {
  const release = getOsState(simulation, host).packages[kind]
  if (release === undefined) return exit(127, '', `sh: 1: ${kind}: not found\n`)
  const text = simulation.hosts[host]?.files[path]?.content
  if (text === undefined) {
    const stderr = `[ALERT] (1) : config : Could not open configuration file ${path} : No such file or directory\n`
    return exit(1, '', stderr)
  }
  return balancerPrograms[kind].simulateConfigTest(text, path, release)
}

function simulateActivate(simulation: Simulation, host: string, kind: ProgramName): Exit {
  const { paths } = balancerPrograms[kind]
  const files = simulation.hosts[host]?.files
  const service = getOsState(simulation, host).services[kind]
  if (!files || !service)
    return exit(5, '', `Failed to enable unit: Unit file ${kind}.service does not exist.\n`)
  const running = findRunningBalancer(simulation, host)
  if (running && running.kind !== kind) {
    const stderr = `Job for ${kind}.service failed: bind() to 0.0.0.0:443 failed (98: Address already in use)\n`
    return exit(1, '', stderr)
  }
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
  setSimulatedBalancer(simulation, host, {
    kind,
    config: files[paths.config]?.content ?? '',
    admin: getSimulatedBalancer(simulation, host)?.admin ?? {},
    loadedMs: simulation.clockMs,
  })
  return exit(0)
}
