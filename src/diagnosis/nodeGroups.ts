/** Reads the state of the swarm's managers and workers. */

import type { RecoveryContext } from './recoveryContext.ts'
import type { Group, GroupMember, MemberCondition, MemberState } from './nextMove.ts'
import { listClusterManagers, getClusterSpec } from '../compile/clusterSpec.ts'
import { diagnoseSwarm } from './swarm.ts'
import {
  listRemovedManagers,
  needsNewManagerCluster,
  listRemovedWorkersStillConnected,
} from './lostMembers.ts'
import {
  listStoppedManagersDroppedBySwarm,
  findNewerManagerListOnDisk,
  listLastKnownPeers,
} from './givenUpAtRest.ts'
import { lacksManagerState } from './orphans.ts'
import { findNodesToRemove } from './nodesToRemove.ts'
import { reportsNoSwarm, diagnoseHost, isEngineStopped } from './hosts.ts'
import { isMissingFromNodeList } from './swarmNodes.ts'
import type { HostName } from '../plan/step.ts'
import { classifyNodeState } from '../products/docker/nodeState.ts'
import { describeClosedNode, listClosedNodes } from './closedNodes.ts'
import { ENGINE_IS_STOPPED } from './engines.ts'

export function readManagers(context: RecoveryContext): Group {
  const { topology, facts } = context
  const wanted = listClusterManagers(topology)
  const { quorum, nodes, voters } = diagnoseSwarm(topology, facts)
  const listed =
    nodes.length > 0
      ? nodes.flatMap(({ role, hostname }) => (role === 'manager' ? hostname : []))
      : listVotersWithoutLeader(context)
  const removed = [...listRemovedManagers(context), ...listStoppedManagersDroppedBySwarm(topology, facts)]
  const members = [...new Set([...wanted, ...listed])].map((host): GroupMember => {
    const isListed = listed.includes(host)
    const hasNoVote = nodes.length === 0 && isListed && lacksManagerState(topology, facts, host)
    // Do not start a stopped manager that is no longer in the playbook, because the swarm may have removed it.
    // Treat the host as unreachable until a running node can tell us who the managers are.
    const staysOff =
      voters.length === 0 && !topology.docker.hosts.includes(host) && isEngineStopped(facts, host)
    const state = hasNoVote ? 'empty' : staysOff ? 'silent' : readNodeState(context, host, removed)
    const { is, seesLeader } = diagnoseHost(facts, host)
    const isOutOfService = is !== 'unknown' && !seesLeader
    return {
      host,
      isWanted: wanted.includes(host),
      isListed,
      state,
      isOutOfService,
      ...describeNode(context, host),
    }
  })
  // When a manager's host is reinstalled, its old entry stays in `docker node ls` until it is removed.
  // The old entry appears either next to the host's new entry or, after `--force-new-cluster`, as a worker.
  const oldNodes = findNodesToRemove(topology, facts)
    .filter(
      ({ manager, why, name }) =>
        why === 'rebuilt' && (manager ? !reportsNoSwarm(facts, name) : wanted.includes(name)),
    )
    .map(({ name }): GroupMember => ({
      host: `${name} as it was`,
      isWanted: false,
      isListed: true,
      state: 'empty',
    }))
  const isLost = quorum === 'absent' || needsNewManagerCluster(context)
  return {
    members: [...members, ...oldNodes],
    quorum: wanted.length === 0 ? 'none' : isLost ? 'lost' : quorum,
  }
}

export function readWorkers(context: RecoveryContext): Group {
  const { nodes } = diagnoseSwarm(context.topology, context.facts)
  const removed = listRemovedWorkersStillConnected(context)
  const members = (getClusterSpec(context.topology)?.workers ?? []).map(host => ({
    host,
    isWanted: true,
    isListed: !isMissingFromNodeList(nodes, host),
    state: readNodeState(context, host, removed),
    ...describeNode(context, host),
  }))
  return { members, quorum: 'none' }
}

/**
 * Lists the managers of a swarm that has no leader, where `docker node ls` does not work.
 * Every node keeps its own list of managers, so we use the list of a running node, or else the list on a stopped node's disk.
 */
function listVotersWithoutLeader({ topology, facts }: RecoveryContext): readonly HostName[] {
  const { quorum, voters, asleep } = diagnoseSwarm(topology, facts)
  const known = findNewerManagerListOnDisk(topology, facts) ?? voters
  if (known.length > 0 || quorum === 'absent') return known
  const dropped = listStoppedManagersDroppedBySwarm(topology, facts)
  const stopped = asleep.flatMap(({ host, manager }) => (manager && !dropped.includes(host) ? host : []))
  const wanted = listClusterManagers(topology)
  const onDisks = stopped
    .filter(host => wanted.includes(host))
    .flatMap(host => {
      const peers = listLastKnownPeers(topology, facts, host)
      return peers.includes(host) ? [peers] : []
    })
  return onDisks[0] ?? [...wanted, ...stopped]
}

/**
 * Classifies the state of a swarm node.
 * @param removed the hosts that have been removed from the swarm
 */
function readNodeState(
  { topology, facts, lost }: RecoveryContext,
  host: HostName,
  removed: readonly HostName[],
): MemberState {
  const { nodes, locked } = diagnoseSwarm(topology, facts)
  const ownNodes = nodes.filter(({ hostname }) => hostname === host)
  const isDown = ownNodes.length > 0 && ownNodes.every(node => classifyNodeState(node) === 'down')
  if (lost.includes(host)) return 'silent'
  if (!topology.hosts[host]) return ownNodes.length > 0 && !isDown ? 'up' : 'silent'
  const { is } = diagnoseHost(facts, host)
  if (is === 'halted') return locked.includes(host) ? 'locked' : 'unknown'
  if (is === 'empty' || is === 'joining') return 'empty'
  if (is === 'givenUp' || removed.includes(host)) return 'outdated'
  if (is === 'asleep' || is === 'unreadable') return 'stopped'
  if (isDown) return 'faulty'
  return is === 'unknown' ? 'unknown' : 'up'
}

const HALT_REASONS = {
  locked: 'its swarm is locked',
  error: 'Docker reports a swarm error',
  pending: 'reconnecting to the swarm',
} as const

function describeNode({ topology, facts }: RecoveryContext, host: HostName): MemberCondition {
  const { quorum, nodes, givenUp, downNodes } = diagnoseSwarm(topology, facts)
  const node = diagnoseHost(facts, host)
  if (node.engine === 'stopped') return { reason: ENGINE_IS_STOPPED, isUnchecked: nodes.length === 0 }
  if (node.is === 'halted') return { reason: HALT_REASONS[node.why] }
  if (node.is === 'empty') return { reason: 'not in a swarm, like a new or wiped host' }
  if (node.is === 'givenUp')
    return {
      reason: 'declared lost, but running again, so it could form a second swarm. Stop Docker there now',
    }
  if (givenUp.includes(host)) return { reason: 'removed from the swarm by a recovery' }
  if (downNodes.includes(host)) return { reason: 'no contact with the swarm' }
  if (node.runsAsManager && !node.seesLeader) return { reason: 'sees no swarm leader', isMinor: true }
  if (quorum === 'absent') return { reason: 'no manager in the playbook is a swarm leader', isMinor: true }
  const { availability } = nodes.find(one => one.hostname === host && classifyNodeState(one) === 'up') ?? {}
  if (availability === undefined) return { isUnchecked: true }
  const blocking = listClosedNodes(topology, facts).find(
    one => one.host === host && one.replica === 'blocked',
  )
  if (blocking) return { reason: describeClosedNode(blocking) }
  const seen = availability === 'active' ? 'ready' : `ready, ${availability}`
  const isAsWanted = availability === (topology.swarm?.nodes?.[host]?.availability ?? 'active')
  // The leader's report that the node is ready is enough. The node does not have to answer itself.
  return isAsWanted ? { remark: seen, isUnchecked: false } : { reason: seen, isMinor: true }
}

/** Lists this swarm's managers that are locked by Docker's autolock. Hosts that may belong to another swarm are skipped. */
export function listLockedManagers({ topology, facts, lost }: RecoveryContext): readonly HostName[] {
  return diagnoseSwarm(topology, facts).locked.filter(host => !lost.includes(host))
}
