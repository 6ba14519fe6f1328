import { getOsState } from '../../os/bareHost.ts'
import type { Simulation } from '../../simulator/simulation.ts'
import { getLossKey } from './serviceCluster.ts'

/** The key of a host's state that says which data folders are empty. */
export const EMPTIED = 'emptied folders'

/** Returns the keys that a drill's client has written, for the caller to change. All members share them. */
export function getServiceKeys({ shared }: Simulation, service: string): string[] {
  return (shared[`keys of ${service}`] ??= []) as string[]
}

/** Returns the keys in the folders that restores have set aside, for the caller to change. */
export function getKeysSetAside({ shared }: Simulation, service: string): string[] {
  return (shared[`keys set aside of ${service}`] ??= []) as string[]
}

/** Stops or starts the units, and says whether the folder has data from now on. */
export function setServiceData(
  simulation: Simulation,
  host: string,
  folder: string,
  units: string,
  hasData: boolean,
): void {
  for (const unit of units.split(' '))
    Object.assign(getOsState(simulation, host).services[unit] ?? {}, { active: hasData })
  const { state = {} } = simulation.hosts[host] ?? {}
  state[getLossKey(units)] = !hasData
  state[EMPTIED] = { ...(state[EMPTIED] as object), [folder]: !hasData }
}
