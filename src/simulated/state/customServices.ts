import { getOsState } from '../../os/bareHost.ts'
import type { Simulation } from '../../simulator/simulation.ts'
import { getDataLostKey } from './serviceCluster.ts'

/** Key in a simulated host's `state`. The value maps the path of each data folder to true if the folder was wiped. */
export const WIPED_FOLDERS_KEY = 'emptied folders'

/**
 * Returns the keys that a drill's test client wrote to a service, as a mutable array. All members of the service share the array.
 */
export function getServiceKeys({ shared }: Simulation, service: string): string[] {
  return (shared[`keys of ${service}`] ??= []) as string[]
}

/** A restore moves a service's old data folder aside. Returns the keys stored in these old folders, as a mutable array. */
export function getKeysSetAside({ shared }: Simulation, service: string): string[] {
  return (shared[`keys set aside of ${service}`] ??= []) as string[]
}

export function wipeOrRestoreServiceData(
  simulation: Simulation,
  host: string,
  dataFolder: string,
  units: string,
  hasData: boolean,
): void {
  const { services } = getOsState(simulation, host)
  for (const unit of units.split(' ')) Object.assign(services[unit] ?? {}, { active: hasData })
  const { state: hostState = {} } = simulation.hosts[host] ?? {}
  hostState[getDataLostKey(units)] = !hasData
  hostState[WIPED_FOLDERS_KEY] = { ...(hostState[WIPED_FOLDERS_KEY] as object), [dataFolder]: !hasData }
}
