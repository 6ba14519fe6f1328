import { createHash } from 'node:crypto'
import type { Exit } from '../../plan/fact.ts'
import type { Estate, PendingCommand } from '../../twin/estate.ts'
import { exit } from '../os/model.ts'
import { simulateSwarmCommand } from './swarmModel.ts'
import { getOsState } from '../os/bareHost.ts'
import {
  ensureEngineState,
  simulateEngineStop,
  hasQuorum,
  isNodeUp,
  findNodeOfHost,
  peekEngine,
  findSwarmOfHost,
  type TwinSwarm,
  getSwarms,
} from './estate.ts'
import { daemonError } from './modelErrors.ts'

const NOT_A_MANAGER = 'This node is not a swarm manager.'
const FORCE_NEW_CLUSTER_MS = 20_000

/** Simulates the quorum recovery and autolock scripts. Returns undefined for any other script. */
export function simulateRecoveryScript(
  scriptName: string,
  args: readonly string[],
  host: string,
  estate: Estate,
): Exit | PendingCommand | undefined {
  if (scriptName === 'runbook-docker-refound') return simulateForceNewCluster(host, estate)
  if (scriptName === 'runbook-docker-forget') return simulateRemoveDeadNodes(args[0] ?? '', host, estate)
  if (scriptName === 'runbook-docker-leave-old') return simulateLeaveStaleSwarm(host, estate)
  if (scriptName === 'runbook-docker-autolock') return simulateSetAutolock(args[0] === 'true', host, estate)
  return undefined
}

export function simulateStopDockerScript(host: string, estate: Estate): Exit {
  const dockerService = getOsState(estate, host).services['docker']
  simulateEngineStop(estate, host)
  if (dockerService) dockerService.active = false
  return exit(0)
}

function simulateForceNewCluster(host: string, estate: Estate): Exit | PendingCommand {
  if (findNodeOfHost(estate, host)?.node.role !== 'manager') return daemonError(NOT_A_MANAGER)
  return {
    tookMs: FORCE_NEW_CLUSTER_MS,
    finish: laterEstate => {
      const membership = findSwarmOfHost(laterEstate, host)
      if (!membership) return exit(1, '', 'the swarm is gone\n')
      if (!hasQuorum(laterEstate, membership.swarm))
        splitOffOldManagers(laterEstate, host, membership.id, membership.swarm)
      return exit(0)
    },
  }
}

/** Moves the managers that `--force-new-cluster` drops into a separate simulated swarm, where they can elect their own leader. */
function splitOffOldManagers(estate: Estate, host: string, id: string, swarm: TwinSwarm): void {
  const survivorId = findNodeOfHost(estate, host)?.id
  const oldSwarm = structuredClone(swarm)
  for (const [nodeId, node] of Object.entries(oldSwarm.nodes))
    if (node.role !== 'manager') Reflect.deleteProperty(oldSwarm.nodes, nodeId)
  const oldId = `${id}-as-it-was`
  getSwarms(estate)[oldId] = oldSwarm
  for (const name of Object.keys(estate.hosts)) {
    const member = peekEngine(estate, name)
    const nodeId = member.node
    if (member.swarm === id && nodeId !== undefined && nodeId !== survivorId && oldSwarm.nodes[nodeId])
      ensureEngineState(estate, name).swarm = oldId
  }
  // Docker keeps listing the dropped managers in the new swarm, as workers that are down.
  for (const [nodeId, node] of Object.entries(swarm.nodes))
    if (nodeId !== survivorId && node.role === 'manager') node.role = 'worker'
  const ucp = estate.shared['ucp'] as { swarm?: string; stale?: { etcd: boolean; auth: boolean } } | undefined
  if (ucp?.swarm === id) ucp.stale = { etcd: true, auth: true }
}

/** Simulates a host leaving its old swarm after a quorum recovery. A manager whose swarm still has a leader stays. */
export function simulateLeaveStaleSwarm(host: string, estate: Estate): Exit {
  if (findQuorateSwarmOfManager(estate, host))
    return exit(0, 'this host is a manager of a swarm that has a leader: nothing is cleared\n')
  if (findNodeOfHost(estate, host))
    simulateSwarmCommand(['swarm', 'leave', '--force'], undefined, host, estate)
  const state = ensureEngineState(estate, host)
  state.swarm = null
  delete state.node
  return exit(0)
}

function findQuorateSwarmOfManager(estate: Estate, host: string): ReturnType<typeof findSwarmOfHost> {
  const membership = findSwarmOfHost(estate, host)
  const isManager = findNodeOfHost(estate, host)?.node.role === 'manager'
  return membership && isManager && hasQuorum(estate, membership.swarm) ? membership : undefined
}

function simulateSetAutolock(enabled: boolean, host: string, estate: Estate): Exit {
  const membership = findQuorateSwarmOfManager(estate, host)
  if (!membership) return daemonError(NOT_A_MANAGER)
  if (enabled)
    membership.swarm.unlockKey ??= `SWMKEY-1-${createHash('sha256').update(membership.id).digest('base64').slice(0, 43)}`
  else delete membership.swarm.unlockKey
  return exit(0)
}

function simulateRemoveDeadNodes(hostname: string, manager: string, estate: Estate): Exit {
  const membership = findQuorateSwarmOfManager(estate, manager)
  if (!membership) return daemonError(NOT_A_MANAGER)
  for (const [id, node] of Object.entries(membership.swarm.nodes)) {
    if (node.hostname !== hostname || isNodeUp(estate, node)) continue
    Reflect.deleteProperty(membership.swarm.nodes, id)
    membership.swarm.struck = [...(membership.swarm.struck ?? []), id]
  }
  return exit(0)
}
