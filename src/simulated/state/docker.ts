import { hash } from 'node:crypto'
import { getOsState } from '../../os/bareHost.ts'
import { cacheByText } from '../../plan/cached.ts'
import type { ApiNetwork } from '../../products/stacks/compose/network.ts'
import type { Simulation } from '../../simulator/simulation.ts'
import { endTasksOnNode, type SimulatedVolumeHosts, type SimulatedStack } from './stacks.ts'

export interface SimulatedContainer {
  image: string
  /** Simulated start time. Before this time `docker ps` shows "Created". */
  startsMs: number
  /** Simulated time at which the container becomes healthy; null if it has no health check. */
  healthyMs: number | null
  exitCode: number | null
  labels: { [name: string]: string }
}

/** Creates a container that starts now, and has no health check. */
export function createRunningContainer(simulation: Simulation, image: string): SimulatedContainer {
  return { image, startsMs: simulation.clockMs, healthyMs: null, exitCode: null, labels: {} }
}

export function restartContainer(container: SimulatedContainer, { clockMs }: Simulation): void {
  container.exitCode = null
  container.startsMs = clockMs
  if (container.healthyMs !== null) container.healthyMs = clockMs + 20_000
}

/** State of a simulated Docker Engine, stored in the host's `state.docker`. */
export interface EngineState {
  /** Id of the swarm that this Docker Engine belongs to, or null if it is in no swarm. */
  swarm: string | null
  node?: string
  /** Set while this host's swarm node is locked, failed or pending. The field `said` holds Docker's error message. */
  halted?: { state: 'locked' | 'error' | 'pending'; said: string }
  /** True if this swarm manager was started while the other managers were down. It stays pending until a leader is elected. */
  startedAlone?: true
  /** While an attempt to join a swarm hangs: the address (ADDRESS:2377) of the manager that this engine tries to reach. */
  asks?: string
  containers: { [name: string]: SimulatedContainer }
  /** The UCP and DTR images on the host, grouped by release. The key is the name of the release's installer image. */
  images?: { [bootstrapper: string]: string[] }
  volumes: {
    [name: string]: {
      driver: string
      options: { [name: string]: string }
      files: { [path: string]: string }
      bornMs?: number
      /** Set if a restore created this volume. Holds the restore's id and the hash of the restored files, as 'ID HASH'. */
      restoredBy?: string
      isUncounted?: true
    }
  }
  /** Simulated time of the last manual deletion of a volume on this host. Recreated volumes must not appear older than this. */
  volumeRemovedMs?: number
}

/** A simulated swarm node. Node ids derive from cluster id and hostname, so simulations are deterministic. */
export interface SimulatedNode {
  hostname: string
  role: 'manager' | 'worker'
  addr: string
  availability: 'active' | 'pause' | 'drain'
  labels: { [name: string]: string }
  tasks?: string[]
  /** Simulated time at which the swarm node was drained. Its tasks stop after a grace period. */
  drainedMs?: number
  /** Simulated time at which the swarm node was demoted. UCP removes its manager containers a little later. */
  demotedMs?: number
  /** Simulated time at which the node's Docker Engine stopped responding. The swarm notices only after some heartbeats. */
  silentMs?: number
  joinedMs: number
  /** Simulated time from which managers list the node as ready. */
  readyMs: number
}

/** A simulated swarm service that runs one container on every manager or worker, starting `afterMs` after the node joins. */
export interface SimulatedGlobalService {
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
export interface SimulatedSwarm {
  tokens: { manager: string; worker: string }
  /** Key that unlocks a restarted manager. Set only when autolock is on. */
  unlockKey?: string
  nodes: { [id: string]: SimulatedNode }
  configs: { [name: string]: string }
  /** The names of the secrets that were made by hand. */
  secrets?: string[]
  /** Address pools given to `swarm init`; undefined means Docker's default. */
  pools?: string[]
  labels?: { [name: string]: string }
  subnetSize?: number
  dataPathPort?: number
  agents: SimulatedGlobalService[]
  networks?: string[]
  /** Networks that were created with `docker network create` rather than by a stack. */
  sharedNetworks?: { [name: string]: ApiNetwork }
  /** Names of the swarm's services, apart from those of UCP. */
  services?: string[]
  stacks?: { [name: string]: SimulatedStack }
  /** Records which host holds each volume, for the volumes that do not belong to a stack. */
  homes?: SimulatedVolumeHosts
  /** Ids of the nodes that were removed from the swarm, kept so that no id is reused. */
  struck?: string[]
}

/** Time from draining a swarm node until its tasks have stopped (Docker's default stop grace period). */
export const TASKS_END_AFTER_MS = 10_000
/** Time until UCP removes its manager containers from a demoted node. Real hosts take minutes. */
const RECONCILED_AFTER_MS = 45_000
/** Time until managers mark an unresponsive node as down: three heartbeats of five seconds. */
export const MISSED_AFTER_MS = 15_000
export const READY_AFTER_MS = 3_000

export function ensureEngineState(simulation: Simulation, host: string): EngineState {
  const state = simulation.hosts[host]?.state
  if (!state) throw new Error(`no host ${host}`)
  state['docker'] ??= { swarm: null, containers: {}, volumes: {} }
  return state['docker'] as unknown as EngineState
}

export function readEngineState(simulation: Simulation, host: string): EngineState {
  const engine = simulation.hosts[host]?.state['docker'] as unknown as EngineState | undefined
  return engine ?? { swarm: null, containers: {}, volumes: {} }
}

export function getSwarms(simulation: Simulation): { [id: string]: SimulatedSwarm } {
  return (simulation.shared['swarms'] ?? {}) as unknown as { [id: string]: SimulatedSwarm }
}

export function ensureStackState(swarm: SimulatedSwarm, name = ''): SimulatedStack {
  return ((swarm.stacks ??= {})[name] ??= { services: {}, objects: {} })
}

export function listServiceNames({ services = [], stacks = {} }: SimulatedSwarm): readonly string[] {
  return [...services, ...Object.values(stacks).flatMap(stack => Object.keys(stack.services))]
}

const ENGINE_PACKAGES = ['docker-ee', 'docker-ce', 'docker.io', 'docker-engine']
const VERSION_AFTER_EPOCH = /(?:^|:)(\d+(?:\.\d+)+(?:m\d+)?)/
const parseEngineVersion = cacheByText(packageVersion => VERSION_AFTER_EPOCH.exec(packageVersion)?.[1])

export function getEngineVersion(simulation: Simulation, host: string): string | undefined {
  const { packages } = getOsState(simulation, host)
  for (const name in packages)
    if (ENGINE_PACKAGES.includes(name)) return parseEngineVersion(packages[name] ?? '')
  return undefined
}

export function isEngineUp(simulation: Simulation, host: string): boolean {
  if (simulation.hosts[host]?.up !== true || getEngineVersion(simulation, host) === undefined) return false
  return getOsState(simulation, host).services['docker']?.active === true
}

export function findSwarmOfHost(
  simulation: Simulation,
  host: string,
): { readonly id: string; readonly swarm: SimulatedSwarm } | undefined {
  const id = readEngineState(simulation, host).swarm
  if (id === null) return undefined
  const swarm = getSwarms(simulation)[id]
  return swarm && { id, swarm }
}

const FAILED_TO_START = 128

/** Docker's error message for a locked swarm, copied from errors.go in moby's cluster package. */
const SWARM_LOCKED_MESSAGE =
  'Swarm is encrypted and needs to be unlocked before it can be used. Please use "docker swarm unlock" to unlock it.'

/**
 * Simulates an engine stop or restart. With autolock on, a manager becomes locked. On a drained or paused node, DTR containers
 * cannot attach to their overlay network and stay down (observed with engine 20.10).
 */
export function simulateEngineStop(simulation: Simulation, host: string): void {
  const ownNode = findNodeOfHost(simulation, host)?.node
  const hasAutolock = findSwarmOfHost(simulation, host)?.swarm.unlockKey !== undefined
  const engine = ensureEngineState(simulation, host)
  if (hasAutolock && ownNode?.role === 'manager')
    engine.halted ??= { state: 'locked', said: SWARM_LOCKED_MESSAGE }
  const { stacks = {} } = findSwarmOfHost(simulation, host)?.swarm ?? {}
  endTasksOnNode(stacks, findNodeOfHost(simulation, host)?.id ?? '')
  if ((ownNode?.availability ?? 'active') === 'active') return
  for (const container of Object.values(engine.containers))
    if ('com.docker.dtr.replica' in container.labels) container.exitCode ??= FAILED_TO_START
}

export function findNodeOfHost(
  simulation: Simulation,
  host: string,
): { readonly id: string; readonly node: SimulatedNode } | undefined {
  const membership = findSwarmOfHost(simulation, host)
  if (!membership) return undefined
  const id =
    readEngineState(simulation, host).node ??
    deriveNodeId(membership.id, getOsState(simulation, host).hostname)
  const node = membership.swarm.nodes[id]
  return node && { id, node }
}

/**
 * Finds the simulated host with this hostname.
 * If a replacement machine has reused the name, `node` selects between the two machines. The default is the newer machine.
 */
export function findHostByHostname(
  simulation: Simulation,
  hostname: string,
  node?: SimulatedNode,
): string | undefined {
  const hosts = Object.keys(simulation.hosts).filter(
    host => getOsState(simulation, host).hostname === hostname,
  )
  if (hosts.length < 2 || !node) return hosts.at(-1)
  return hosts.find(host => findNodeOfHost(simulation, host)?.node === node)
}

/** True if the node's engine is running, reachable and an active swarm member. */
export function isNodeUp(simulation: Simulation, node: SimulatedNode): boolean {
  const host = findHostByHostname(simulation, node.hostname, node)
  if (host === undefined || simulation.hosts[host]?.state['cutOff'] === true) return false
  const isEngineInSwarm =
    isEngineUp(simulation, host) && readEngineState(simulation, host).halted === undefined
  return isEngineInSwarm && findNodeOfHost(simulation, host)?.node === node
}

export function hasQuorum(simulation: Simulation, swarm: SimulatedSwarm): boolean {
  const managers = Object.values(swarm.nodes).filter(node => node.role === 'manager')
  return managers.filter(node => isNodeUp(simulation, node)).length > managers.length / 2
}

/** True if the swarm has a quorum, and the host is not cut off from it. */
export function seesLeader(simulation: Simulation, swarm: SimulatedSwarm, host: string): boolean {
  return hasQuorum(simulation, swarm) && simulation.hosts[host]?.state['cutOff'] !== true
}

/** Creates a swarm with the host as its only manager and returns the swarm id. */
export function startSwarm(simulation: Simulation, host: string, addr: string): string {
  const { hostname } = getOsState(simulation, host)
  let id = hashToBase36(`cluster ${hostname}`, 25)
  while (id in getSwarms(simulation)) id = hashToBase36(id, 25)
  const swarm: SimulatedSwarm = {
    tokens: { manager: deriveJoinToken(id, 'manager'), worker: deriveJoinToken(id, 'worker') },
    nodes: {},
    configs: {},
    agents: [],
  }
  simulation.shared['swarms'] ??= {}
  getSwarms(simulation)[id] = swarm
  addNode(simulation, host, id, 'manager', addr)
  const firstNode = swarm.nodes[deriveNodeId(id, hostname)]
  if (firstNode) firstNode.readyMs = simulation.clockMs
  return id
}

export function addNode(
  simulation: Simulation,
  host: string,
  swarmId: string,
  role: SimulatedNode['role'],
  addr: string,
): void {
  const { hostname } = getOsState(simulation, host)
  const swarm = getSwarms(simulation)[swarmId]
  if (!swarm) throw new Error(`no swarm ${swarmId}`)
  // Node ids are never reused: a host that rejoins under its old name becomes a new node.
  let id = deriveNodeId(swarmId, hostname)
  for (let attempt = 2; swarm.nodes[id] || swarm.struck?.includes(id); attempt++)
    id = deriveNodeId(swarmId, `${hostname} ${attempt}`)
  const state = ensureEngineState(simulation, host)
  state.swarm = swarmId
  state.node = id
  delete state.halted
  swarm.nodes[id] = {
    hostname,
    role,
    addr,
    availability: 'active',
    labels: {},
    joinedMs: simulation.clockMs,
    readyMs: simulation.clockMs + READY_AFTER_MS,
  }
}

/** Returns all containers on a host, including those started by global swarm services. */
export function listContainersOnHost(
  simulation: Simulation,
  host: string,
): { readonly [name: string]: SimulatedContainer } {
  const directContainers = readEngineState(simulation, host).containers
  const node = findNodeOfHost(simulation, host)?.node
  const swarm = findSwarmOfHost(simulation, host)?.swarm
  if (!node || !swarm) return directContainers
  const isJustDemoted =
    node.demotedMs !== undefined && simulation.clockMs < node.demotedMs + RECONCILED_AFTER_MS
  const agentContainers: { [name: string]: SimulatedContainer } = {}
  for (const { name, image, role, labelled: labelRule, sinceMs, afterMs, healthyAfterMs } of swarm.agents) {
    const matchesLabel = !labelRule || Object.hasOwn(node.labels, labelRule.name) === labelRule.is
    const matchesRole = role === node.role || (role === 'manager' && isJustDemoted)
    const scheduledMs = Math.max(sinceMs, node.joinedMs)
    const startsMs = scheduledMs + afterMs
    const healthyMs = healthyAfterMs === null ? null : scheduledMs + healthyAfterMs
    if (matchesLabel && matchesRole && startsMs <= simulation.clockMs)
      agentContainers[name] = { image, startsMs, healthyMs, exitCode: null, labels: {} }
  }
  return { ...agentContainers, ...directContainers }
}

export function findContainerOnHost(
  simulation: Simulation,
  host: string,
  name: string,
): SimulatedContainer | undefined {
  return readEngineState(simulation, host).containers[name] ?? listContainersOnHost(simulation, host)[name]
}

function deriveNodeId(clusterId: string, hostname: string): string {
  return hashToBase36(`${clusterId} ${hostname}`, 25)
}

function deriveJoinToken(clusterId: string, role: string): string {
  return `SWMTKN-1-${hashToBase36(`ca ${clusterId}`, 50)}-${hashToBase36(`${role} ${clusterId}`, 25)}`
}

const hashCache = new Map<string, string>()

function hashToBase36(seed: string, length: number): string {
  const computeHash = () => BigInt(`0x${hash('sha512', seed)}`).toString(36)
  return hashCache.getOrInsertComputed(seed, computeHash).slice(0, length)
}
