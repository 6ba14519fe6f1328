/**
 * Detects managers that were removed from the swarm while they were switched off. Every swarm node keeps a list of the managers'
 * addresses, which `docker info` prints even without a leader. The managers update that list on every connected node (see
 * agent.go in swarmkit). So a removed manager is missing from the other nodes' lists, but not from its own.
 */
import { lookUpAnswer, type Facts } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import { normalizeIp } from '../plan/ip.ts'
import { type Swarm, swarmNodesQuery, swarmQuery } from '../products/docker/swarmFacts.ts'
import { withoutPort } from './addresses.ts'

type Member = Swarm & { readonly host: HostName }

function listsAsManager({ managers }: Swarm, address: string | null | undefined): boolean {
  return managers.some(peer => withoutPort(peer) === normalizeIp(address ?? ''))
}

function listSwarmMembers(facts: Facts): readonly Member[] {
  return [...facts.keys()].flatMap(key => {
    const [, host] = /^docker\.swarm@(\S+)$/.exec(key) ?? []
    const state = host === undefined ? undefined : lookUpAnswer(swarmQuery(host), facts)
    return host !== undefined && state?.nodeId && state.managers.length > 0 ? [{ ...state, host }] : []
  })
}

/**
 * Lists the nodes that have seen `manager` being removed from the swarm.
 * Two managers that do not list each other prove nothing, because they may belong to different swarms.
 */
function listNodesThatSawRemovalOf(manager: Swarm, nodes: readonly Member[]): readonly Member[] {
  if (!considersItselfManager(manager)) return []
  const isManagerOfOtherSwarm = (node: Member) => node.manager && !listsAsManager(manager, node.nodeAddr)
  const noLongerListsManager = (node: Member): boolean => !listsAsManager(node, manager.nodeAddr)
  return nodes.filter(node => !isManagerOfOtherSwarm(node) && noLongerListsManager(node))
}

function considersItselfManager(node: Swarm): boolean {
  return node.manager && listsAsManager(node, node.nodeAddr)
}

function isListedByAnyCurrentNode(manager: Swarm, nodes: readonly Member[]): boolean {
  const wasItselfRemoved = (node: Member): boolean => listNodesThatSawRemovalOf(node, nodes).length > 0
  return nodes.some(node => listsAsManager(node, manager.nodeAddr) && !wasItselfRemoved(node))
}

function listUnreachableManagers(facts: Facts, host: HostName) {
  return lookUpAnswer(swarmNodesQuery(host), facts)?.filter(
    node => node.role === 'manager' && node.reachability !== 'reachable',
  )
}

/**
 * For a manager that was removed from the swarm, returns the ADDRESS:PORT of the managers that stayed.
 * We detect the removal from the other nodes' lists of managers. The list is empty for a manager that was not removed.
 */
export function listManagersThatWentOnWithout(facts: Facts, host: HostName): readonly string[] {
  const node = lookUpAnswer(swarmQuery(host), facts)
  if (node?.manager !== true) return []
  const reachesAllItsPeers = listUnreachableManagers(facts, host)?.length === 0
  if (reachesAllItsPeers) return []
  const otherNodes = listSwarmMembers(facts).filter(member => member.host !== host)
  if (isListedByAnyCurrentNode(node, otherNodes)) return []
  const witnesses = listNodesThatSawRemovalOf(node, otherNodes)
  return [...new Set(witnesses.flatMap(({ managers }) => managers))]
}

/**
 * For a manager that was removed from the swarm, returns the managers that have newer state.
 * The list is empty if all those managers have been wiped since.
 * The removed managers then have the newest state that is left, so they count as the real swarm again once they have a leader.
 */
export function listManagersWithNewerState(facts: Facts, host: HostName): readonly string[] {
  const successors = listManagersThatWentOnWithout(facts, host)
  return areAllKnownToBeWiped(successors, facts, host) ? [] : successors
}

function areAllKnownToBeWiped(addresses: readonly string[], facts: Facts, observer: HostName): boolean {
  const peersOfObserver = lookUpAnswer(swarmQuery(observer), facts)?.managers
  if (!addresses.every(address => peersOfObserver?.includes(address))) return false
  const isWiped = (name: HostName): boolean => lookUpAnswer(swarmQuery(name), facts)?.state === 'inactive'
  const peersThatLeftObserver = listUnreachableManagers(facts, observer)
  return peersThatLeftObserver?.every(node => isWiped(node.hostname)) === true
}

/**
 * True if the host is a worker that will reconnect to this manager. Pending nodes do not count, as they may have been removed.
 */
export function isWorkerOf(facts: Facts, host: HostName, manager: HostName): boolean {
  const [node, other] = [host, manager].map(name => lookUpAnswer(swarmQuery(name), facts))
  return node?.worker === true && listsAsManager(node, other?.nodeAddr)
}
