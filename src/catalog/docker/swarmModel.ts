import type { Exit } from '../../plan/fact.ts'
import type { Estate, PendingCommand } from '../../twin/estate.ts'
import { exit } from '../os/model.ts'
import { getOsState } from '../os/bareHost.ts'
import {
  addNode,
  listContainersOnHost,
  ensureEngineState,
  hasQuorum,
  findHostByHostname,
  MISSED_AFTER_MS,
  isNodeUp,
  findNodeOfHost,
  peekEngine,
  startSwarm,
  findSwarmOfHost,
  TASKS_END_AFTER_MS,
  type TwinNode,
  type TwinSwarm,
} from './estate.ts'

const NO_LEADER =
  "rpc error: code = Unknown desc = The swarm does not have a leader. It's possible that too few managers are online. Make sure more than half of the managers are online."
const JOIN_TAKES_MS = 2_000

/** Simulates the `Swarm` field of `docker info`. */
export function simulateSwarmInfo(estate: Estate, host: string): object {
  const membership = findSwarmOfHost(estate, host)
  const ownNode = findNodeOfHost(estate, host)
  const outside = {
    NodeID: '',
    NodeAddr: '',
    LocalNodeState: 'inactive',
    ControlAvailable: false,
    Error: '',
    RemoteManagers: null,
  }
  const { asks, startedAlone } = peekEngine(estate, host)
  if (!membership && asks !== undefined)
    return {
      ...outside,
      NodeAddr: getOsState(estate, host).address,
      LocalNodeState: 'pending',
      RemoteManagers: [{ NodeID: '', Addr: asks }],
    }
  if (!membership) return outside
  const { halted } = peekEngine(estate, host)
  // A locked or failed engine reports neither node id nor role [moby: daemon/cluster/noderunner.go].
  if (halted)
    return {
      ...outside,
      ...(halted.state === 'pending' && { NodeID: ownNode?.id ?? '' }),
      NodeAddr: getOsState(estate, host).address,
      LocalNodeState: halted.state,
      Error: halted.said,
    }
  const { swarm, id } = membership
  const managers = Object.entries(swarm.nodes).filter(([, node]) => node.role === 'manager')
  // A node that was removed while its engine was off keeps trying to reconnect and stays pending.
  if (!ownNode)
    return {
      ...outside,
      NodeID: peekEngine(estate, host).node ?? '',
      NodeAddr: getOsState(estate, host).address,
      LocalNodeState: 'pending',
      RemoteManagers: managers.map(([nodeId, node]) => ({ NodeID: nodeId, Addr: `${node.addr}:2377` })),
    }
  const info = {
    NodeID: ownNode.id,
    NodeAddr: ownNode.node.addr,
    LocalNodeState: 'active',
    ControlAvailable: ownNode.node.role === 'manager',
    Error: '',
    RemoteManagers: managers.map(([nodeId, node]) => ({ NodeID: nodeId, Addr: `${node.addr}:2377` })),
  }
  if (ownNode.node.role === 'worker') return info
  if (!hasQuorum(estate, swarm))
    return { ...info, Error: NO_LEADER, ...(startedAlone && { LocalNodeState: 'pending' }) }
  return {
    ...info,
    Nodes: Object.keys(swarm.nodes).length,
    Managers: managers.length,
    Cluster: {
      ID: id.replace(/-as-it-was$/, ''),
      Version: { Index: 10 },
      Spec: {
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
  estate: Estate,
): Exit | PendingCommand | undefined {
  const [noun, verb] = args
  if (noun === 'api' && verb === '/swarm/init') return simulateSwarmInitApi(stdin ?? '', host, estate)
  if (noun === 'api')
    return verb === '/swarm/join' ? simulateSwarmJoinApi(stdin ?? '', host, estate) : undefined
  if (noun === 'swarm' && verb === 'leave') return simulateSwarmLeave(args, host, estate)
  if (noun === 'swarm' && verb === 'init') return simulateSwarmInit(args, host, estate)
  if (noun === 'swarm' && verb === 'unlock') return simulateSwarmUnlock(stdin ?? '', host, estate)
  if (noun === 'network' && verb === 'ls')
    return exit(
      0,
      ['bridge', ...(findSwarmOfHost(estate, host)?.swarm.networks ?? [])].map(name => `${name}\n`).join(''),
    )
  if (!['swarm', 'node', 'config', 'service'].includes(noun ?? '')) return undefined
  const refused = rejectUnlessActiveManager(host, estate)
  if (refused) return refused
  const swarm = findSwarmOfHost(estate, host)?.swarm
  if (!swarm) return undefined
  if (noun === 'swarm' && verb === 'unlock-key')
    return swarm.unlockKey === undefined
      ? exit(1, '', 'no unlock key is set\n')
      : exit(0, `${swarm.unlockKey}\n`)
  if (noun === 'swarm' && verb === 'join-token') {
    return exit(0, `${args.at(-1) === 'manager' ? swarm.tokens.manager : swarm.tokens.worker}\n`)
  }
  if (noun === 'config' && verb === 'ls')
    return exit(
      0,
      Object.keys(swarm.configs)
        .map(name => `${name}\n`)
        .join(''),
    )
  if (noun === 'service')
    return verb === 'ls' ? exit(0, (swarm.services ?? []).map(name => `${name}\n`).join('')) : undefined
  if (noun === 'node' && verb === 'ls') return exit(0, formatNodeList(estate, swarm, host))
  if (noun === 'node') return simulateNodeCommand(args, swarm, estate, findNodeOfHost(estate, host)?.id)
  return undefined
}

function rejectUnlessActiveManager(host: string, estate: Estate): Exit | undefined {
  const ownNode = findNodeOfHost(estate, host)
  const membership = findSwarmOfHost(estate, host)
  const { halted } = peekEngine(estate, host)
  if (membership && halted?.state === 'locked')
    return exit(1, '', `Error response from daemon: ${halted.said}\n`)
  if (!ownNode || !membership || halted) {
    return exit(
      1,
      '',
      'Error response from daemon: This node is not a swarm manager. Use "docker swarm init" or "docker swarm join" to connect this node to swarm and try again.\n',
    )
  }
  if (ownNode.node.role === 'worker') {
    return exit(
      1,
      '',
      "Error response from daemon: This node is not a swarm manager. Worker nodes can't be used to view or modify cluster state. Please run this command on a manager node or promote the current node to a manager.\n",
    )
  }
  return hasQuorum(estate, membership.swarm)
    ? undefined
    : exit(1, '', `Error response from daemon: ${NO_LEADER}\n`)
}

/** Simulates the output of the `docker.members` script. */
export function simulateMemberListing(host: string, estate: Estate): Exit {
  const refused = rejectUnlessActiveManager(host, estate)
  if (refused) return refused
  const lines = Object.entries(findSwarmOfHost(estate, host)?.swarm.nodes ?? {}).map(([id, node]) => {
    const isManager = node.role === 'manager'
    const statusAddress = isManager && node.hostname === host ? '0.0.0.0' : node.addr
    return `${id}|${node.hostname}|${node.role}|${statusAddress}|${isManager ? `${node.addr}:2377` : ''}|linux\n`
  })
  return exit(0, `${lines.join('')}end\n`)
}

function formatNodeList(estate: Estate, swarm: TwinSwarm, host: string): string {
  const self = findNodeOfHost(estate, host)?.id
  const managers = Object.entries(swarm.nodes).filter(
    ([, node]) => node.role === 'manager' && isNodeReady(estate, node),
  )
  const leader = managers.sort(([, a], [, b]) => a.joinedMs - b.joinedMs)[0]?.[0]
  return Object.entries(swarm.nodes)
    .map(([id, node]) => {
      const ready = isNodeReady(estate, node)
      const isMissed = node.silentMs === undefined || estate.clockMs >= node.silentMs + MISSED_AFTER_MS
      const manager =
        id === leader ? 'Leader' : node.role === 'worker' ? '' : ready ? 'Reachable' : 'Unreachable'
      const line = {
        Availability: node.availability.replace(/^./, letter => letter.toUpperCase()),
        EngineVersion: '19.03.15',
        Hostname: node.hostname,
        ID: id,
        ManagerStatus: manager,
        Self: id === self,
        Status: ready || !isMissed ? 'Ready' : isNodeUp(estate, node) ? 'Unknown' : 'Down',
        TLSStatus: 'Ready',
      }
      return `${JSON.stringify(line)}\n`
    })
    .join('')
}

function isNodeReady(estate: Estate, node: TwinNode): boolean {
  return isNodeUp(estate, node) && node.readyMs <= estate.clockMs
}

function apiErrorResponse(text: string): Exit {
  return exit(0, `${JSON.stringify({ message: text })}\n`)
}

function simulateSwarmInit(args: readonly string[], host: string, estate: Estate): Exit {
  if (findSwarmOfHost(estate, host))
    return exit(
      1,
      '',
      'Error response from daemon: This node is already part of a swarm. Use "docker swarm leave" to leave this swarm and join another one.\n',
    )
  const [, advertised = ''] = /--advertise-addr[= ](\S+)/.exec(args.join(' ')) ?? []
  // --advertise-addr may be an interface name instead of an address.
  const [address = getOsState(estate, host).address] = /^\d+(\.\d+){3}/.exec(advertised) ?? []
  startSwarm(estate, host, address)
  return exit(
    0,
    `Swarm initialized: current node (${findNodeOfHost(estate, host)?.id ?? ''}) is now a manager.\n`,
  )
}

/** Simulates `POST /swarm/init`, which returns the node id as JSON. */
function simulateSwarmInitApi(body: string, host: string, estate: Estate): Exit {
  if (findSwarmOfHost(estate, host) || peekEngine(estate, host).asks !== undefined)
    return apiErrorResponse(
      'This node is already part of a swarm. Use "docker swarm leave" to leave this swarm and join another one.',
    )
  const { AdvertiseAddr, DefaultAddrPool, SubnetSize, DataPathPort, Availability } = JSON.parse(body) as {
    readonly AdvertiseAddr?: string
    readonly DefaultAddrPool?: string[]
    readonly SubnetSize?: number
    readonly DataPathPort?: number
    readonly Availability?: TwinNode['availability']
  }
  startSwarm(estate, host, resolveAdvertiseAddress(AdvertiseAddr, host, estate))
  const swarm = findSwarmOfHost(estate, host)?.swarm
  if (swarm && DefaultAddrPool) swarm.pools = DefaultAddrPool
  if (swarm && SubnetSize !== undefined) swarm.subnetSize = SubnetSize
  if (swarm && DataPathPort !== undefined) swarm.dataPathPort = DataPathPort
  setNodeAvailability(Availability, host, estate)
  return exit(0, `${JSON.stringify(findNodeOfHost(estate, host)?.id ?? '')}\n`)
}

function setNodeAvailability(
  availability: TwinNode['availability'] | undefined,
  host: string,
  estate: Estate,
): void {
  const ownNode = findNodeOfHost(estate, host)?.node
  if (ownNode && availability !== undefined) ownNode.availability = availability
}

/** Returns the given IP address, or the host's address if an interface name or nothing was given. */
function resolveAdvertiseAddress(advertised: string | undefined, host: string, estate: Estate): string {
  return advertised !== undefined && /^\d+(\.\d+){3}$|:/.test(advertised)
    ? advertised
    : getOsState(estate, host).address
}

function simulateSwarmJoinApi(body: string, host: string, estate: Estate): Exit | PendingCommand {
  if (findSwarmOfHost(estate, host) || peekEngine(estate, host).asks !== undefined) {
    return apiErrorResponse(
      'This node is already part of a swarm. Use "docker swarm leave" to leave this swarm and join another one.',
    )
  }
  const { JoinToken, RemoteAddrs, AdvertiseAddr, Availability } = JSON.parse(body) as {
    JoinToken: string
    RemoteAddrs: string[]
    AdvertiseAddr?: string
    Availability?: TwinNode['availability']
  }
  return {
    tookMs: JOIN_TAKES_MS,
    finish(laterEstate) {
      const swarms = (laterEstate.shared['swarms'] ?? {}) as unknown as { [id: string]: TwinSwarm }
      const target = Object.entries(swarms).find(([, swarm]) =>
        Object.values(swarm.nodes).some(
          node =>
            RemoteAddrs.includes(`${node.addr.includes(':') ? `[${node.addr}]` : node.addr}:2377`) &&
            node.role === 'manager' &&
            isNodeUp(laterEstate, node),
        ),
      )
      if (!target) {
        return apiErrorResponse(
          `rpc error: code = Unavailable desc = connection error: desc = "transport: Error while dialing dial tcp ${RemoteAddrs[0] ?? ''}: connect: connection refused"`,
        )
      }
      const [id, swarm] = target
      const role =
        JoinToken === swarm.tokens.manager
          ? 'manager'
          : JoinToken === swarm.tokens.worker
            ? 'worker'
            : undefined
      if (!role)
        return apiErrorResponse(
          'rpc error: code = InvalidArgument desc = A valid join token is necessary to join this cluster',
        )
      if (!hasQuorum(laterEstate, swarm)) return apiErrorResponse(NO_LEADER)
      addNode(laterEstate, host, id, role, resolveAdvertiseAddress(AdvertiseAddr, host, laterEstate))
      setNodeAvailability(Availability, host, laterEstate)
      return exit(0)
    },
  }
}

/** Error texts are from docker/cli (cli/command/swarm/unlock.go) and moby (daemon/cluster/errors.go). */
export function simulateSwarmUnlock(key: string, host: string, estate: Estate): Exit {
  const membership = findSwarmOfHost(estate, host)
  if (!membership) return exit(1, '', 'Error: This node is not part of a swarm\n')
  if (peekEngine(estate, host).halted?.state !== 'locked') return exit(1, '', 'Error: swarm is not locked\n')
  if (key.trim() !== membership.swarm.unlockKey)
    return exit(1, '', 'Error response from daemon: swarm could not be unlocked: invalid key provided\n')
  delete ensureEngineState(estate, host).halted
  return exit(0)
}

/** Simulates cancelling a join that never completed. */
export function simulateCancelJoin(host: string, estate: Estate): Exit {
  if (peekEngine(estate, host).asks === undefined) return exit(0)
  delete ensureEngineState(estate, host).asks
  return exit(0, 'Node left the swarm.\n')
}

function simulateSwarmLeave(args: readonly string[], host: string, estate: Estate): Exit {
  if (!findSwarmOfHost(estate, host))
    return exit(1, '', 'Error response from daemon: This node is not part of a swarm\n')
  const ownNode = findNodeOfHost(estate, host)
  const state = ensureEngineState(estate, host)
  if (state.halted?.state === 'locked' && !args.includes('--force'))
    return exit(
      1,
      '',
      'Error response from daemon: Swarm is encrypted and locked. Please unlock it first or use `--force` to ignore this message.\n',
    )
  if (ownNode?.node.role === 'manager' && !args.includes('--force')) {
    return exit(
      1,
      '',
      'Error response from daemon: You are attempting to leave the swarm on a node that is participating as a manager. Use `--force` to suppress this message.\n',
    )
  }
  // Containers started by UCP's agents are ordinary containers and remain after the node leaves.
  for (const [name, container] of Object.entries(listContainersOnHost(estate, host)))
    state.containers[name] ??= structuredClone(container)
  state.swarm = null
  delete state.node
  delete state.halted
  return exit(0, 'Node left the swarm.\n')
}

function simulateNodeCommand(
  args: readonly string[],
  swarm: TwinSwarm,
  estate: Estate,
  self: string | undefined,
): Exit | undefined {
  const last = args.at(-1) ?? ''
  const name = last === 'self' ? (self ?? last) : last
  const all = Object.entries(swarm.nodes)
  const exact = all.filter(([id]) => id === name)
  const matching = exact.length > 0 ? exact : all.filter(([, node]) => node.hostname === name)
  const [match] = matching
  if (!match) return exit(1, '', `Error: No such node: ${name}\n`)
  if (matching.length > 1)
    return exit(
      1,
      '',
      `Error response from daemon: node ${name} is ambiguous (${matching.length} matches found)\n`,
    )
  const [id, node] = match
  const managers = Object.values(swarm.nodes).filter(candidate => candidate.role === 'manager')
  if (args[1] === 'inspect') return exit(0, `${JSON.stringify(node.labels)}\n`)
  if (args[1] === 'ps') {
    const ended = node.drainedMs !== undefined && estate.clockMs >= node.drainedMs + TASKS_END_AFTER_MS
    const state = ended ? 'Shutdown 2 seconds ago' : 'Running 3 hours ago'
    return exit(0, (node.tasks ?? []).map(task => `${task}|${state}\n`).join(''))
  }
  if (args[1] === 'demote') {
    if (node.role === 'manager' && managers.length === 1) {
      return exit(
        1,
        '',
        'Error response from daemon: rpc error: code = FailedPrecondition desc = attempting to demote the last manager of the swarm\n',
      )
    }
    if (node.role === 'worker') return exit(0, `Node ${name} is already a worker.\n`)
    node.role = 'worker'
    node.demotedMs = estate.clockMs
    return exit(0, `Manager ${name} demoted in the swarm.\n`)
  }
  if (args[1] === 'promote') {
    node.role = 'manager'
    delete node.demotedMs
    node.joinedMs = estate.clockMs
    return exit(0, `Node ${name} promoted to a manager in the swarm.\n`)
  }
  if (args[1] === 'rm') {
    const host = findHostByHostname(estate, node.hostname)
    const member = host !== undefined && findNodeOfHost(estate, host)?.id === id
    if (member && isNodeUp(estate, node) && !args.includes('--force')) {
      return exit(
        1,
        '',
        `Error response from daemon: rpc error: code = FailedPrecondition desc = node ${id} is not down and can't be removed\n`,
      )
    }
    Reflect.deleteProperty(swarm.nodes, id)
    swarm.struck = [...(swarm.struck ?? []), id]
    return exit(0, `${name}\n`)
  }
  if (args[1] === 'update') {
    const at = args.indexOf('--availability')
    if (at > 0) {
      node.availability = args[at + 1] as TwinNode['availability']
      if (node.availability === 'drain') node.drainedMs ??= estate.clockMs
      else delete node.drainedMs
    }
    args.forEach((word, i) => {
      if (word !== '--label-add') return
      const [key = '', value = ''] = (args[i + 1] ?? '').split('=')
      node.labels[key] = value
    })
    const unlabel = args.indexOf('--label-rm')
    if (unlabel > 0) Reflect.deleteProperty(node.labels, args[unlabel + 1] ?? '')
    return exit(0, `${name}\n`)
  }
  return undefined
}
