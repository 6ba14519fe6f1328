/**
 * Finds stopped managers and DTR replicas that a recovery has removed from the cluster.
 * They must not be started, because they could form a second swarm or a second DTR from their old state.
 *
 * We recognize a removed replica by the time of its last database write. This works only if DTR kept writing for a minute after
 * the replica stopped. Overlooking a minority of the replicas is harmless, because a minority cannot form a quorum.
 */
import { listClusterManagers } from '../compile/clusterSpec.ts'
import { type Facts, lookUpAnswer } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import { listReplicaIds, stoppedEngineQuery } from '../products/docker/stoppedEngine.ts'
import { LAST_WRITE_PRECISION_SECONDS, lastWriteQuery } from '../products/dtr/lossFacts.ts'
import {
  asDtrTopology,
  dtrPingQuery,
  type DtrTopology,
  interruptedRunQuery,
} from '../products/dtr/queries.ts'
import { type DtrMembership, type LeftoverReplica, readDtrMembership } from './dtrMembers.ts'
import { diagnoseHost, hasManagerState } from './hosts.ts'
import { namePeer } from './addresses.ts'
import { diagnoseSwarm } from './swarm.ts'
import { isMissingFromNodeList } from './swarmNodes.ts'
import { findRecord } from './record.ts'

export function findGivenUpHostsAtRest(topology: Topology, facts: Facts): readonly HostName[] {
  const replicaHosts = listStoppedReplicasDroppedByDtr(topology, facts).map(({ host }) => host)
  return [...new Set([...listStoppedManagersDroppedBySwarm(topology, facts), ...replicaHosts])]
}

export function listStoppedManagersDroppedBySwarm(topology: Topology, facts: Facts): readonly HostName[] {
  const { asleep: stoppedNodes, quorum, voters } = diagnoseSwarm(topology, facts)
  const managers = listClusterManagers(topology)
  const stoppedManagers = stoppedNodes
    .filter(node => node.manager && managers.includes(node.host))
    .map(node => node.host)
  const hasLeader = quorum === 'held'
  if (hasLeader) return stoppedManagers.filter(host => voters.length > 0 && !voters.includes(host))
  const removedManagers = inferRemovedManagersFromPeerLists(topology, facts)
  return stoppedManagers.filter(host => removedManagers.includes(host))
}

interface PeerList {
  readonly host: HostName
  readonly peers: readonly HostName[]
}

/**
 * Works out which managers were removed from a swarm that has no leader to ask. Each manager keeps its own list of
 * managers. If manager A still lists manager B, but B no longer lists A, then A was removed. peers.ts applies the
 * same rule to running managers.
 */
function inferRemovedManagersFromPeerLists(topology: Topology, facts: Facts): readonly HostName[] {
  const managers = listClusterManagers(topology)
  const peerLists = managers.map(host => ({ host, peers: listLastKnownPeers(topology, facts, host) }))
  const validLists = peerLists.filter(
    ({ host, peers }) => hasManagerState(facts, host) && peers.includes(host),
  )
  const isOutdated = (list: PeerList): boolean => validLists.some(other => wasHostRemovedByPeer(list, other))
  const currentManagers = validLists.filter(list => !isOutdated(list)).flatMap(list => list.peers)
  if (currentManagers.length === 0) return []
  const outdatedManagers = peerLists.filter(isOutdated).map(list => list.host)
  return outdatedManagers.filter(host => !currentManagers.includes(host))
}

function wasHostRemovedByPeer(ownList: PeerList, listOfPeer: PeerList): boolean {
  const stillListsPeer = ownList.peers.includes(listOfPeer.host)
  const isListedInReturn = listOfPeer.peers.includes(ownList.host)
  return stillListsPeer && !isListedInReturn
}

export function listLastKnownPeers(topology: Topology, facts: Facts, host: HostName): readonly HostName[] {
  const peers = lookUpAnswer(stoppedEngineQuery(host), facts)?.peers ?? diagnoseHost(facts, host).peers
  return peers.map(peer => namePeer(topology, facts, peer))
}

/**
 * Detects that all running managers are outdated, because a manager that is now stopped had removed them from the swarm.
 * Returns the list of managers from the stopped manager's disk.
 */
export function findNewerManagerListOnDisk(
  topology: Topology,
  facts: Facts,
): readonly HostName[] | undefined {
  const { asleep: stoppedNodes, voters } = diagnoseSwarm(topology, facts)
  const runningVoters = voters.filter(host => diagnoseHost(facts, host).runsAsManager)
  if (runningVoters.length === 0) return undefined
  const stoppedVoters = stoppedNodes.filter(({ host, manager }) => manager && voters.includes(host))
  for (const { host } of stoppedVoters) {
    const peersOnDisk = lookUpAnswer(stoppedEngineQuery(host), facts)?.peers ?? []
    const managersOnDisk = peersOnDisk.map(peer => namePeer(topology, facts, peer))
    const hasRemovedAllRunningManagers = runningVoters.every(voter => !managersOnDisk.includes(voter))
    if (managersOnDisk.length > 0 && hasRemovedAllRunningManagers) return managersOnDisk
  }
  return undefined
}

export function listStoppedReplicasDroppedByDtr(
  topology: Topology,
  facts: Facts,
): readonly LeftoverReplica[] {
  const dtrTopology = asDtrTopology(topology)
  const stoppedReplicas = diagnoseSwarm(topology, facts).asleep.flatMap(({ host, containers }) =>
    listReplicaIds(containers).map(id => ({ id, host })),
  )
  if (!dtrTopology || stoppedReplicas.length === 0) return []
  const membership = readDtrMembership(dtrTopology, facts)
  if (membership.database !== 'listed')
    return inferDroppedReplicas(dtrTopology, facts, membership, stoppedReplicas)
  const findPlanned = (id: string) => dtrTopology.dtr.replicas.find(replica => replica.id === id)
  const isFromInterruptedJoin = (id: string): boolean => {
    const planned = findPlanned(id)
    return planned !== undefined && lookUpAnswer(interruptedRunQuery(planned), facts)?.ours === true
  }
  const dropped = stoppedReplicas.filter(
    ({ id }) => !membership.members.some(member => member.id === id) && !isFromInterruptedJoin(id),
  )
  // It is safe to start a single removed replica, because it cannot form a second DTR alone.
  // The replica must be gone from the playbook too, so that it cannot block a join.
  const isHarmless =
    dropped.length + membership.leftovers.length === 1 && !dropped.some(({ id }) => findPlanned(id))
  return isHarmless ? [] : dropped
}

/**
 * Finds the hosts whose DTR replica was removed during a recovery. The hosts store a list of removed replicas.
 * That list may be outdated, so we also require that another replica has newer data.
 * If only removed replicas are left, the newest of them is spared, so that a repair can rebuild DTR from it.
 */
export function findSupersededReplicaHosts(topology: Topology, facts: Facts): readonly HostName[] {
  const recordedAsGivenUp = findRecord({ topology, facts })?.givenUp ?? []
  const lastWrites = (topology.dtr?.replicas ?? []).flatMap(replica => {
    const seconds =
      lookUpAnswer(lastWriteQuery(replica), facts)?.writtenSeconds ??
      lookUpAnswer(stoppedEngineQuery(replica.host), facts)?.writtenSeconds
    return typeof seconds === 'number' ? { host: replica.host, seconds } : []
  })
  const ofKeptReplicas = lastWrites.filter(({ host }) => !recordedAsGivenUp.includes(host))
  const writesThatCount = ofKeptReplicas.length > 0 ? ofKeptReplicas : lastWrites
  const newest = Math.max(...writesThatCount.map(({ seconds }) => seconds))
  const withOlderData = lastWrites.filter(({ seconds }) => isClearlyOlder(seconds, newest))
  return withOlderData.map(({ host }) => host).filter(host => recordedAsGivenUp.includes(host))
}

const isClearlyOlder = (seconds: number, than: number) => seconds + LAST_WRITE_PRECISION_SECONDS < than

/**
 * Lists the workers to start last when the whole cluster is stopped.
 * Their DTR replicas have old data, so DTR may have removed them. We can find that out only once the other replicas are running.
 */
export function listLaggingDtrWorkersToStartLast(topology: Topology, facts: Facts): readonly HostName[] {
  const { replicas = [] } = topology.dtr ?? {}
  const { asleep: stoppedNodes, quorum } = diagnoseSwarm(topology, facts)
  const isSwarmAlreadyUp = quorum === 'held'
  if (isSwarmAlreadyUp) return []
  const lastWrites = stoppedNodes.flatMap(({ host, manager, containers }) => {
    const seconds = lookUpAnswer(stoppedEngineQuery(host), facts)?.writtenSeconds
    const isReplica = replicas.some(({ id }) => listReplicaIds(containers).includes(id))
    return isReplica && typeof seconds === 'number' ? { host, manager, seconds } : []
  })
  const newest = Math.max(...lastWrites.map(({ seconds }) => seconds))
  const possiblyDropped = lastWrites.filter(({ seconds }) => isClearlyOlder(seconds, newest))
  const canOthersFormDtrMajority = lastWrites.length - possiblyDropped.length > replicas.length / 2
  const notNeededForSwarmQuorum = possiblyDropped.filter(({ manager }) => !manager)
  return canOthersFormDtrMajority ? notNeededForSwarmQuorum.map(({ host }) => host) : []
}

/**
 * Infers which stopped replicas DTR has removed, from the times of their last database writes. DTR needs a majority to write.
 * So if at least half of the replicas have missed writes, DTR must have removed them.
 * With fewer outdated replicas, we need more evidence, such as the removal of their hosts from the swarm.
 */
function inferDroppedReplicas(
  { topology, dtr }: DtrTopology,
  facts: Facts,
  { installed }: DtrMembership,
  stoppedReplicas: readonly LeftoverReplica[],
): readonly LeftoverReplica[] {
  const getWriteAtRest = ({ host }: LeftoverReplica) =>
    lookUpAnswer(stoppedEngineQuery(host), facts)?.writtenSeconds
  // A running replica with an unhealthy database does not count as up to date. It may still need the stopped replicas.
  const writes = dtr.replicas.map(replica => {
    if (lookUpAnswer(dtrPingQuery(replica), facts)?.database === true) return Infinity
    if (installed.some(({ id, running }) => id === replica.id && running)) return 0
    return lookUpAnswer(lastWriteQuery(replica), facts)?.writtenSeconds ?? getWriteAtRest(replica) ?? 0
  })
  const listOlder = (times: readonly number[]) =>
    stoppedReplicas.filter(replica => isClearlyOlder(getWriteAtRest(replica) ?? Infinity, Math.max(...times)))
  const outdated = listOlder(writes)
  const all = new Set([...dtr.replicas, ...installed, ...stoppedReplicas].map(({ id }) => id))
  if (outdated.length >= all.size / 2) return outdated
  const { nodes } = diagnoseSwarm(topology, facts)
  const wasRemoved = ({ id, host }: LeftoverReplica): boolean =>
    dtr.replicas.some(replica => replica.id === id) && isMissingFromNodeList(nodes, host)
  const onDisks = dtr.replicas.map(
    replica => lookUpAnswer(lastWriteQuery(replica), facts)?.writtenSeconds ?? 0,
  )
  const removed = listOlder(onDisks).filter(wasRemoved)
  // Skip swarm managers. The swarm may need them for its quorum, even if DTR has removed their replicas.
  const superseded = findSupersededReplicaHosts(topology, facts).filter(host => !hasManagerState(facts, host))
  return stoppedReplicas.filter(replica => removed.includes(replica) || superseded.includes(replica.host))
}
