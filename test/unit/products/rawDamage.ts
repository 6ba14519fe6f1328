// Unlike the faults of src/simulated/faults/damage.ts, this damage only sets state, and simulates no consequence.
import { getOsState } from '../../../src/os/bareHost.ts'
import { ensureEngineState } from '../../../src/simulated/state/docker.ts'
import { getSimulatedDtr } from '../../../src/simulated/state/dtr.ts'
import type { Simulation } from '../../../src/simulator/simulation.ts'

export function setHostDown(simulation: Simulation, name: string): void {
  const host = simulation.hosts[name]
  if (host) host.up = false
}

export function setEngineInactive(simulation: Simulation, host: string): void {
  const unit = getOsState(simulation, host).services['docker']
  if (unit) unit.active = false
}

export function wipeReplica(simulation: Simulation, host: string): void {
  const { containers, volumes } = ensureEngineState(simulation, host)
  for (const parts of [containers, volumes])
    for (const name of Object.keys(parts)) if (name.startsWith('dtr-')) Reflect.deleteProperty(parts, name)
}

export function findReplicaId(simulation: Simulation, host: string): string {
  const members = Object.entries(getSimulatedDtr(simulation)?.members ?? {})
  return members.find(([, one]) => one.host === host)?.[0] ?? ''
}
