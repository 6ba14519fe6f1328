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
  findHostByHostname,
  isNodeUp,
  findNodeOfHost,
  peekEngine,
  findSwarmOfHost,
  type TwinSwarm,
} from './estate.ts'

const TAKES_MS = 20_000

/** Simulates the quorum recovery and autolock scripts. Returns undefined for any other script. */
export function simulateRecoveryScript(
  name: string,
  args: readonly string[],
  host: string,
  estate: Estate,
): Exit | PendingCommand | undefined {
  if (name === 'runbook-docker-refound') return simulateForceNewCluster(host, estate)
  if (name === 'runbook-docker-forget') return simulateRemoveDeadNodes(args[0] ?? '', host, estate)
  if (name === 'runbook-docker-leave-old') return simulateLeaveStaleSwarm(host, estate)
  if (name === 'runbook-docker-autolock') return simulateSetAutolock(args[0] === 'true', host, estate)
  return undefined
}

export function simulateStopScript(host: string, estate: Estate): Exit {
  const unit = getOsState(estate, host).services['docker']
  simulateEngineStop(estate, host)
  if (unit) unit.active = false
  return exit(0)
}

function simulateForceNewCluster(host: string, estate: Estate): Exit | PendingCommand {
  const ownNode = findNodeOfHost(estate, host)
  if (ownNode?.node.role !== 'manager')
    return exit(1, '', 'Error response from daemon: This node is not a swarm manager.\n')
  return {
    tookMs: TAKES_MS,
    finish: laterEstate => {
      const membership = findSwarmOfHost(laterEstate, host)
      if (!membership) return exit(1, '', 'the swarm is gone\n')
      if (!hasQuorum(laterEstate, membership.swarm))
        splitOffOldManagers(laterEstate, host, membership.id, membership.swarm)
      return exit(0)
    },
  }
}

/** Moves the abandoned managers into a separate swarm, where they can regain a quorum of their own. */
function splitOffOldManagers(estate: Estate, host: string, id: string, swarm: TwinSwarm): void {
  const ownNode = findNodeOfHost(estate, host)?.id
  const old = structuredClone(swarm)
  for (const [nodeId, node] of Object.entries(old.nodes))
    if (node.role !== 'manager') Reflect.deleteProperty(old.nodes, nodeId)
  const oldId = `${id}-as-it-was`
  const swarms = estate.shared['swarms'] as unknown as { [id: string]: TwinSwarm }
  swarms[oldId] = old
  for (const name of Object.keys(estate.hosts)) {
    const member = peekEngine(estate, name)
    const nodeId = member.node
    if (member.swarm === id && nodeId !== undefined && nodeId !== ownNode && old.nodes[nodeId])
      ensureEngineState(estate, name).swarm = oldId
  }
  // In the new swarm, the abandoned managers remain listed as workers that are down.
  for (const [nodeId, node] of Object.entries(swarm.nodes))
    if (nodeId !== ownNode && node.role === 'manager') node.role = 'worker'
  const ucp = estate.shared['ucp'] as { swarm?: string; stale?: { etcd: boolean; auth: boolean } } | undefined
  if (ucp?.swarm === id) ucp.stale = { etcd: true, auth: true }
}

/** Simulates leaving a stale swarm. Prints a message only if the host stays because its swarm has a leader. */
export function simulateLeaveStaleSwarm(host: string, estate: Estate): Exit {
  if (findSwarmManagedBy(estate, host))
    return exit(0, 'this host is a manager of a swarm that has a leader: nothing is cleared\n')
  if (findNodeOfHost(estate, host))
    simulateSwarmCommand(['swarm', 'leave', '--force'], undefined, host, estate)
  const state = ensureEngineState(estate, host)
  state.swarm = null
  delete state.node
  return exit(0)
}

/** Returns the host's swarm if the host is a manager and the swarm has a quorum. */
function findSwarmManagedBy(estate: Estate, host: string): ReturnType<typeof findSwarmOfHost> {
  const membership = findSwarmOfHost(estate, host)
  const isManager = findNodeOfHost(estate, host)?.node.role === 'manager'
  return membership && isManager && hasQuorum(estate, membership.swarm) ? membership : undefined
}

function simulateSetAutolock(enabled: boolean, host: string, estate: Estate): Exit {
  const membership = findSwarmManagedBy(estate, host)
  if (!membership) return exit(1, '', 'Error response from daemon: This node is not a swarm manager.\n')
  if (enabled)
    membership.swarm.unlockKey ??= `SWMKEY-1-${createHash('sha256').update(membership.id).digest('base64').slice(0, 43)}`
  else delete membership.swarm.unlockKey
  return exit(0)
}

function simulateRemoveDeadNodes(hostname: string, host: string, estate: Estate): Exit {
  const membership = findSwarmManagedBy(estate, host)
  if (!membership) return exit(1, '', 'Error response from daemon: This node is not a swarm manager.\n')
  for (const [id, node] of Object.entries(membership.swarm.nodes)) {
    if (
      node.hostname !== hostname ||
      (isNodeUp(estate, node) && findHostByHostname(estate, hostname) !== undefined)
    )
      continue
    Reflect.deleteProperty(membership.swarm.nodes, id)
    membership.swarm.struck = [...(membership.swarm.struck ?? []), id]
  }
  return exit(0)
}
