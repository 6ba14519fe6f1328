import {
  findContainerOnHost,
  findSwarmOfHost,
  hasQuorum,
  isEngineUp,
  readEngineState,
} from '../../../../src/simulated/state/docker.ts'
import { getSimulatedDtr, isReplicaRunning } from '../../../../src/simulated/state/dtr.ts'
import { getOsState } from '../../../../src/os/bareHost.ts'
import type { Site } from '../site.ts'
import { listDataHosts } from './data.ts'

/** Counts the members of the groups that need a majority, and finds the members that a group has given up. */

export type Group = 'swarm' | 'ucp' | 'dtr'

export interface Majority {
  readonly group: Group
  readonly members: number
  /** True for the old swarm of managers that a recovery has given up. */
  readonly isGivenUp?: boolean
}

/** Lists the groups that have a majority now. Managers that were given up may have a second one, in their old swarm. */
export function listMajorities(site: Site): readonly Majority[] {
  const { simulation } = site
  const managers = listDataHosts(site).swarm
  const swarms = new Map(
    managers.flatMap(host => findSwarmOfHost(simulation, host) ?? []).map(({ id, swarm }) => [id, swarm]),
  )
  const count = (group: Group, areUp: readonly boolean[]): Majority | [] =>
    areUp.filter(Boolean).length > areUp.length / 2 ? { group, members: areUp.length } : []
  const ofSwarms = [...swarms]
    .filter(([, swarm]) => hasQuorum(simulation, swarm))
    .flatMap(([id, swarm]): readonly Majority[] => {
      const members = Object.values(swarm.nodes).filter(({ role }) => role === 'manager').length
      const etcd = managers
        .filter(host => findSwarmOfHost(simulation, host)?.swarm === swarm)
        .flatMap(host => {
          const container = findContainerOnHost(simulation, host, 'ucp-kv')
          return container ? container.exitCode === null && isEngineUp(simulation, host) : []
        })
      return [
        { group: 'swarm' as const, members, isGivenUp: id.endsWith('-as-it-was') },
        count('ucp', etcd),
      ].flat()
    })
  const replicas = Object.entries(getSimulatedDtr(simulation)?.members ?? {})
  const areRunning = replicas.map(([id, { host }]) => isReplicaRunning(simulation, id, host))
  return [...ofSwarms, count('dtr', areRunning)].flat()
}

/** True if the unit is a declared service's, and the host's member is one without which that has no majority. */
export function isLastOfMajority({ simulation, playbook }: Site, host: string, unit: string): boolean {
  const hosts = playbook.services?.[unit] ? Object.keys(playbook.hosts) : []
  const running = hosts.filter(
    name => simulation.hosts[name]?.up && getOsState(simulation, name).services[unit]?.active,
  )
  return running.includes(host) && running.length === Math.floor(hosts.length / 2) + 1
}

/** Lists the ids of the replicas that run although DTR has dropped them. */
export function listDroppedReplicas({ simulation }: Site): readonly string[] {
  const { members = {} } = getSimulatedDtr(simulation) ?? {}
  return Object.keys(simulation.hosts).flatMap(host =>
    Object.keys(readEngineState(simulation, host).containers).flatMap(name => {
      const [, id] = /^dtr-rethinkdb-(\w+)$/.exec(name) ?? []
      return id !== undefined && !(id in members) && isReplicaRunning(simulation, id, host) ? id : []
    }),
  )
}
