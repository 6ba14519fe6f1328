// A simulation normally has a single instance of most products, such as UCP or DTR. When a backup is restored on spare hosts,
// these hosts are isolated from the original cluster and need their own instances. We call such a group of hosts an "island".
import type { HostName } from '../plan/step.ts'
import type { Simulation } from './simulation.ts'

/**
 * A group of simulated hosts that is isolated from the original cluster.
 * `ownKeys` lists the key prefixes in `Simulation.shared` for which the group keeps separate values.
 */
type Island = { name: string; ownKeys: string[] }

/**
 * Returns the part of the simulation that a host can see: spare hosts and the original cluster do not see each other. Without
 * `host`, returns the original cluster's view. Writes to the returned view change the underlying simulation.
 */
export function viewFromHost(simulation: Simulation, host: HostName = ''): Simulation {
  const islands = simulation.shared['islands'] as { readonly [host: HostName]: Island } | undefined
  if (!islands) return simulation
  const island = islands[host]
  const rename = (key: string | symbol) =>
    typeof key === 'string' && island?.ownKeys.some(start => key.startsWith(start))
      ? `${island.name}: ${key}`
      : key
  return {
    get clockMs() {
      return simulation.clockMs
    },
    hosts: Object.fromEntries(
      Object.entries(simulation.hosts).filter(([name]) => islands[name]?.name === island?.name),
    ),
    shared: new Proxy(simulation.shared, {
      get: (shared, key): unknown => Reflect.get(shared, rename(key)),
      set: (shared, key, value) => Reflect.set(shared, rename(key), value),
      deleteProperty: (shared, key) => Reflect.deleteProperty(shared, rename(key)),
    }),
  }
}
