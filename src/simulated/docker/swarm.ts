import { exit, exitWithLines } from '../../os/exit.ts'
import type { Exit } from '../../plan/exit.ts'
import { isIpAddress } from '../../plan/ip.ts'
import type { Simulation, PendingCommand } from '../../simulator/simulation.ts'
import { getIpAddress } from '../state/addresses.ts'
import {
  addNode,
  listContainersOnHost,
  listServiceNames,
  ensureEngineState,
  hasQuorum,
  MISSED_AFTER_MS,
  isNodeUp,
  findNodeOfHost,
  readEngineState,
  startSwarm,
  findSwarmOfHost,
  TASKS_END_AFTER_MS,
  type SimulatedNode,
  type SimulatedSwarm,
  getSwarms,
  seesLeader,
} from '../state/docker.ts'
import { removeDtrNetwork } from './dtrNetwork.ts'
import { daemonError } from './errors.ts'
import { printRows } from './output.ts'
import { resolveGivenUnlockKey } from './nodeKey.ts'

const NO_LEADER =
  "rpc error: code = Unknown desc = The swarm does not have a leader. It's possible that too few managers are online. Make sure more than half of the managers are online."
const JOIN_TAKES_MS = 2_000
const ALREADY_IN_SWARM =
  'This node is already part of a swarm. Use "docker swarm leave" to leave this swarm and join another one.'

export const EMPTY_SWARM_INFO = {
  NodeID: '',
  NodeAddr: '',
  LocalNodeState: '',
  ControlAvailable: false,
  Error: '',
  RemoteManagers: null,
}

export function simulateSwarmInfo(simulation: Simulation, host: string): object {
  const membership = findSwarmOfHost(simulation, host)
  const ownNode = findNodeOfHost(simulation, host)
  const { asks: joinAddress, startedAlone, halted, node: lastNodeId = '' } = readEngineState(simulation, host)
  const pending = {
    ...EMPTY_SWARM_INFO,
    NodeAddr: getIpAddress(simulation, host),
    LocalNodeState: 'pending',
  }
  if (!membership && joinAddress !== undefined)
    return { ...pending, RemoteManagers: [{ NodeID: '', Addr: joinAddress }] }
  if (!membership) return { ...EMPTY_SWARM_INFO, LocalNodeState: 'inactive' }
  if (halted) {
    // A locked or failed Docker Engine reports neither its swarm node id nor its role (see moby's noderunner.go).
    const NodeID = halted.state === 'pending' ? (ownNode?.id ?? '') : ''
    return { ...pending, NodeID, LocalNodeState: halted.state, Error: halted.said }
  }
  const { swarm, id } = membership
  const managers = Object.entries(swarm.nodes)
    .filter(([, node]) => node.role === 'manager')
    .map(([NodeID, node]) => ({ NodeID, Addr: `${node.addr}:2377` }))
  // A node that was removed while its engine was off keeps trying to reconnect and stays pending.
  if (!ownNode) return { ...pending, NodeID: lastNodeId, RemoteManagers: managers }
  const info = {
    NodeID: ownNode.id,
    NodeAddr: ownNode.node.addr,
    LocalNodeState: 'active',
    ControlAvailable: ownNode.node.role === 'manager',
    Error: '',
    RemoteManagers: managers,
  }
  if (ownNode.node.role === 'worker') return info
  if (!seesLeader(simulation, swarm, host))
    return { ...info, Error: NO_LEADER, ...(startedAlone && { LocalNodeState: 'pending' }) }
  return {
    ...info,
    Nodes: Object.keys(swarm.nodes).length,
    Managers: managers.length,
    Cluster: {
      ID: id.replace(/(-as-it-was)+$/, ''),
      Version: { Index: 10 },
      Spec: {
        ...(swarm.labels && { Labels: swarm.labels }),
        Raft: { SnapshotInterval: 10_000 },
        EncryptionConfig: { AutoLockManagers: swarm.unlockKey !== undefined },
      },
      RootRotationInProgress: false,
      DefaultAddrPool: swarm.pools ?? ['10.0.0.0/8'],
      SubnetSize: swarm.subnetSize ?? 24,
      DataPathPort: swarm.dataPathPort ?? 4789,
    },
  }
}

/** Simulates docker's swarm commands. Engine API calls are passed as `['api', path]`. */
export function simulateSwarmCommand(
  args: readonly string[],
  stdin: string | undefined,
  host: string,
  simulation: Simulation,
): Exit | PendingCommand | undefined {
  const [noun, verb] = args
  if (noun === 'api' && verb === '/swarm/init') return simulateSwarmInitApi(stdin ?? '', host, simulation)
  if (noun === 'api')
    return verb === '/swarm/join' ? simulateSwarmJoinApi(stdin ?? '', host, simulation) : undefined
  if (noun === 'swarm' && verb === 'leave') return simulateSwarmLeave(args, host, simulation)
  if (noun === 'swarm' && verb === 'init') return simulateSwarmInit(args, host, simulation)
  if (noun === 'swarm' && verb === 'unlock') return simulateSwarmUnlock(stdin ?? '', host, simulation)
  const swarm = findSwarmOfHost(simulation, host)?.swarm
  const toRow = (Name: string) => ({ Name })
  const printNames = (names: readonly string[]): Exit => printRows(args, names.map(toRow), ['Name'])
  if (noun === 'network' && verb === 'ls')
    return printNames([
      'bridge',
      ...new Set([...(swarm?.networks ?? []), ...Object.keys(swarm?.sharedNetworks ?? {})]),
    ])
  const createsNetwork = noun === 'network' && verb === 'create'
  const removesDtrNetwork = args.join(' ') === 'network rm dtr-ol'
  if (!createsNetwork && !removesDtrNetwork && !['swarm', 'node', 'config', 'service'].includes(noun ?? ''))
    return undefined
  const rejection = rejectUnlessActiveManager(host, simulation)
  if (rejection) return rejection
  if (!swarm) return undefined
  if (noun === 'swarm' && verb === 'unlock-key')
    return swarm.unlockKey === undefined
      ? exit(1, '', 'no unlock key is set\n')
      : exit(0, `${swarm.unlockKey}\n`)
  if (noun === 'swarm' && verb === 'join-token')
    return exit(0, `${args.at(-1) === 'manager' ? swarm.tokens.manager : swarm.tokens.worker}\n`)
  if (createsNetwork) return createNetwork(args, swarm)
  if (removesDtrNetwork) return removeDtrNetwork(simulation, swarm)
  if (noun === 'config' && verb === 'ls') return printNames(Object.keys(swarm.configs))
  if (noun === 'service') return verb === 'ls' ? printNames(listServiceNames(swarm)) : undefined
  if (noun === 'node' && verb === 'ls')
    return printRows(args, listNodeRows(simulation, swarm, host), NODE_COLUMNS)
  if (noun === 'node')
    return simulateNodeCommand(args, swarm, simulation, findNodeOfHost(simulation, host)?.id)
  return undefined
}

function createNetwork(args: readonly string[], swarm: SimulatedSwarm): Exit {
  const name = args.at(-1) ?? ''
  const networks = (swarm.sharedNetworks ??= {})
  if (Object.hasOwn(networks, name)) return daemonError(`network with name ${name} already exists`)
  const listValues = (flag: string) =>
    args.filter(arg => arg.startsWith(flag)).map(arg => arg.slice(flag.length))
  networks[name] = {
    Driver: 'overlay',
    Attachable: args.includes('--attachable'),
    Internal: args.includes('--internal'),
    Options: Object.fromEntries(
      listValues('--opt=').map(option => option.split(/=(.*)/, 2) as [string, string]),
    ),
    IPAM: { Config: listValues('--subnet=').map(Subnet => ({ Subnet })) },
  }
  return exit(0)
}

export function rejectUnlessActiveManager(host: string, simulation: Simulation): Exit | undefined {
  const ownNode = findNodeOfHost(simulation, host)
  const membership = findSwarmOfHost(simulation, host)
  const { halted } = readEngineState(simulation, host)
  if (membership && halted?.state === 'locked') return daemonError(halted.said)
  if (!ownNode || !membership || halted)
    return daemonError(
      'This node is not a swarm manager. Use "docker swarm init" or "docker swarm join" to connect this node to swarm and try again.',
    )
  if (ownNode.node.role === 'worker')
    return daemonError(
      "This node is not a swarm manager. Worker nodes can't be used to view or modify cluster state. Please run this command on a manager node or promote the current node to a manager.",
    )
  return seesLeader(simulation, membership.swarm, host) ? undefined : daemonError(NO_LEADER)
}

export function simulateSwarmNodeAddressListing(manager: string, simulation: Simulation): Exit {
  const rejection = rejectUnlessActiveManager(manager, simulation)
  if (rejection) return rejection
  const lines = Object.entries(findSwarmOfHost(simulation, manager)?.swarm.nodes ?? {}).map(([id, node]) => {
    const statusAddress = node.role === 'manager' && node.hostname === manager ? '0.0.0.0' : node.addr
    const raftAddress = node.role === 'manager' ? `${node.addr}:2377` : ''
    return [id, node.hostname, node.role, statusAddress, raftAddress, 'linux'].join('|')
  })
  return exitWithLines([...lines, 'end'])
}

const NODE_COLUMNS = ['ID', 'Hostname', 'Status', 'Availability', 'ManagerStatus']

function listNodeRows(simulation: Simulation, swarm: SimulatedSwarm, host: string) {
  const ownId = findNodeOfHost(simulation, host)?.id
  const managers = Object.entries(swarm.nodes).filter(
    ([, node]) => node.role === 'manager' && isNodeReady(simulation, node),
  )
  const leader = managers.sort(([, a], [, b]) => a.joinedMs - b.joinedMs)[0]?.[0]
  return Object.entries(swarm.nodes).map(([id, node]) => {
    const ready = isNodeReady(simulation, node)
    const hasMissedHeartbeats =
      node.silentMs === undefined || simulation.clockMs >= node.silentMs + MISSED_AFTER_MS
    const managerStatus =
      id === leader ? 'Leader' : node.role === 'worker' ? '' : ready ? 'Reachable' : 'Unreachable'
    return {
      Availability: node.availability.replace(/^./, letter => letter.toUpperCase()),
      EngineVersion: '19.03.15',
      Hostname: node.hostname,
      ID: id,
      ManagerStatus: managerStatus,
      Self: id === ownId,
      Status: ready || !hasMissedHeartbeats ? 'Ready' : isNodeUp(simulation, node) ? 'Unknown' : 'Down',
      TLSStatus: 'Ready',
    }
  })
}

function isNodeReady(simulation: Simulation, node: SimulatedNode): boolean {
  return isNodeUp(simulation, node) && node.readyMs <= simulation.clockMs
}

function apiErrorResponse(text: string): Exit {
  return exit(0, `${JSON.stringify({ message: text })}\n`)
}

function simulateSwarmInit(args: readonly string[], host: string, simulation: Simulation): Exit {
  if (findSwarmOfHost(simulation, host)) return daemonError(ALREADY_IN_SWARM)
  const [, advertisedIp] = /--advertise-addr[= ](\d+(?:\.\d+){3})/.exec(args.join(' ')) ?? []
  startSwarm(simulation, host, advertisedIp ?? getIpAddress(simulation, host))
  const nodeId = findNodeOfHost(simulation, host)?.id ?? ''
  return exit(0, `Swarm initialized: current node (${nodeId}) is now a manager.\n`)
}

interface SwarmRequest {
  Spec?: { Labels: { [name: string]: string } }
  readonly AdvertiseAddr?: string
  readonly Availability?: SimulatedNode['availability']
  readonly DefaultAddrPool?: string[]
  readonly SubnetSize?: number
  readonly DataPathPort?: number
  readonly JoinToken?: string
  readonly RemoteAddrs?: string[]
}

function simulateSwarmInitApi(body: string, host: string, simulation: Simulation): Exit {
  const { asks: pendingJoinAddress } = readEngineState(simulation, host)
  if (findSwarmOfHost(simulation, host) || pendingJoinAddress !== undefined)
    return apiErrorResponse(ALREADY_IN_SWARM)
  const request = JSON.parse(body) as SwarmRequest
  const { DefaultAddrPool, SubnetSize, DataPathPort } = request
  startSwarm(simulation, host, resolveAdvertiseAddress(request, host, simulation))
  const swarm = findSwarmOfHost(simulation, host)?.swarm
  if (swarm && request.Spec) swarm.labels = request.Spec.Labels
  if (swarm && DefaultAddrPool) swarm.pools = DefaultAddrPool
  if (swarm && SubnetSize !== undefined) swarm.subnetSize = SubnetSize
  if (swarm && DataPathPort !== undefined) swarm.dataPathPort = DataPathPort
  setNodeAvailability(request, host, simulation)
  return exit(0, `${JSON.stringify(findNodeOfHost(simulation, host)?.id ?? '')}\n`)
}

function setNodeAvailability({ Availability }: SwarmRequest, host: string, simulation: Simulation): void {
  const node = findNodeOfHost(simulation, host)?.node
  if (node && Availability !== undefined) node.availability = Availability
}

function resolveAdvertiseAddress(
  { AdvertiseAddr = 'eth0' }: SwarmRequest,
  host: string,
  simulation: Simulation,
): string {
  return isIpAddress(AdvertiseAddr) ? AdvertiseAddr : getIpAddress(simulation, host, AdvertiseAddr)
}

function simulateSwarmJoinApi(body: string, host: string, simulation: Simulation): Exit | PendingCommand {
  const { asks: pendingJoinAddress } = readEngineState(simulation, host)
  if (findSwarmOfHost(simulation, host) || pendingJoinAddress !== undefined)
    return apiErrorResponse(ALREADY_IN_SWARM)
  const request = JSON.parse(body) as SwarmRequest
  return { tookMs: JOIN_TAKES_MS, finish: laterSimulation => completeJoin(request, host, laterSimulation) }
}

function completeJoin(request: SwarmRequest, host: string, simulation: Simulation): Exit {
  const { JoinToken, RemoteAddrs = [] } = request
  const isContactedManager = (node: SimulatedNode): boolean =>
    RemoteAddrs.includes(`${node.addr.includes(':') ? `[${node.addr}]` : node.addr}:2377`) &&
    node.role === 'manager' &&
    isNodeUp(simulation, node)
  const target = Object.entries(getSwarms(simulation)).find(([, { nodes }]) =>
    Object.values(nodes).some(isContactedManager),
  )
  if (!target)
    return apiErrorResponse(
      `rpc error: code = Unavailable desc = connection error: desc = "transport: Error while dialing dial tcp ${RemoteAddrs[0] ?? ''}: connect: connection refused"`,
    )
  const [swarmId, swarm] = target
  const role = (['manager', 'worker'] as const).find(candidate => swarm.tokens[candidate] === JoinToken)
  if (!role)
    return apiErrorResponse(
      'rpc error: code = InvalidArgument desc = A valid join token is necessary to join this cluster',
    )
  if (!hasQuorum(simulation, swarm)) return apiErrorResponse(NO_LEADER)
  addNode(simulation, host, swarmId, role, resolveAdvertiseAddress(request, host, simulation))
  setNodeAvailability(request, host, simulation)
  return exit(0)
}

/** Simulates `docker swarm unlock`. The error texts are copied from the sources of the docker CLI and of moby. */
export function simulateSwarmUnlock(key: string, host: string, simulation: Simulation): Exit {
  const membership = findSwarmOfHost(simulation, host)
  if (!membership) return exit(1, '', 'Error: This node is not part of a swarm\n')
  if (readEngineState(simulation, host).halted?.state !== 'locked')
    return exit(1, '', 'Error: swarm is not locked\n')
  if (resolveGivenUnlockKey(membership.swarm, key) !== membership.swarm.unlockKey)
    return daemonError('swarm could not be unlocked: invalid key provided')
  delete ensureEngineState(simulation, host).halted
  return exit(0)
}

export function simulateCancelJoin(host: string, simulation: Simulation): Exit {
  const { asks: pendingJoinAddress } = readEngineState(simulation, host)
  if (pendingJoinAddress === undefined) return exit(0)
  delete ensureEngineState(simulation, host).asks
  return exit(0, 'Node left the swarm.\n')
}

function simulateSwarmLeave(args: readonly string[], host: string, simulation: Simulation): Exit {
  if (!findSwarmOfHost(simulation, host)) return daemonError('This node is not part of a swarm')
  const ownNode = findNodeOfHost(simulation, host)
  const state = ensureEngineState(simulation, host)
  if (state.halted?.state === 'locked' && !args.includes('--force'))
    return daemonError(
      'Swarm is encrypted and locked. Please unlock it first or use `--force` to ignore this message.',
    )
  if (ownNode?.node.role === 'manager' && !args.includes('--force'))
    return daemonError(
      'You are attempting to leave the swarm on a node that is participating as a manager. Use `--force` to suppress this message.',
    )
  // Containers started by UCP's agents are ordinary containers and remain after the node leaves.
  for (const [name, container] of Object.entries(listContainersOnHost(simulation, host)))
    state.containers[name] ??= structuredClone(container)
  state.swarm = null
  delete state.node
  delete state.halted
  return exit(0, 'Node left the swarm.\n')
}

function simulateNodeCommand(
  args: readonly string[],
  swarm: SimulatedSwarm,
  simulation: Simulation,
  self: string | undefined,
): Exit | undefined {
  const [, verb] = args
  const last = args.at(-1) ?? ''
  const name = last === 'self' ? (self ?? last) : last
  const nodes = Object.entries(swarm.nodes)
  const matchingId = nodes.filter(([id]) => id === name)
  const matching = matchingId.length > 0 ? matchingId : nodes.filter(([, node]) => node.hostname === name)
  const [match] = matching
  if (!match) return exit(1, '', `Error: No such node: ${name}\n`)
  if (matching.length > 1) return daemonError(`node ${name} is ambiguous (${matching.length} matches found)`)
  const [id, node] = match
  const managers = Object.values(swarm.nodes).filter(candidate => candidate.role === 'manager')
  if (verb === 'inspect') return exit(0, `${JSON.stringify(node.labels)}\n`)
  if (verb === 'ps') {
    const ended = node.drainedMs !== undefined && simulation.clockMs >= node.drainedMs + TASKS_END_AFTER_MS
    const state = ended ? 'Shutdown 2 seconds ago' : 'Running 3 hours ago'
    return exitWithLines((node.tasks ?? []).map(task => `${task}|${state}`))
  }
  if (verb === 'demote') {
    if (node.role === 'manager' && managers.length === 1)
      return daemonError(
        'rpc error: code = FailedPrecondition desc = attempting to demote the last manager of the swarm',
      )
    if (node.role === 'worker') return exit(0, `Node ${name} is already a worker.\n`)
    node.role = 'worker'
    node.demotedMs = simulation.clockMs
    return exit(0, `Manager ${name} demoted in the swarm.\n`)
  }
  if (verb === 'promote') {
    node.role = 'manager'
    delete node.demotedMs
    node.joinedMs = simulation.clockMs
    return exit(0, `Node ${name} promoted to a manager in the swarm.\n`)
  }
  if (verb === 'rm') {
    if (isNodeUp(simulation, node) && !args.includes('--force'))
      return daemonError(
        `rpc error: code = FailedPrecondition desc = node ${id} is not down and can't be removed`,
      )
    Reflect.deleteProperty(swarm.nodes, id)
    swarm.struck = [...(swarm.struck ?? []), id]
    return exit(0, `${name}\n`)
  }
  if (verb === 'update') {
    const availabilityIndex = args.indexOf('--availability')
    if (availabilityIndex > 0) {
      node.availability = args[availabilityIndex + 1] as SimulatedNode['availability']
      if (node.availability === 'drain') node.drainedMs ??= simulation.clockMs
      else delete node.drainedMs
    }
    args.forEach((arg, i) => {
      if (arg !== '--label-add') return
      const [key = '', value = ''] = (args[i + 1] ?? '').split('=')
      node.labels[key] = value
    })
    const labelRmIndex = args.indexOf('--label-rm')
    if (labelRmIndex > 0) Reflect.deleteProperty(node.labels, args[labelRmIndex + 1] ?? '')
    return exit(0, `${name}\n`)
  }
  return undefined
}
