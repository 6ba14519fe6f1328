import { getOsState } from '../../os/bareHost.ts'
import { exit } from '../../os/exit.ts'
import type { Exit } from '../../plan/exit.ts'
import type { Simulation } from '../../simulator/simulation.ts'
import { isNodeUp, type SimulatedSwarm } from '../state/docker.ts'
import { getSimulatedDtr, isReplicaRunning } from '../state/dtr.ts'
import { daemonError } from './errors.ts'

/**
 * When a node stops responding, the swarm still counts its tasks as running for this long, or until the node is removed (see
 * dispatcher.go in SwarmKit).
 */
const ORPHANED_AFTER_MS = 24 * 3_600_000

/**
 * Simulates `docker network rm dtr-ol`, which removes DTR's overlay network. The swarm tracks each attached container as a task,
 * and refuses to remove the network while such a task exists.
 */
export function removeDtrNetwork(simulation: Simulation, swarm: SimulatedSwarm): Exit {
  if (!swarm.networks?.includes('dtr-ol') && !swarm.sharedNetworks?.['dtr-ol'])
    return daemonError('network dtr-ol not found')
  const isAttached = (id: string, host: string): boolean =>
    Object.values(swarm.nodes).some(
      node =>
        node.hostname === getOsState(simulation, host).hostname &&
        (isNodeUp(simulation, node)
          ? isReplicaRunning(simulation, id, host)
          : simulation.clockMs < (node.silentMs ?? 0) + ORPHANED_AFTER_MS),
    )
  const members = Object.entries(getSimulatedDtr(simulation)?.members ?? {})
  const [task] = members.find(([id, { host }]) => isAttached(id, host)) ?? []
  if (task !== undefined)
    return daemonError(`rpc error: code = FailedPrecondition desc = network dtr-ol is in use by task ${task}`)
  swarm.networks = swarm.networks?.filter(name => name !== 'dtr-ol') ?? []
  delete swarm.sharedNetworks?.['dtr-ol']
  return exit(0, 'dtr-ol\n')
}
