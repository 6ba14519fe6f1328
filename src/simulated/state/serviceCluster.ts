/** Tracks which hosts are members of a simulated custom service, and which members can currently serve requests. */
import { getOsState } from '../../os/bareHost.ts'
import type { Simulation } from '../../simulator/simulation.ts'

/**
 * The settings of a custom service, parsed from the JSON that `describeServiceForSimulator` produces, plus the service's name.
 */
export interface Cluster {
  readonly name: string
  readonly needed: number
  readonly units: readonly string[]
  readonly addresses: readonly string[]
  readonly keys?: readonly string[]
}

export const parseCluster = (name: string, json: string): Cluster => ({
  ...(JSON.parse(json) as Cluster),
  name,
})

/**
 * Returns the key under which the simulation stores a service's cluster id.
 * Each host's `state` holds that host's id, and `simulation.shared` holds the highest id so far.
 */
export const getClusterIdKey = (units: string): string => `cluster of ${units}`
/** Returns a key for a simulated host's `state`. The value is true while the service's data is missing because of a fault. */
export const getDataLostKey = (units: string): string => `data lost of ${units}`

/**
 * Returns the `simulation.shared` key for the hosts that were unreachable when the service was bootstrapped.
 * The service does not wait for these hosts.
 */
export const getLeftOutKey = (service: string): string => `left out of ${service}`

export const listAbsentHosts = ({ hosts }: Simulation): string[] =>
  Object.keys(hosts).filter(name => !hosts[name]?.up || hosts[name].state['cutOff'])

const listDeclaredCommands = (cluster: Cluster): readonly string[] => cluster.keys ?? []

/**
 * True if the playbook defines `members.*` commands for the service. Such a service keeps a host in its member list until the
 * `members.remove` command has run.
 */
export const hasMembershipCommands = (cluster: Cluster): boolean =>
  listDeclaredCommands(cluster).some(command => command.startsWith('members.'))

export function listMemberAddresses({ shared }: Simulation, cluster: Cluster): readonly string[] {
  const { name, addresses: declaredAddresses } = cluster
  const joinedAddresses = (shared[`members of ${name}`] as string[] | undefined) ?? declaredAddresses
  const mustJoinByCommand = hasMembershipCommands(cluster)
  return mustJoinByCommand ? joinedAddresses : [...new Set([...joinedAddresses, ...declaredAddresses])]
}

export function setMembers({ shared }: Simulation, { name }: Cluster, addresses: readonly string[]): void {
  shared[`members of ${name}`] = [...addresses]
}

export function listRunningHosts(simulation: Simulation, { units }: Cluster, addresses: readonly string[]) {
  return Object.entries(simulation.hosts).flatMap(([name, { up, state }]) => {
    const { address, services } = getOsState(simulation, name)
    const isReachable = up && !state['cutOff'] && addresses.includes(address)
    return isReachable && units.every(unit => services[unit]?.active) ? name : []
  })
}

export function listServingHosts(simulation: Simulation, cluster: Cluster): readonly string[] {
  const { addresses: declaredAddresses, needed: declaredQuorum } = cluster
  const voters = hasMembershipCommands(cluster) ? listMemberAddresses(simulation, cluster) : declaredAddresses
  const isBeingResized = voters.length !== declaredAddresses.length
  const quorum = isBeingResized ? Math.floor(voters.length / 2) + 1 : declaredQuorum
  const running = listRunningHosts(simulation, cluster, voters)
  const hasQuorum = running.length >= quorum
  const startsWithoutBootstrap = !listDeclaredCommands(cluster).includes('bootstrap')
  if (startsWithoutBootstrap) return hasQuorum ? running : []
  // The cluster exists once a running member has data or has been bootstrapped.
  // It needs no quorum as long as all missing members were shut down cleanly.
  const hasRunBootstrap = (host: string) => simulation.hosts[host]?.state[`founder of ${cluster.name}`]
  const isFormed = running.some(host => hasRunBootstrap(host) ?? readStoredId(simulation, host, cluster))
  const leftOut = (simulation.shared[getLeftOutKey(cluster.name)] ?? []) as readonly string[]
  const didRestLeaveCleanly = listAbsentHosts(simulation).every(host => leftOut.includes(host))
  return isFormed && (hasQuorum || didRestLeaveCleanly) ? running : []
}

export function readStoredId({ hosts }: Simulation, host: string, cluster: Cluster): number | undefined {
  const { state = {} } = hosts[host] ?? {}
  const units = cluster.units.join(' ')
  return state[getDataLostKey(units)] ? undefined : (state[getClusterIdKey(units)] as number | undefined)
}

/** Returns a member's cluster id. A member without data takes the id of a peer, or a new id if no peer has one. */
export function readClusterId(simulation: Simulation, host: string, cluster: Cluster): number | undefined {
  const serving = listServingHosts(simulation, cluster)
  const ownId = readStoredId(simulation, host, cluster)
  if (!serving.includes(host)) return ownId
  const [peerId] = serving.flatMap(peer => readStoredId(simulation, peer, cluster) ?? [])
  const highestIdSoFar = Number(simulation.shared[getClusterIdKey(cluster.units.join(' '))] ?? 0)
  return ownId ?? peerId ?? highestIdSoFar + 1
}
