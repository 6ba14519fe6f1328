/** The members of a simulated service, and which of them serve. */
import { getOsState } from '../../os/bareHost.ts'
import type { Simulation } from '../../simulator/simulation.ts'

/** A service as `serializeClusterForSimulator` writes it, with its name. */
export interface Group {
  readonly name: string
  readonly needed: number
  readonly units: readonly string[]
  readonly addresses: readonly string[]
  readonly keys?: readonly string[]
}

export const parseGroup = (name: string, json: string): Group => ({ ...(JSON.parse(json) as Group), name })

/** The key of a host's state that has the id of its data's cluster. In the shared state, it has the highest id so far. */
export const getClusterKey = (units: string): string => `cluster of ${units}`
/** The key of a host's state that is true while a fault has taken its data away. */
export const getLossKey = (units: string): string => `data lost of ${units}`

/** True if the service lists a member until `members.remove` has run. */
export const keepsRoster = ({ keys = [] }: Group): boolean => keys.some(key => key.startsWith('members.'))

/** Lists the addresses of the members. Without a roster, each declared host is one at once. */
export function listRoster({ shared }: Simulation, group: Group): readonly string[] {
  const { name, addresses } = group
  const stored = (shared[`members of ${name}`] as string[] | undefined) ?? addresses
  return keepsRoster(group) ? stored : [...new Set([...stored, ...addresses])]
}

export function setRoster({ shared }: Simulation, { name }: Group, addresses: readonly string[]): void {
  shared[`members of ${name}`] = [...addresses]
}

export function listRunningHosts(simulation: Simulation, { units }: Group, addresses: readonly string[]) {
  return Object.entries(simulation.hosts).flatMap(([name, { up, state }]) => {
    const { address, services } = getOsState(simulation, name)
    const isReachable = up && !state['cutOff'] && addresses.includes(address)
    return isReachable && units.every(unit => services[unit]?.active) ? name : []
  })
}

/** Lists the hosts of the healthy members: none if too few run, or if `bootstrap` has not run. */
export function listServingHosts(simulation: Simulation, group: Group): readonly string[] {
  const { name, keys: commands = [] } = group
  const voters = keepsRoster(group) ? listRoster(simulation, group) : group.addresses
  const majority = Math.floor(voters.length / 2) + 1
  const needed = voters.length === group.addresses.length ? group.needed : majority
  const running = listRunningHosts(simulation, group, voters)
  const hasQuorum = running.length >= needed
  if (!commands.includes('bootstrap')) return hasQuorum ? running : []
  // The members that `bootstrap` or their data make part of a cluster go on, if the others have left in order.
  const isBootstrapped = running.some(
    host => simulation.hosts[host]?.state[`founder of ${name}`] ?? readStoredId(simulation, host, group),
  )
  const haveOthersLeftCleanly = Object.values(simulation.hosts).every(
    ({ up, state }) => up && !state['cutOff'],
  )
  return isBootstrapped && (hasQuorum || haveOthersLeftCleanly) ? running : []
}

export function readStoredId({ hosts }: Simulation, host: string, group: Group): number | undefined {
  const [units, state = {}] = [group.units.join(' '), hosts[host]?.state]
  return state[getLossKey(units)] ? undefined : (state[getClusterKey(units)] as number | undefined)
}

/** Returns the id of a member's cluster. One that serves without data has that of the others, or else that of a new cluster. */
export function readClusterId(simulation: Simulation, host: string, group: Group): number | undefined {
  const serving = listServingHosts(simulation, group)
  const ownId = readStoredId(simulation, host, group)
  if (!serving.includes(host)) return ownId
  const [peerId] = serving.flatMap(peer => readStoredId(simulation, peer, group) ?? [])
  const highestIdSoFar = Number(simulation.shared[getClusterKey(group.units.join(' '))] ?? 0)
  return ownId ?? peerId ?? highestIdSoFar + 1
}
