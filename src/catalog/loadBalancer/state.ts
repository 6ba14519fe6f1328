import type { Exit } from '../../plan/fact.ts'
import type { Estate, MutableJson } from '../../twin/estate.ts'
import { getOsState } from '../os/bareHost.ts'
import type { ProgramName } from './programs.ts'

/** Simulated state of a balancer, stored in `estate.hosts[h].state.loadBalancer`. */
export interface TwinBalancer {
  kind: ProgramName
  /** The configuration that the running process has loaded. */
  config: string
  /** Admin state (drain or maint) by `pool/server`. Servers without an entry are ready. */
  admin: { [server: string]: string }
  /** Simulated time of the last reload. */
  loadedMs: number
}

/** The behaviour of one balancer program on a simulated host. */
export interface ProgramModel {
  /** Simulates the scripts of the program's runtime API. Returns undefined for any other script. */
  runScript?(estate: Estate, host: string, scriptName: string, args: readonly string[]): Exit | undefined
  /** Returns the response of the loopback status port, or undefined if this configuration does not listen there. */
  renderStatusPage(config: string): string | undefined
  /** Returns the servers of a pool that pass their health checks. Null if the program has no health checks. */
  readonly listUpServers: ((estate: Estate, host: string, pool: string) => readonly string[]) | null
}

export function isProgramRunning(estate: Estate, host: string, program: ProgramName): boolean {
  return estate.hosts[host]?.up === true && getOsState(estate, host).services[program]?.active === true
}

export function findRunningBalancer(estate: Estate, host: string): TwinBalancer | undefined {
  const balancer = getSimulatedBalancer(estate, host)
  return balancer && isProgramRunning(estate, host, balancer.kind) ? balancer : undefined
}

export function getSimulatedBalancer(estate: Estate, host: string): TwinBalancer | undefined {
  return estate.hosts[host]?.state['loadBalancer'] as unknown as TwinBalancer | undefined
}

export function setSimulatedBalancer(estate: Estate, host: string, balancer: TwinBalancer): void {
  const simulatedHost = estate.hosts[host]
  if (simulatedHost) simulatedHost.state['loadBalancer'] = balancer as unknown as MutableJson
}

type Fault = { readonly kind?: string; readonly state?: string }

/** True while a failure drill blocks this balancer from reaching its servers. */
export function hasBrokenHealthChecks(estate: Estate, host: string): boolean {
  const faults = (estate.hosts[host]?.state['drill'] ?? {}) as Record<string, Fault | null>
  return Object.values(faults).some(fault => fault?.kind === 'break-health-check' && fault.state === 'on')
}
