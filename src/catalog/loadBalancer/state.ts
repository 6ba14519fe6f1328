import type { Estate, MutableJson } from '../../twin/estate.ts'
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

export function getSimulatedBalancer(estate: Estate, host: string): TwinBalancer | undefined {
  return estate.hosts[host]?.state['loadBalancer'] as unknown as TwinBalancer | undefined
}

export function setSimulatedBalancer(estate: Estate, host: string, balancer: TwinBalancer): void {
  const simulatedHost = estate.hosts[host]
  if (simulatedHost) simulatedHost.state['loadBalancer'] = balancer as unknown as MutableJson
}

/** True while a failure drill blocks this balancer from reaching its servers. */
export function hasBrokenHealthChecks(estate: Estate, host: string): boolean {
  const faults = (estate.hosts[host]?.state['drill'] ?? {}) as { readonly [id: string]: MutableJson }
  return Object.values(faults).some(
    fault =>
      typeof fault === 'object' &&
      fault !== null &&
      !Array.isArray(fault) &&
      fault['kind'] === 'break-health-check' &&
      fault['state'] === 'on',
  )
}
