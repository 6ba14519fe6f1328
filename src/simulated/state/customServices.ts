import { getOsState } from '../../os/bareHost.ts'
import type { Simulation } from '../../simulator/simulation.ts'
import { getDataLostKey } from './serviceCluster.ts'

/** The key of a host's state that says which data folders are empty. */
export const WIPED_FOLDERS_KEY = 'emptied folders'

/** Returns the keys that a drill's client has written, for the caller to change. All members share them. */
export function getServiceKeys({ shared }: Simulation, service: string): string[] {
  return (shared[`keys of ${service}`] ??= []) as string[]
}

/** Returns the keys in the folders that restores have set aside, for the caller to change. */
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
