import { lookUpAnswer, type Facts } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import { engineFact, type Engine } from '../products/docker/facts.ts'
import { stoppedEngineQuery, type StoppedEngineState } from '../products/docker/stoppedEngine.ts'
import { swarmNodesQuery, swarmQuery, swarmStateFact, type Swarm } from '../products/docker/swarmFacts.ts'
import { listManagersThatWentOnWithout, listManagersWithNewerState } from './peers.ts'

type Role = 'manager' | 'worker'
type Containers = StoppedEngineState['containers']
type Halt = 'locked' | 'error' | 'pending'

/** A host's state as a swarm node. Managers are identified by ADDRESS:PORT, as in `docker info`. */
type NodeState =
  /** Could not tell: the host or its engine did not answer, or was not asked. */
  | { readonly is: 'unknown' }
  /** Could not tell: the engine is stopped, and its data folder cannot be read. */
  | { readonly is: 'unreadable' }
  /** The host is in no swarm. If Docker is stopped, `containers` lists the UCP and DTR containers that were found on its disk. */
  | { readonly is: 'empty'; readonly containers?: Containers }
  /** Docker is stopped, and its data folder shows that the host belongs to a swarm. */
  | { readonly is: 'asleep'; readonly role: Role; readonly containers: Containers }
  /**
   * Docker reports the node as locked, in error or pending. Such a node may still have the last copy of the swarm's state.
   * A pending node gets this state only while the swarm's leader still lists it.
   */
  | { readonly is: 'halted'; readonly why: Halt }
  /** A join timed out, and Docker still retries it. Docker refuses new joins meanwhile. */
  | { readonly is: 'joining' }
  /**
   * The node is trying to reach its managers, and is in no node list. Either the swarm has no leader, or it has removed the node.
   */
  | { readonly is: 'waiting' }
  | { readonly is: 'worker' }
  /**
   * A running manager. `replacedBy` is normally empty.
   * If the swarm once removed this manager and the remaining managers were later wiped, it lists those wiped managers.
   */
  | { readonly is: 'manager'; readonly replacedBy: readonly string[] }
  /** The swarm has removed this manager, but the manager still runs with its outdated state. */
  | { readonly is: 'givenUp'; readonly replacedBy: readonly string[] }

export type HostState = NodeState & {
  readonly engine: 'unknown' | 'none' | 'stopped' | 'running'
  /** True if Docker runs as a manager on this host, even if the swarm has removed the manager or the node is still pending. */
  readonly runsAsManager: boolean
  /** True if this manager sees a Raft leader. The leader may be outdated, since removed managers can elect their own. */
  readonly seesLeader: boolean
  /** The node's own list of the swarm's managers. */
  readonly peers: readonly string[]
}

const UNKNOWN: HostState = {
  is: 'unknown',
  engine: 'unknown',
  runsAsManager: false,
  seesLeader: false,
  peers: [],
}
const statesByFacts = new WeakMap<Facts, ReadonlyMap<HostName, HostState>>()

/** Returns a host's state as a swarm node. The answers of the other hosts are taken into account too. */
export function diagnoseHost(facts: Facts, host: HostName): HostState {
  return statesByFacts.getOrInsertComputed(facts, () => diagnoseHosts(facts)).get(host) ?? UNKNOWN
}

export function isEngineStopped(facts: Facts, host: HostName): boolean {
  return diagnoseHost(facts, host).engine === 'stopped'
}

export function getHaltReason(facts: Facts, host: HostName): Halt | undefined {
  const state = diagnoseHost(facts, host)
  return state.is === 'halted' ? state.why : undefined
}

/** True if the host is known to be a swarm manager, whether it is running, locked or stopped. */
export function hasManagerState(facts: Facts, host: HostName): boolean {
  const state = diagnoseHost(facts, host)
  const isStoppedManager = state.is === 'asleep' && state.role === 'manager'
  return state.runsAsManager || getHaltReason(facts, host) === 'locked' || isStoppedManager
}

export function wasGivenUp(facts: Facts, host: HostName): boolean {
  return diagnoseHost(facts, host).is === 'givenUp'
}

/** True if the host runs as a worker or manager of any swarm, and is not locked, in error or pending. */
export function isActiveNode(facts: Facts, host: HostName): boolean {
  return ['worker', 'manager', 'givenUp'].includes(diagnoseHost(facts, host).is)
}

/** True if the host is known to be in no swarm. A host whose Docker Engine is stopped does not count. */
export function reportsNoSwarm(facts: Facts, host: HostName): boolean {
  return diagnoseHost(facts, host).is === 'empty' && !isEngineStopped(facts, host)
}

/** True if the host's engine is stopped, and its disk shows neither a swarm nor containers of UCP or DTR. */
export function isEngineStoppedWithEmptyDisk(facts: Facts, host: HostName): boolean {
  const state = diagnoseHost(facts, host)
  return state.is === 'empty' && state.containers !== undefined && Object.keys(state.containers).length === 0
}

/** Returns the managers that see the swarm's leader. Skips removed managers, which may have elected an outdated leader. */
export function findManagersWithQuorum(hosts: readonly HostName[], facts: Facts): readonly HostName[] {
  return hosts.filter(host => diagnoseHost(facts, host).seesLeader && !wasGivenUp(facts, host))
}

function diagnoseHosts(facts: Facts): ReadonlyMap<HostName, HostState> {
  const engines = new Map<HostName, Engine | null>()
  const nodes = new Map<HostName, Swarm>()
  for (const key of facts.keys()) {
    const [, name, host = ''] = /^(docker\.\w+)@(\S+)/.exec(key) ?? []
    // We cannot look up the Docker Engine's state directly, because its cache key includes the wanted Docker version.
    // So accept a result for any version: the wanted version does not affect whether the engine is running.
    if (name === engineFact.name) engines.set(host, facts.get(key) as Engine | null)
    const node = name === swarmStateFact.name && lookUpAnswer(swarmQuery(host), facts)
    if (node) nodes.set(host, node)
  }
  const leaders = [...nodes.keys()].filter(
    host => nodes.get(host)?.quorum && listManagersWithNewerState(facts, host).length === 0,
  )
  const listNodes = (host: HostName) => lookUpAnswer(swarmNodesQuery(host), facts)
  const listsAsManager = (observer: HostName, peer: HostName): boolean | undefined => {
    const peerId = nodes.get(peer)?.nodeId
    return peerId
      ? listNodes(observer)?.some(({ id, role }) => id === peerId && role === 'manager')
      : undefined
  }
  // Running `docker swarm init --force-new-cluster` on manager A removes the other managers, which may later elect a leader among
  // themselves. We recognize such a removed manager because it still lists A as a manager, while A no longer lists it.
  const findEvictor = (host: HostName): HostName | undefined =>
    leaders.includes(host)
      ? leaders.find(peer => listsAsManager(peer, host) === false && listsAsManager(host, peer) === true)
      : undefined
  const nodeLists = leaders
    .flatMap(host => (findEvictor(host) ? [] : [listNodes(host)]))
    .filter(list => !!list)

  const classifyRunningNode = (host: HostName, { state, nodeId, manager }: Swarm): NodeState => {
    if (state === 'locked' || state === 'error') return { is: 'halted', why: state }
    if (manager) {
      const evictor = findEvictor(host)
      if (evictor !== undefined) return { is: 'givenUp', replacedBy: nodes.get(evictor)?.managers ?? [] }
      const replacedBy = listManagersWithNewerState(facts, host)
      if (replacedBy.length > 0) return { is: 'givenUp', replacedBy }
    }
    const isListed = nodeLists.flat().some(node => (nodeId ? node.id === nodeId : node.hostname === host))
    if (state === 'pending' && isListed) return { is: 'halted', why: state }
    if (manager) return { is: 'manager', replacedBy: listManagersThatWentOnWithout(facts, host) }
    if (state === 'pending') return { is: nodeId === null && nodeLists.length > 0 ? 'joining' : 'waiting' }
    return { is: state === 'inactive' ? 'empty' : 'worker' }
  }

  const describeHost = (host: HostName): HostState => {
    const node = nodes.get(host)
    const engine = classifyEngine(engines.get(host))
    if (!node)
      return { ...UNKNOWN, engine, ...(engine === 'stopped' && classifyStoppedNodeByItsDisk(facts, host)) }
    const { manager = false, quorum = false, managers: peers = [] } = node as Partial<Swarm>
    return { ...classifyRunningNode(host, node), engine, runsAsManager: manager, seesLeader: quorum, peers }
  }
  const hosts = [...new Set([...engines.keys(), ...nodes.keys()])]
  return new Map(hosts.map(host => [host, describeHost(host)]))
}

function classifyEngine(engine: Engine | null | undefined): HostState['engine'] {
  if (!engine) return engine === null ? 'none' : 'unknown'
  return engine.running ? 'running' : 'stopped'
}

function classifyStoppedNodeByItsDisk(facts: Facts, host: HostName): NodeState {
  const disk = lookUpAnswer(stoppedEngineQuery(host), facts)
  if (!disk?.readable) return { is: disk ? 'unreadable' : 'unknown' }
  const { member: hasSwarmState, manager, containers } = disk
  return hasSwarmState
    ? { is: 'asleep', role: manager ? 'manager' : 'worker', containers }
    : { is: 'empty', containers }
}

/** Returns the managers that a stopped node knew, or undefined if its disk does not say. */
export function listPeersOfStoppedNode(facts: Facts, host: HostName): readonly string[] | undefined {
  return lookUpAnswer(stoppedEngineQuery(host), facts)?.peers
}
