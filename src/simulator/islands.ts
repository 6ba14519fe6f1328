// A simulation has one of most products. Hosts that are cut off as a copy form an island, which has its own.
import type { HostName } from '../plan/step.ts'
import type { Simulation } from './simulation.ts'

/** An island's name, and the beginnings of the keys of `Simulation.shared` that it has for itself. */
type Island = { name: string; ownKeys: string[] }

/** Returns the simulation as a host sees it; without a host, as the original's clients do. Changes go through. */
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
