import { createHash } from 'node:crypto'
import { getOsState } from '../os/bareHost.ts'
import type { Estate } from '../../twin/estate.ts'

/** A container on a simulated host. */
export interface TwinContainer {
  image: string
  /** Simulated start time. Before this time `docker ps` shows "Created". */
  startsMs: number
  /** Simulated time at which the container becomes healthy; null if it has no health check. */
  healthyMs: number | null
  /** Null while the container is running. */
  exitCode: number | null
  labels: { [name: string]: string }
}

/** State of a simulated Docker Engine, stored in the host's `state.docker`. */
export interface EngineState {
  /** Id of the engine's swarm (a key of `estate.shared.swarms`); null outside a swarm. */
  swarm: string | null
  /** The host's node id in the swarm. */
  node?: string
  /** Set while the swarm member is locked, failed or pending. `said` is the engine's error message. */
  halted?: { state: 'locked' | 'error' | 'pending'; said: string }
  /** True for a manager started without its peers. Such a manager is pending until a leader is elected. */
  startedAlone?: true
  /** Manager address ('ADDRESS:2377') of a join attempt that has not completed. */
  asks?: string
  containers: { [name: string]: TwinContainer }
  /** Pulled images, grouped by the installer image that lists them. */
  images?: { [bootstrapper: string]: string[] }
  volumes: {
    [name: string]: { driver: string; options: { [name: string]: string }; files: { [path: string]: string } }
  }
}

/** A simulated swarm node. Node ids derive from cluster id and hostname, so simulations are deterministic. */
export interface TwinNode {
  hostname: string
  role: 'manager' | 'worker'
  addr: string
  availability: 'active' | 'pause' | 'drain'
  labels: { [name: string]: string }
  /** Names of the service tasks running on the node. */
  tasks?: string[]
  /** Simulated time of the drain. The node's tasks end TASKS_END_AFTER_MS later. */
  drainedMs?: number
  /** Simulated time of the demotion. Manager containers disappear RECONCILED_AFTER_MS later. */
  demotedMs?: number
  /** Simulated time at which the engine stopped responding. The node stays "Ready" for MISSED_AFTER_MS. */
  silentMs?: number
  joinedMs: number
  /** Simulated time from which managers list the node as ready. */
  readyMs: number
}

/** A container that a global swarm service starts on every node of a role. It starts `afterMs` after the node joins. */
export interface TwinAgent {
  role: 'manager' | 'worker'
  name: string
  image: string
  afterMs: number
  healthyAfterMs: number | null
  /** Simulated time at which the service was created. */
  sinceMs: number
  /** Restricts the container to nodes with (`is: true`) or without (`is: false`) the label. */
  labelled?: { name: string; is: boolean }
}

/** A simulated swarm, stored in `estate.shared.swarms[clusterId]`. */
export interface TwinSwarm {
  tokens: { manager: string; worker: string }
  /** Key that unlocks a restarted manager. Set only when autolock is on. */
  unlockKey?: string
  nodes: { [id: string]: TwinNode }
  configs: { [name: string]: string }
  /** Address pools given to `swarm init`; undefined means Docker's default. */
  pools?: string[]
  subnetSize?: number
  dataPathPort?: number
  agents: TwinAgent[]
  /** Names of user-created overlay networks. */
  networks?: string[]
  /** Names of the services that do not belong to UCP. */
  services?: string[]
  /** Ids of removed nodes, kept so that no id is reused. */
  struck?: string[]
}

/** Time until the tasks of a drained node end (Docker's default stop grace period). */
export const TASKS_END_AFTER_MS = 10_000
/** Time until UCP removes its manager containers from a demoted node. Real hosts take minutes. */
const RECONCILED_AFTER_MS = 45_000
/** Time until managers mark an unresponsive node as down: three heartbeats of five seconds. */
export const MISSED_AFTER_MS = 15_000
/** Delay between a node joining and being listed as ready. */
export const READY_AFTER_MS = 3_000

/** Returns the host's mutable engine state, creating it if missing. Read-only code uses `peekEngine`. */
export function ensureEngineState(estate: Estate, host: string): EngineState {
  const state = estate.hosts[host]?.state
  if (!state) throw new Error(`no host ${host}`)
  state['docker'] ??= { swarm: null, containers: {}, volumes: {} }
  return state['docker'] as unknown as EngineState
}

/** Returns the host's engine state without modifying the simulation. */
export function peekEngine(estate: Estate, host: string): EngineState {
  return (
    (estate.hosts[host]?.state['docker'] as unknown as EngineState | undefined) ?? {
      swarm: null,
      containers: {},
      volumes: {},
    }
  )
}

/** Returns the installed Docker Engine version, or undefined if no engine is installed. */
export function getEngineVersion(estate: Estate, host: string): string | undefined {
  const { packages } = getOsState(estate, host)
  const installed = Object.entries(packages).find(([name]) =>
    ['docker-ee', 'docker-ce', 'docker.io', 'docker-engine'].includes(name),
  )
  return installed === undefined ? undefined : /(?:^|:)(\d+(?:\.\d+)+(?:m\d+)?)/.exec(installed[1])?.[1]
}

export function isEngineUp(estate: Estate, host: string): boolean {
  const isPoweredOn = estate.hosts[host]?.up === true
  return (
    isPoweredOn &&
    getEngineVersion(estate, host) !== undefined &&
    getOsState(estate, host).services['docker']?.active === true
  )
}

export function findSwarmOfHost(
  estate: Estate,
  host: string,
): { readonly id: string; readonly swarm: TwinSwarm } | undefined {
  const id = peekEngine(estate, host).swarm
  const swarms = estate.shared['swarms'] as unknown as { [id: string]: TwinSwarm } | undefined
  const swarm = id === null ? undefined : swarms?.[id]
  return id === null || !swarm ? undefined : { id, swarm }
}

/** Docker's error message for a locked swarm [moby: daemon/cluster/errors.go]. */
const SWARM_LOCKED_MESSAGE =
  'Swarm is encrypted and needs to be unlocked before it can be used. Please use "docker swarm unlock" to unlock it.'

/**
 * Simulates an engine stop or restart. With autolock on, a manager becomes locked. On a drained node, DTR containers
 * cannot attach to their overlay network and stay down (observed with engine 20.10).
 */
export function simulateEngineStop(estate: Estate, host: string): void {
  const ownNode = findNodeOfHost(estate, host)?.node
  const hasAutolock = findSwarmOfHost(estate, host)?.swarm.unlockKey !== undefined
  const engine = ensureEngineState(estate, host)
  if (hasAutolock && ownNode?.role === 'manager')
    engine.halted ??= { state: 'locked', said: SWARM_LOCKED_MESSAGE }
  if (ownNode?.availability !== 'drain') return
  for (const container of Object.values(engine.containers))
    if ('com.docker.dtr.replica' in container.labels) container.exitCode ??= 128
}

export function findNodeOfHost(
  estate: Estate,
  host: string,
): { readonly id: string; readonly node: TwinNode } | undefined {
  const membership = findSwarmOfHost(estate, host)
  if (!membership) return undefined
  const id = peekEngine(estate, host).node ?? deriveNodeId(membership.id, getOsState(estate, host).hostname)
  const node = membership.swarm.nodes[id]
  return node && { id, node }
}

export function findHostByHostname(estate: Estate, hostname: string): string | undefined {
  return Object.keys(estate.hosts).find(host => getOsState(estate, host).hostname === hostname)
}

/** True if the node's engine is running, reachable and an active swarm member. */
export function isNodeUp(estate: Estate, node: TwinNode): boolean {
  const host = findHostByHostname(estate, node.hostname)
  if (host === undefined || estate.hosts[host]?.state['cutOff'] === true) return false
  const isEngineInSwarm = isEngineUp(estate, host) && peekEngine(estate, host).halted === undefined
  return isEngineInSwarm && findNodeOfHost(estate, host)?.node === node
}

/** True if more than half of the swarm's managers are up. */
export function hasQuorum(estate: Estate, swarm: TwinSwarm): boolean {
  const managers = Object.values(swarm.nodes).filter(node => node.role === 'manager')
  return managers.filter(node => isNodeUp(estate, node)).length > managers.length / 2
}

/** Creates a swarm with the host as its only manager and returns the swarm id. */
export function startSwarm(estate: Estate, host: string, addr: string): string {
  const { hostname } = getOsState(estate, host)
  const id = hashToBase36(`cluster ${hostname}`, 25)
  const swarm: TwinSwarm = {
    tokens: { manager: deriveJoinToken(id, 'manager'), worker: deriveJoinToken(id, 'worker') },
    nodes: {},
    configs: {},
    agents: [],
  }
  const swarms = (estate.shared['swarms'] ??= {}) as unknown as { [id: string]: TwinSwarm }
  swarms[id] = swarm
  addNode(estate, host, id, 'manager', addr)
  const firstNode = swarm.nodes[deriveNodeId(id, hostname)]
  if (firstNode) firstNode.readyMs = estate.clockMs
  return id
}

export function addNode(
  estate: Estate,
  host: string,
  swarmId: string,
  role: TwinNode['role'],
  addr: string,
): void {
  const { hostname } = getOsState(estate, host)
  const swarm = (estate.shared['swarms'] as unknown as { [id: string]: TwinSwarm })[swarmId]
  if (!swarm) throw new Error(`no swarm ${swarmId}`)
  // Node ids are never reused: a host that rejoins under its old name becomes a new node.
  let id = deriveNodeId(swarmId, hostname)
  for (let attempt = 2; swarm.nodes[id] || swarm.struck?.includes(id); attempt++)
    id = deriveNodeId(swarmId, `${hostname} ${attempt}`)
  const state = ensureEngineState(estate, host)
  state.swarm = swarmId
  state.node = id
  delete state.halted
  swarm.nodes[id] = {
    hostname,
    role,
    addr,
    availability: 'active',
    labels: {},
    joinedMs: estate.clockMs,
    readyMs: estate.clockMs + READY_AFTER_MS,
  }
}

/** Returns all containers on a host, including those started by global swarm services. */
export function listContainersOnHost(
  estate: Estate,
  host: string,
): { readonly [name: string]: TwinContainer } {
  const directContainers = peekEngine(estate, host).containers
  const member = findNodeOfHost(estate, host)
  const swarm = findSwarmOfHost(estate, host)?.swarm
  if (!member || !swarm) return directContainers
  const agentContainers = swarm.agents
    .filter(({ labelled }) => labelled === undefined || labelled.name in member.node.labels === labelled.is)
    .filter(
      agent =>
        agent.role === member.node.role ||
        (agent.role === 'manager' &&
          member.node.demotedMs !== undefined &&
          estate.clockMs < member.node.demotedMs + RECONCILED_AFTER_MS),
    )
    .map((agent): readonly [string, TwinContainer] => {
      const began = Math.max(agent.sinceMs, member.node.joinedMs)
      const healthyMs = agent.healthyAfterMs === null ? null : began + agent.healthyAfterMs
      return [
        agent.name,
        { image: agent.image, startsMs: began + agent.afterMs, healthyMs, exitCode: null, labels: {} },
      ]
    })
    .filter(([, container]) => container.startsMs <= estate.clockMs)
  return { ...Object.fromEntries(agentContainers), ...directContainers }
}

export function findContainerOnHost(estate: Estate, host: string, name: string): TwinContainer | undefined {
  return peekEngine(estate, host).containers[name] ?? listContainersOnHost(estate, host)[name]
}

function deriveNodeId(clusterId: string, hostname: string): string {
  return hashToBase36(`${clusterId} ${hostname}`, 25)
}

function deriveJoinToken(clusterId: string, role: string): string {
  return `SWMTKN-1-${hashToBase36(`ca ${clusterId}`, 50)}-${hashToBase36(`${role} ${clusterId}`, 25)}`
}

const hashCache = new Map<string, string>()

/** Derives an id from a seed. Hashes are cached because the same few seeds recur. */
function hashToBase36(seed: string, length: number): string {
  let hash = hashCache.get(seed)
  if (hash === undefined) {
    hash = BigInt(`0x${createHash('sha512').update(seed).digest('hex')}`).toString(36)
    hashCache.set(seed, hash)
  }
  return hash.slice(0, length)
}
