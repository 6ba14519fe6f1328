/**
 * Every swarm node keeps the addresses of its managers, and `docker info` prints them even without a leader. Managers update
 * that list on each connected node (swarmkit's agent.go). So the lists show which managers were given up while they were off.
 */
import { lookUpAnswer, type Facts } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import { normalizeIp } from '../plan/ip.ts'
import { type Swarm, swarmNodesQuery, swarmQuery } from '../products/docker/swarmFacts.ts'

type Member = Swarm & { readonly host: HostName }

const withoutPort = (peer: string): string => normalizeIp(peer.replace(/^\[?(.*?)\]?:\d+$/, '$1'))

function listsAsManager({ managers }: Swarm, address: string | null | undefined): boolean {
  return managers.some(peer => withoutPort(peer) === normalizeIp(address ?? ''))
}

function listMembers(facts: Facts): readonly Member[] {
  return [...facts.keys()].flatMap(key => {
    const [, host] = /^docker\.swarm@(\S+)$/.exec(key) ?? []
    const state = host === undefined ? undefined : lookUpAnswer(swarmQuery(host), facts)
    return host !== undefined && state?.nodeId && state.managers.length > 0 ? [{ ...state, host }] : []
  })
}

/** Returns the members that have dropped a manager. Two managers that do not list each other prove nothing. */
function findMembersThatDropped(manager: Swarm, members: readonly Member[]): readonly Member[] {
  if (!manager.manager || !listsAsManager(manager, manager.nodeAddr)) return []
  return members.filter(
    other =>
      !listsAsManager(other, manager.nodeAddr) && (!other.manager || listsAsManager(manager, other.nodeAddr)),
  )
}

function listUnreachableManagers(facts: Facts, host: HostName) {
  return lookUpAnswer(swarmNodesQuery(host), facts)?.filter(
    node => node.role === 'manager' && node.reachability !== 'reachable',
  )
}

/**
 * If the swarm went on without this manager, returns the managers that it went on with, as ADDRESS:PORT. Otherwise returns none.
 * That is the case if a member has dropped the manager, and only managers that were dropped too still list it.
 */
export function findLaterPeers(facts: Facts, host: HostName): readonly string[] {
  const manager = lookUpAnswer(swarmQuery(host), facts)
  if (manager?.manager !== true || listUnreachableManagers(facts, host)?.length === 0) return []
  const members = listMembers(facts).filter(member => member.host !== host)
  const isVouchedFor = members.some(
    other => listsAsManager(other, manager.nodeAddr) && findMembersThatDropped(other, members).length === 0,
  )
  if (isVouchedFor) return []
  return [...new Set(findMembersThatDropped(manager, members).flatMap(({ managers }) => managers))]
}

/** Like `findLaterPeers`, but managers with a leader are the swarm again once all later managers have been rebuilt. */
export function findSuccessorPeers(facts: Facts, host: HostName): readonly string[] {
  const peers = findLaterPeers(facts, host)
  const readState = (name: HostName) => lookUpAnswer(swarmQuery(name), facts)
  const isAllThatIsLeft =
    listUnreachableManagers(facts, host)?.every(
      ({ hostname }) => readState(hostname)?.state === 'inactive',
    ) && peers.every(peer => readState(host)?.managers.includes(peer))
  return isAllThatIsLeft ? [] : peers
}

/** True if the host is a worker that will reconnect to this manager. A pending node may have been removed, and does not count. */
export function isWorkerOf(facts: Facts, host: HostName, manager: HostName): boolean {
  const [node, other] = [host, manager].map(name => lookUpAnswer(swarmQuery(name), facts))
  return node?.worker === true && listsAsManager(node, other?.nodeAddr)
}

/** Returns the playbook's name for a manager's ADDRESS:PORT, or the text itself if no host has that address. */
export function namePeer({ hosts }: Topology, peer: string): HostName {
  const address = withoutPort(peer)
  return Object.values(hosts).find(host => normalizeIp(host.address) === address)?.name ?? peer
}
