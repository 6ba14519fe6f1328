import { hash } from 'node:crypto'
import { getOsState } from '../../os/bareHost.ts'
import { exit, exitWithLines } from '../../os/exit.ts'
import type { Exit } from '../../plan/exit.ts'
import type { Simulation, PendingCommand } from '../../simulator/simulation.ts'
import {
  ensureEngineState,
  simulateEngineStop,
  hasQuorum,
  isNodeUp,
  findNodeOfHost,
  readEngineState,
  findSwarmOfHost,
  type SimulatedSwarm,
  getSwarms,
  listServiceNames,
} from '../state/docker.ts'
import { getSimulatedUcp } from '../state/ucp.ts'
import { daemonError } from './errors.ts'
import { refuseEncryptedNodeKey, simulateReadNodeKeyScript } from './nodeKey.ts'
import { simulateSwarmCommand } from './swarm.ts'

const NOT_A_MANAGER = 'This node is not a swarm manager.'
const FORCE_NEW_CLUSTER_MS = 20_000

export function simulateSwarmRecoveryScript(
  scriptName: string,
  args: readonly string[],
  stdin: string | undefined,
  host: string,
  simulation: Simulation,
): Exit | PendingCommand | undefined {
  if (scriptName === 'runbook-docker-refound') return simulateForceNewCluster(stdin, host, simulation)
  if (scriptName === 'runbook-docker-node-key')
    return simulateReadNodeKeyScript(findSwarmOfHost(simulation, host)?.swarm, stdin)
  if (scriptName === 'runbook-docker-forget') return simulateRemoveDeadNodes(args[0] ?? '', host, simulation)
  if (scriptName === 'runbook-docker-leave-any')
    return ensureEngineState(simulation, host).swarm
      ? simulateSwarmCommand(['swarm', 'leave'], undefined, host, simulation)
      : exit(0)
  if (scriptName === 'runbook-docker-free-port') return exit(0)
  if (scriptName === 'runbook-docker-leave-old') return simulateLeaveStaleSwarm(host, simulation)
  if (scriptName === 'runbook-docker-objects') return simulateListObjects(host, simulation)
  if (scriptName === 'runbook-docker-autolock')
    return simulateSetAutolock(args[0] === 'true', host, simulation)
  return undefined
}

export function simulateDockerServiceStop(host: string, simulation: Simulation): Exit {
  const dockerService = getOsState(simulation, host).services['docker']
  simulateEngineStop(simulation, host)
  if (dockerService) dockerService.active = false
  return exit(0)
}

function simulateForceNewCluster(
  stdin: string | undefined,
  host: string,
  simulation: Simulation,
): Exit | PendingCommand {
  if (findNodeOfHost(simulation, host)?.node.role !== 'manager') return daemonError(NOT_A_MANAGER)
  return {
    tookMs: FORCE_NEW_CLUSTER_MS,
    finish: laterSimulation => {
      const membership = findSwarmOfHost(laterSimulation, host)
      if (!membership) return exit(1, '', 'the swarm is gone\n')
      if (hasQuorum(laterSimulation, membership.swarm)) return exit(0)
      const refusal = refuseEncryptedNodeKey(membership.swarm, stdin)
      if (!refusal) splitOffOldManagers(laterSimulation, host, membership.id, membership.swarm)
      return refusal ?? exit(0)
    },
  }
}

/** Moves the managers that `--force-new-cluster` drops into a separate simulated swarm, where they can elect their own leader. */
function splitOffOldManagers(simulation: Simulation, host: string, id: string, swarm: SimulatedSwarm): void {
  const survivorId = findNodeOfHost(simulation, host)?.id
  const oldSwarm = structuredClone(swarm)
  for (const [nodeId, node] of Object.entries(oldSwarm.nodes))
    if (node.role !== 'manager') Reflect.deleteProperty(oldSwarm.nodes, nodeId)
  let oldId = id
  while (oldId in getSwarms(simulation)) oldId += '-as-it-was'
  getSwarms(simulation)[oldId] = oldSwarm
  for (const name of Object.keys(simulation.hosts)) {
    const member = readEngineState(simulation, name)
    const nodeId = member.node
    if (member.swarm === id && nodeId !== undefined && nodeId !== survivorId && oldSwarm.nodes[nodeId])
      ensureEngineState(simulation, name).swarm = oldId
  }
  // The new swarm still lists the other former managers, but as workers that are down.
  for (const [nodeId, node] of Object.entries(swarm.nodes))
    if (nodeId !== survivorId && node.role === 'manager') node.role = 'worker'
  const ucp = getSimulatedUcp(simulation)
  if (ucp?.swarm === id) ucp.stale = { etcd: true, auth: true }
}

/**
 * After the swarm was rebuilt with `--force-new-cluster`, the other hosts must leave the old swarm. This simulates the script for
 * that, which does nothing on a manager whose swarm still has a leader.
 */
export function simulateLeaveStaleSwarm(host: string, simulation: Simulation): Exit {
  if (findSwarmIfManagerWithQuorum(simulation, host))
    return exit(0, 'this host is a manager of a swarm that has a leader, so its swarm state is kept\n')
  if (findNodeOfHost(simulation, host))
    simulateSwarmCommand(['swarm', 'leave', '--force'], undefined, host, simulation)
  const state = ensureEngineState(simulation, host)
  state.swarm = null
  delete state.node
  return exit(0)
}

export function findSwarmIfManagerWithQuorum(
  simulation: Simulation,
  host: string,
): ReturnType<typeof findSwarmOfHost> {
  const membership = findSwarmOfHost(simulation, host)
  const isManager = findNodeOfHost(simulation, host)?.node.role === 'manager'
  return membership && isManager && hasQuorum(simulation, membership.swarm) ? membership : undefined
}

function simulateListObjects(host: string, simulation: Simulation): Exit {
  const swarm = findSwarmIfManagerWithQuorum(simulation, host)?.swarm
  if (!swarm) return daemonError(NOT_A_MANAGER)
  const homes = [swarm, ...Object.values(swarm.stacks ?? {})].flatMap(owner =>
    Object.values(owner.homes ?? {}),
  )
  return exitWithLines([
    ...homes.map(({ createdMs = 0 }) => `config runbook_volume_${Math.floor(createdMs)}`),
    ...listServiceNames(swarm).map(name => `service ${name}`),
    ...Object.keys(swarm.configs).map(name => `config ${name}`),
    ...(swarm.networks ?? []).map(name => `network ${name}`),
  ])
}

function simulateSetAutolock(enabled: boolean, host: string, simulation: Simulation): Exit {
  const membership = findSwarmIfManagerWithQuorum(simulation, host)
  if (!membership) return daemonError(NOT_A_MANAGER)
  if (enabled)
    membership.swarm.unlockKey ??= `SWMKEY-1-${hash('sha256', membership.id, 'base64').slice(0, 43)}`
  else delete membership.swarm.unlockKey
  return exit(0)
}

function simulateRemoveDeadNodes(hostname: string, manager: string, simulation: Simulation): Exit {
  const membership = findSwarmIfManagerWithQuorum(simulation, manager)
  if (!membership) return daemonError(NOT_A_MANAGER)
  for (const [id, node] of Object.entries(membership.swarm.nodes)) {
    if (node.hostname !== hostname || isNodeUp(simulation, node)) continue
    Reflect.deleteProperty(membership.swarm.nodes, id)
    const removedIds = membership.swarm.struck ?? []
    membership.swarm.struck = [...removedIds, id]
  }
  return exit(0)
}
