import { getOsState } from '../../os/bareHost.ts'
import type { Exit } from '../../plan/exit.ts'
import type { ProgramName } from '../../products/balancer/programs.ts'
import type { Simulation, MutableJson } from '../../simulator/simulation.ts'

/** Simulated state of a balancer, stored in `simulation.hosts[h].state.loadBalancer`. */
export interface SimulatedBalancer {
  kind: ProgramName
  config: string
  /** The servers that an administrator has set to 'drain' or 'maint', keyed by pool and server name. All other servers are ready. */
  admin: { [server: string]: string }
  loadedMs: number
}

export interface ProgramSimulator {
  /** Simulates the scripts that call the load balancer's runtime API. Returns undefined for any other script. */
  runScript?(
    simulation: Simulation,
    host: string,
    scriptName: string,
    args: readonly string[],
  ): Exit | undefined
  /** Returns the load balancer's local status page, or undefined if this configuration has none. */
  renderStatusPage(config: string): string | undefined
  /** Returns the servers of a pool that pass their health checks. Absent for NGINX, which has no health checks. */
  listUpServers?(simulation: Simulation, host: string, pool: string): readonly string[]
}

export function isProgramRunning(simulation: Simulation, host: string, program: ProgramName): boolean {
  return (
    simulation.hosts[host]?.up === true && getOsState(simulation, host).services[program]?.active === true
  )
}

export function findRunningBalancer(simulation: Simulation, host: string): SimulatedBalancer | undefined {
  const balancer = getSimulatedBalancer(simulation, host)
  return balancer && isProgramRunning(simulation, host, balancer.kind) ? balancer : undefined
}

export function getSimulatedBalancer(simulation: Simulation, host: string): SimulatedBalancer | undefined {
  return simulation.hosts[host]?.state['loadBalancer'] as unknown as SimulatedBalancer | undefined
}

export function listBalancerHosts(simulation: Simulation): readonly string[] {
  return Object.keys(simulation.hosts).filter(host => getSimulatedBalancer(simulation, host))
}

export function setSimulatedBalancer(
  simulation: Simulation,
  host: string,
  balancer: SimulatedBalancer,
): void {
  const simulatedHost = simulation.hosts[host]
  if (simulatedHost) simulatedHost.state['loadBalancer'] = balancer as unknown as MutableJson
}

type Fault = { readonly kind?: string; readonly state?: string }

/** True while a failure drill blocks this balancer from reaching its servers. */
export function hasBrokenHealthChecks(simulation: Simulation, host: string): boolean {
  const faults = (simulation.hosts[host]?.state['drill'] ?? {}) as Record<string, Fault | null>
  return Object.values(faults).some(fault => fault?.kind === 'break-health-check' && fault.state === 'on')
}

/**
 * In NGINX's configuration, runbook writes a server with a DNS name as a `# resolve` comment, and a script on the host turns that
 * comment into a `server` line. This function does the same conversion.
 */
export function withNamedServers(config = ''): string {
  return config.replaceAll(/# resolve \S+ (\S+) (\d+) (.*)/g, 'server $1:$2 $3;')
}
