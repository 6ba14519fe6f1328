import { getClusterSpec, listClusterManagers } from '../compile/clusterSpec.ts'
import { listSpareHosts } from '../compile/usedHosts.ts'
import { cacheByPair } from '../plan/cached.ts'
import { type Facts, lookUpAnswer } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import { getSwarmField } from '../products/docker/engineState.ts'
import { classifyNodeState, type Node } from '../products/docker/nodeState.ts'
import {
  type StoppedEngineState,
  listUnassignedHostsToSearchForDtr,
} from '../products/docker/stoppedEngine.ts'
import { swarmNodesQuery } from '../products/docker/swarmFacts.ts'
import {
  diagnoseHost,
  getHaltReason,
  findManagersWithQuorum,
  hasManagerState,
  reportsNoSwarm,
  wasGivenUp,
} from './hosts.ts'
import { lacksManagerState, isOrphanedNode, listKnownManagers } from './orphans.ts'
import { pickPrimaryManager } from './primaryManager.ts'
import { listSwarmNodes, isMissingFromNodeList } from './swarmNodes.ts'

/** The playbook's swarm as a whole. */
export interface SwarmState {
  /**
   * - held: a manager that was not given up sees a leader
   * - lost: a running manager sees no leader, or at least half of the managers are halted
   * - absent: every manager says that it manages no swarm
   * - unknown: could not tell, because the leader may be among the managers that did not answer or are asleep
   */
  readonly quorum: 'held' | 'lost' | 'absent' | 'unknown'
  /** The playbook's managers that see the swarm's leader. */
  readonly withLeader: readonly HostName[]
  /** The swarm's node list. Empty without a leader. */
  readonly nodes: readonly Node[]
  /** The swarm's actual managers, according to `docker info` on a running node. Empty if no node is running. */
  readonly voters: readonly HostName[]
  /** The playbook's nodes that are down or missing from the swarm. Excludes `halted` nodes. Empty if the swarm has no leader. */
  readonly downNodes: readonly HostName[]
  /** Managers that the swarm has removed, but that still have their old state. They may be running or stopped. */
  readonly givenUp: readonly HostName[]
  /** Hosts on which Docker is stopped, and that may be swarm nodes. */
  readonly asleep: readonly SleepingHost[]
  /** Managers of this swarm that wait for its unlock key. */
  readonly locked: readonly HostName[]
  /** The playbook's nodes that are halted (locked, in error or pending), and that are still members of this swarm. */
  readonly halted: readonly HostName[]
  /** The playbook's nodes that are running but do not belong to this swarm, for example because they were removed. */
  readonly foreign: readonly HostName[]
  /**
   * The hosts that still consider themselves swarm nodes, although all the managers that they know have lost their swarm state.
   */
  readonly orphans: readonly HostName[]
}

export type SleepingHost = Omit<StoppedEngineState, 'member'> & { readonly host: HostName }

export const diagnoseSwarm = cacheByPair(buildSwarmState)

/** True if no manager is in a swarm. A stopped engine is judged by its data on disk. */
export function areManagersEmpty(topology: Topology, facts: Facts): boolean {
  const managers = listClusterManagers(topology)
  return managers.length > 0 && managers.every(host => diagnoseHost(facts, host).is === 'empty')
}

export function isSwarmStateOnAnyHost(topology: Topology, facts: Facts): boolean {
  return Object.keys(topology.hosts).some(host => hasManagerState(facts, host))
}

function buildSwarmState(topology: Topology, facts: Facts): SwarmState {
  const spec = getClusterSpec(topology)
  const { managers = [], workers = [] } = spec ?? {}
  const members = [...managers, ...workers]
  const stateOf = (host: HostName) => diagnoseHost(facts, host)
  const nodes = spec ? listSwarmNodes(spec, facts) : []
  const withLeader = findManagersWithQuorum(managers, facts)
  const managerWitness = managers.find(host => stateOf(host).runsAsManager && stateOf(host).is !== 'givenUp')
  const witness = managerWitness ?? members.find(host => stateOf(host).is === 'worker')
  const voters = witness === undefined ? [] : listKnownManagers(topology, facts, witness)

  const liveNodes = nodes.filter(node => classifyNodeState(node) !== 'down')
  const isDown = (host: HostName) =>
    nodes.length > 0 && !getHaltReason(facts, host) && !liveNodes.some(({ hostname }) => hostname === host)
  // True if a host is still a member of this swarm. Without a leader there is no node list, so we normally assume yes.
  // A locked host can still be checked: it must be a manager, so a running manager would list it as a peer.
  const isCountedOn = (host: HostName): boolean =>
    nodes.length > 0
      ? nodes.some(({ hostname }) => hostname === host)
      : getHaltReason(facts, host) !== 'locked' || managerWitness === undefined || voters.includes(host)
  // As a fallback, treat a manager as removed if a running node no longer lists it.
  // Locked managers are skipped, because their state cannot be inspected.
  const isNoLongerVoter = (host: HostName): boolean =>
    voters.length > 0 &&
    !voters.includes(host) &&
    stateOf(host).engine !== 'unknown' &&
    !stateOf(host).seesLeader &&
    !['joining', 'waiting'].includes(stateOf(host).is) &&
    getHaltReason(facts, host) !== 'locked' &&
    !lacksManagerState(topology, facts, host)
  return {
    quorum: withLeader.length > 0 ? 'held' : judgeQuorumIfNoLeaderIsSeen(managers, facts),
    withLeader,
    nodes,
    voters,
    downNodes: members.filter(isDown),
    givenUp: [...members, ...listSpareHosts(topology)].filter(
      host => stateOf(host).is === 'givenUp' || (managers.includes(host) && isNoLongerVoter(host)),
    ),
    asleep: listNodesWithStoppedEngine(topology, facts),
    locked: [...new Set([...managers, ...voters])].filter(
      host => getHaltReason(facts, host) === 'locked' && isCountedOn(host),
    ),
    halted: members.filter(host => getHaltReason(facts, host) && isCountedOn(host)),
    foreign: spec ? findForeignNodes(members, pickPrimaryManager(spec, facts), facts) : [],
    orphans: members.filter(host => isOrphanedNode(topology, facts, host)),
  }
}

function listNodesWithStoppedEngine(topology: Topology, facts: Facts): readonly SleepingHost[] {
  const others = [...listUnassignedHostsToSearchForDtr(topology), ...listSpareHosts(topology)]
  return [...new Set([...topology.docker.hosts, ...others])].flatMap((host): readonly SleepingHost[] => {
    const state = diagnoseHost(facts, host)
    if (state.is === 'unreadable') return [{ host, readable: false, manager: false, containers: {} }]
    if (state.is !== 'asleep') return []
    return [{ host, readable: true, manager: state.role === 'manager', containers: state.containers }]
  })
}

function judgeQuorumIfNoLeaderIsSeen(managers: readonly HostName[], facts: Facts): SwarmState['quorum'] {
  const states = managers.map(host => diagnoseHost(facts, host))
  const isAnyManagerLeaderless = states.some(({ runsAsManager }) => runsAsManager)
  const haltedCount = states.filter(({ is }) => is === 'halted').length
  const isMajorityImpossible = haltedCount > 0 && haltedCount >= managers.length / 2
  if (isAnyManagerLeaderless || isMajorityImpossible) return 'lost'
  const isAnyUnableToAnswer = states.some(({ is, engine }) => is === 'unknown' || engine === 'stopped')
  return haltedCount > 0 || isAnyUnableToAnswer ? 'unknown' : 'absent'
}

/** Lists the running nodes that do not belong to the same swarm as the manager `primary`, including removed nodes. */
export function findForeignNodes(
  hosts: readonly HostName[],
  primary: HostName,
  facts: Facts,
): readonly HostName[] {
  return hosts.filter(host => runsOutsideSwarmOfPrimary(facts, host, primary))
}

function runsOutsideSwarmOfPrimary(facts: Facts, host: HostName, primary: HostName): boolean {
  if (!isSeenRunningInSomeSwarm(facts, host)) return false
  const isMereWorker = diagnoseHost(facts, host).is === 'worker'
  if (host === primary) return isMereWorker
  const primaryNodes = lookUpAnswer(swarmNodesQuery(primary), facts) ?? []
  const cannotReportItsIds = getHaltReason(facts, host) !== undefined
  if (cannotReportItsIds) return isMissingFromNodeList(primaryNodes, host)
  const isOwnSwarmYetToBeCreated = reportsNoSwarm(facts, primary)
  if (isOwnSwarmYetToBeCreated) return true
  return isSplitOffManager(facts, host, primaryNodes) || hasForeignIds(facts, host, primary, primaryNodes)
}

function isSeenRunningInSomeSwarm(facts: Facts, host: HostName): boolean {
  const { is: nodeState } = diagnoseHost(facts, host)
  const couldNotTell = nodeState === 'unknown' || nodeState === 'unreadable'
  const isInNoSwarmOrStopped = nodeState === 'empty' || nodeState === 'asleep'
  return !couldNotTell && !isInNoSwarmOrStopped
}

/**
 * True if this manager was removed from the swarm and now runs separately. Comparing ids would not detect that, because a removed
 * manager keeps the swarm's cluster id, and may even still be in the node list.
 */
function isSplitOffManager(facts: Facts, host: HostName, primaryNodes: readonly Node[]): boolean {
  const hasFormedRivalSwarm = diagnoseHost(facts, host).seesLeader
  const doesSwarmWorkWithoutIt = primaryNodes.length > 0
  return wasGivenUp(facts, host) && (hasFormedRivalSwarm || doesSwarmWorkWithoutIt)
}

function hasForeignIds(
  facts: Facts,
  host: HostName,
  primary: HostName,
  primaryNodes: readonly Node[],
): boolean {
  const [ownClusterId, hostClusterId] = [primary, host].map(name => getSwarmField(facts, name, 'clusterId'))
  if (ownClusterId && hostClusterId) return ownClusterId !== hostClusterId
  const nodeId = getSwarmField(facts, host, 'nodeId')
  return primaryNodes.length > 0 && !!nodeId && !primaryNodes.some(node => node.id === nodeId)
}
