import { createHash } from 'node:crypto'
import { getOsState } from '../os/bareHost.ts'
import type { Estate } from '../../twin/estate.ts'
import { getOrCompute } from '../../plan/cached.ts'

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
  /** Id of the swarm that this Docker Engine belongs to, or null if it is in no swarm. */
  swarm: string | null
  node?: string
  /** Set while the swarm member is locked, failed or pending. `said` is the engine's error message. */
  halted?: { state: 'locked' | 'error' | 'pending'; said: string }
  /** True if this swarm manager was started while the other managers were down. It stays pending until a leader is elected. */
  startedAlone?: true
  /** While an attempt to join a swarm hangs: the address (ADDRESS:2377) of the manager that this engine tries to reach. */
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
  tasks?: string[]
  /** When the node was drained. Its tasks stop TASKS_END_AFTER_MS later. */
  drainedMs?: number
  /** When the node was demoted. UCP's manager containers disappear RECONCILED_AFTER_MS later. */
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
  sinceMs: number
  /** Placement constraint: the container runs only on nodes that have (`is: true`) or lack (`is: false`) this label. */
  labelled?: { name: string; is: boolean }
}

/** A simulated Docker swarm, stored by cluster id in the state that all simulated hosts share. */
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

/** Returns a simulated host's Docker state for modification, creating it if missing. */
export function ensureEngineState(estate: Estate, host: string): EngineState {
  const state = estate.hosts[host]?.state
  if (!state) throw new Error(`no host ${host}`)
  state['docker'] ??= { swarm: null, containers: {}, volumes: {} }
  return state['docker'] as unknown as EngineState
}

export function peekEngine(estate: Estate, host: string): EngineState {
  const engine = estate.hosts[host]?.state['docker'] as unknown as EngineState | undefined
  return engine ?? { swarm: null, containers: {}, volumes: {} }
}

export function getSwarms(estate: Estate): { [id: string]: TwinSwarm } {
  return (estate.shared['swarms'] ?? {}) as unknown as { [id: string]: TwinSwarm }
}

const ENGINE_PACKAGES = ['docker-ee', 'docker-ce', 'docker.io', 'docker-engine']
const VERSION_AFTER_EPOCH = /(?:^|:)(\d+(?:\.\d+)+(?:m\d+)?)/

export function getEngineVersion(estate: Estate, host: string): string | undefined {
  const { packages } = getOsState(estate, host)
  const [, packageVersion = ''] =
    Object.entries(packages).find(([name]) => ENGINE_PACKAGES.includes(name)) ?? []
  return VERSION_AFTER_EPOCH.exec(packageVersion)?.[1]
}

export function isEngineUp(estate: Estate, host: string): boolean {
  if (estate.hosts[host]?.up !== true || getEngineVersion(estate, host) === undefined) return false
  return getOsState(estate, host).services['docker']?.active === true
}

export function findSwarmOfHost(
  estate: Estate,
  host: string,
): { readonly id: string; readonly swarm: TwinSwarm } | undefined {
  const id = peekEngine(estate, host).swarm
  if (id === null) return undefined
  const swarm = getSwarms(estate)[id]
  return swarm && { id, swarm }
}

const FAILED_TO_START = 128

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
    if ('com.docker.dtr.replica' in container.labels) container.exitCode ??= FAILED_TO_START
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
  estate.shared['swarms'] ??= {}
  getSwarms(estate)[id] = swarm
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
  const swarm = getSwarms(estate)[swarmId]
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
  const node = findNodeOfHost(estate, host)?.node
  const swarm = findSwarmOfHost(estate, host)?.swarm
  if (!node || !swarm) return directContainers
  const isJustDemoted = node.demotedMs !== undefined && estate.clockMs < node.demotedMs + RECONCILED_AFTER_MS
  const agentContainers: { [name: string]: TwinContainer } = {}
  for (const { name, image, role, labelled, sinceMs, afterMs, healthyAfterMs } of swarm.agents) {
    const matchesLabel = labelled === undefined || labelled.name in node.labels === labelled.is
    const matchesRole = role === node.role || (role === 'manager' && isJustDemoted)
    const scheduledMs = Math.max(sinceMs, node.joinedMs)
    const startsMs = scheduledMs + afterMs
    const healthyMs = healthyAfterMs === null ? null : scheduledMs + healthyAfterMs
    if (matchesLabel && matchesRole && startsMs <= estate.clockMs)
      agentContainers[name] = { image, startsMs, healthyMs, exitCode: null, labels: {} }
  }
  return { ...agentContainers, ...directContainers }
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

function hashToBase36(seed: string, length: number): string {
  const computeHash = () => BigInt(`0x${createHash('sha512').update(seed).digest('hex')}`).toString(36)
  return getOrCompute(hashCache, seed, computeHash).slice(0, length)
}
