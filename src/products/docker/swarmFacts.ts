import {
  isProgramMissing,
  getProperty,
  objectOrEmpty,
  parseJson,
  formatJsonValue,
  requireStringArg,
  stringOrEmpty,
} from '../../os/text.ts'
import type { Exit } from '../../plan/exit.ts'
import { factQuery, type Fact } from '../../plan/fact.ts'
import type { HostName, Json } from '../../plan/step.ts'
import { WAKE_ON_NODE_EVENT, getNestedField } from './engineApi.ts'
import { isNotSwarmManager, isObjectMissing } from '../dockerMessages.ts'
import { type Node, classifyNodeState, explainUnreadyNode } from './nodeState.ts'
import {
  listConfigNamesViaApi,
  readJoinTokenViaApi,
  listTasksViaApi,
  membersShortcut,
  serviceNamesShortcut,
  listNetworksViaApi,
  nodeListShortcut,
  ownLabelsShortcut,
  swarmStateShortcut,
} from './shortcuts.ts'

/** Swarm state from `docker info`. A locked or failed member reports neither its id nor its role. */
export type Swarm = {
  /** Docker's LocalNodeState: inactive, pending, active, error or locked. */
  readonly state: string
  readonly nodeId: string | null
  readonly nodeAddr: string | null
  /** The swarm's cluster id. Null on workers, because only managers know it. */
  readonly clusterId: string | null
  /** If this swarm was created by a restore to replace a lost swarm: the cluster id of the original swarm. */
  readonly origin?: string
  readonly manager: boolean
  readonly worker: boolean
  /** True if the host is a manager and sees a leader. */
  readonly quorum: boolean
  readonly managers: readonly string[]
  /** True if the swarm locks its managers when Docker restarts. Only managers that see a leader report this setting. */
  readonly autolock?: true
  /** The engine's error message while the swarm is locked or failed. */
  readonly error?: string | null
}

/** When a restore creates a new swarm, it saves the cluster id of the original swarm in this swarm label. */
export const ORIGIN_LABEL = 'runbook.origin'

const NOT_IN_SWARM: Swarm = {
  state: 'inactive',
  nodeId: null,
  nodeAddr: null,
  clusterId: null,
  manager: false,
  worker: false,
  quorum: false,
  managers: [],
}

export const swarmStateFact: Fact<Swarm> = {
  name: 'docker.swarm',
  subject: (_, host) => `the swarm on ${host}`,
  about:
    "This host's view of the swarm: {state, nodeId, nodeAddr, clusterId, manager, worker, quorum, managers}. Also {error} if the state is locked or error. Managers add {autolock: true} if autolock is on, and {origin} if a restore re-created the swarm.",
  scope: 'cluster',
  picks: {
    nodeAddr: `sed -n 's/.*"NodeAddr":"\\([^"]*\\)".*/\\1/p'`,
    // Match only the first NodeID in the output of `docker info`: the later ones belong to other managers.
    nodeId: `sed -n 's/^{"NodeID":"\\([^"]*\\)".*/\\1/p'`,
  },
  probe: () => ({ argv: ['docker', 'info', '--format', '{{json .Swarm}}'], shortcut: swarmStateShortcut }),
  parse(exit) {
    if (isProgramMissing(exit, 'docker')) return NOT_IN_SWARM
    const info = parseJson(exit.stdout)
    const state = isSwarmJoinStuck(info) ? 'pending' : getProperty(info, 'LocalNodeState')
    // If the Docker daemon is down, `docker info` still prints JSON, so an empty swarm state also counts as a failed query.
    if (exit.code !== 0 || typeof state !== 'string' || state === '') return undefined
    if (state === 'inactive') return NOT_IN_SWARM
    const manager = getProperty(info, 'ControlAvailable') === true
    const remote = isSwarmJoinStuck(info) ? [] : getProperty(info, 'RemoteManagers')
    const managers = (Array.isArray(remote) ? (remote as readonly Json[]) : []).flatMap(
      peer => nonEmptyStringOrNull(getProperty(peer, 'Addr')) ?? [],
    )
    const origin = stringOrEmpty(objectOrEmpty(getNestedField(info, 'Cluster.Spec.Labels'))[ORIGIN_LABEL])
    return {
      state,
      nodeId: nonEmptyStringOrNull(getProperty(info, 'NodeID')),
      nodeAddr: nonEmptyStringOrNull(getProperty(info, 'NodeAddr')),
      clusterId: nonEmptyStringOrNull(getNestedField(info, 'Cluster.ID')),
      ...(/^\w+$/.test(origin) && { origin }),
      manager,
      worker: state === 'active' && !manager,
      quorum: manager && nonEmptyStringOrNull(getProperty(info, 'Error')) === null,
      managers: managers.sort((a, b) => (a < b ? -1 : 1)),
      ...(getNestedField(info, 'Cluster.Spec.EncryptionConfig.AutoLockManagers') === true && {
        autolock: true,
      }),
      ...((state === 'locked' || state === 'error') && {
        error: stripCurrentTimeFromError(getNestedField(info, 'Error')),
      }),
    }
  },
}

/**
 * True if the host keeps trying to join a swarm but reaches no manager.
 * Docker's state then alternates between "pending" and "error". The caller reports both as "pending", because a saved plan is
 * rejected if a host's state has changed since planning.
 */
function isSwarmJoinStuck(swarmInfo: Json | undefined): boolean {
  const hasNodeId = nonEmptyStringOrNull(getProperty(swarmInfo, 'NodeID')) !== null
  const isManager = getProperty(swarmInfo, 'ControlAvailable') === true
  if (hasNodeId || isManager) return false
  const state = getProperty(swarmInfo, 'LocalNodeState')
  const error = stringOrEmpty(getProperty(swarmInfo, 'Error'))
  return state === 'pending' || (state === 'error' && /code = (DeadlineExceeded|Unavailable)/.test(error))
}

/** Removes the current time from Docker's error message, because the time would make every saved plan differ. */
function stripCurrentTimeFromError(error: Json | undefined): string | null {
  const text = nonEmptyStringOrNull(error)
  if (text === null) return null
  return text
    .replace(/,? and it is currently \w{3}, \d+ \w{3} \d{4} [\d:]+ \S+?(?=:|$)/, '')
    .replace(/current time \S+ is/, 'now is')
    .replace(/\s+/g, ' ')
    .trim()
}

const LIST_NODES = {
  argv: ['docker', 'node', 'ls', '--format', '{{json .}}'],
  shortcut: nodeListShortcut,
  wake: WAKE_ON_NODE_EVENT,
  // Docker sends no node event when a manager's reachability or leadership changes, since Raft decides those. So keep polling.
  isWakePartial: true,
} as const

export const nodeListFact: Fact<readonly Node[]> = {
  name: 'docker.nodes',
  about:
    'All nodes as a manager sees them: [{id, hostname, role, state, availability, reachability, leader}]; null on a host that is not a manager.',
  scope: 'cluster',
  probe: () => LIST_NODES,
  parse: parseNodeList,
}

export const nodesSettledFact: Fact<boolean> = {
  name: 'docker.nodessettled',
  subject: () => 'the nodes of the swarm',
  reason: isSettled => (isSettled === false ? 'the state of some nodes is still unknown' : undefined),
  about:
    'True if the manager knows the state of every node; null if the host is not a manager. After an election, this is false until each node has reconnected or missed its heartbeats.',
  scope: 'cluster',
  probe: () => LIST_NODES,
  parse(exit) {
    const nodes = parseNodeList(exit)
    // Ignore nodes without a hostname, which are listed by id. They are left over from a failed join, and stay "unknown" forever.
    return nodes && nodes.every(({ id, hostname, state }) => state !== 'unknown' || hostname === id)
  },
}

/** Looks up a swarm node by id or hostname. If several nodes share the hostname, prefers one that is up. */
export const swarmNodeFact: Fact<Omit<Node, 'hostname'> & { readonly doubles: number }> = {
  name: 'docker.node',
  subject: args => `${formatJsonValue(getProperty(args, 'name'))} in the swarm`,
  reason: explainUnreadyNode,
  about:
    'One node as a manager sees it, by hostname, args {name}, or by id, args {id}: null or {id, role, state, availability, reachability, leader, doubles}.',
  scope: 'cluster',
  isSettled: (node, expected) =>
    node !== null && node.availability !== (getProperty(expected, 'availability') ?? node.availability),
  // The answer can be wrong for a few seconds after a leader election. Nodes are "unknown" until they register again, and a
  // manager may be listed with another manager's hostname (moby/moby#46167).
  lags: true,
  probe: () => LIST_NODES,
  parse(exit, args) {
    const nodes = parseNodeList(exit)
    if (!nodes) return nodes
    const id = getProperty(args, 'id')
    const matching = nodes.filter(node =>
      id === undefined ? node.hostname === requireStringArg(args, 'name') : node.id === id,
    )
    const node = matching.find(candidate => classifyNodeState(candidate) === 'up') ?? matching[0]
    if (!node) return null
    const { hostname: _, ...withoutHostname } = node
    return { ...withoutHostname, doubles: matching.length - 1 }
  },
}

/**
 * Cache of the most recently parsed `docker node ls` output. There is one query for each node, and all of those queries get the
 * same output. Parsing it for each query would take quadratic time.
 */
let lastParsed: { readonly stdout: string; readonly nodes: readonly Node[] | undefined } | undefined

function parseNodeList(exit: Exit): readonly Node[] | null | undefined {
  if (isNotSwarmManager(exit)) return null
  if (exit.code !== 0) return undefined
  const { stdout } = exit
  if (lastParsed?.stdout !== stdout) lastParsed = { stdout, nodes: parseNodeRows(stdout) }
  return lastParsed.nodes
}

function parseNodeRows(stdout: string): readonly Node[] | undefined {
  const nodes: Node[] = []
  for (const line of stdout.split('\n').filter(text => text.trim() !== '')) {
    const row = objectOrEmpty(parseJson(line))
    const { ID: id, Hostname: hostname, Status: state, ManagerStatus: managerStatus } = row
    if (typeof id !== 'string' || typeof hostname !== 'string') return undefined
    if (typeof state !== 'string' || typeof managerStatus !== 'string' || id === '' || state === '')
      return undefined
    const isWorker = managerStatus === ''
    const managerReachability = managerStatus === 'Leader' ? 'reachable' : managerStatus.toLowerCase()
    nodes.push({
      id,
      hostname: hostname || id,
      role: isWorker ? 'worker' : 'manager',
      state: state.toLowerCase(),
      availability: stringOrEmpty(row['Availability']).toLowerCase(),
      reachability: isWorker ? null : managerReachability,
      leader: managerStatus === 'Leader',
    })
  }
  if (nodes.length === 0) return undefined
  return nodes.sort((a, b) => (`${a.hostname} ${a.id}` < `${b.hostname} ${b.id}` ? -1 : 1))
}

export const joinTokenFact: Fact<{ readonly token: string }> = {
  name: 'docker.jointoken',
  about: "The token for joining as args {role: 'manager'|'worker'}, read on a manager: {token}.",
  secret: true,
  scope: 'cluster',
  picks: { token: 'cat' },
  probe: args => ({
    argv: ['docker', 'swarm', 'join-token', '--quiet', requireStringArg(args, 'role')],
    shortcut: readJoinTokenViaApi(requireStringArg(args, 'role')),
  }),
  parse(exit) {
    if (isNotSwarmManager(exit)) return null
    const token = exit.stdout.trim()
    return exit.code === 0 && /^SWMTKN-1-[0-9a-z]{50}-[0-9a-z]{25}$/.test(token) ? { token } : undefined
  },
}

/**
 * Finds the swarm config of UCP's licence. Because configs cannot be changed, UCP stores new versions as `NAME-0`, `NAME-1` and so on.
 * Source: storage.go in Docker's licensing library.
 */
export const swarmConfigFact: Fact<{ readonly name: string }> = {
  name: 'docker.config',
  about:
    'Looks up a swarm config on a manager, args {name}: null, or {name}. A name with a version suffix (NAME-1) also matches.',
  scope: 'cluster',
  isSettled: () => true,
  warningIfUnmet:
    "warning[RB1153] runbook cannot confirm that UCP stored the licence, so each apply uploads it again. Check the licence in UCP's Admin Settings",
  probe: args => ({
    argv: ['docker', 'config', 'ls', '--format', '{{.Name}}'],
    shortcut: listConfigNamesViaApi(requireStringArg(args, 'name')),
  }),
  parse(exit, args) {
    if (isNotSwarmManager(exit)) return null
    if (exit.code !== 0) return undefined
    const name = requireStringArg(args, 'name')
    const isVersionOfConfig = (line: string): boolean =>
      line.startsWith(name) && /^(-\d+)?$/.test(line.slice(name.length))
    return exit.stdout.split('\n').some(isVersionOfConfig) ? { name } : null
  },
}

/** A deleted node is reported as a drained worker, so that a resumed removal does not try to demote or drain it again. */
export const nodeDutyFact: Fact<{ readonly manager: boolean; readonly drained: boolean }> = {
  name: 'docker.duty',
  about:
    'Whether a node, args {id}, is still a manager and whether it is drained, read on a manager: {manager, drained}. For a node that is gone: {manager: false, drained: true}.',
  scope: 'cluster',
  probe: () => LIST_NODES,
  parse(exit, args) {
    const nodes = parseNodeList(exit)
    if (!nodes) return nodes
    const node = nodes.find(({ id }) => id === requireStringArg(args, 'id'))
    return { manager: node?.role === 'manager', drained: node === undefined || node.availability === 'drain' }
  },
}

/** Counts a node's running and starting tasks, except UCP's agents, which run even on drained nodes. */
export const runningTaskCountFact: Fact<{ readonly running: number }> = {
  name: 'docker.tasks',
  subject: () => 'tasks to leave the node',
  reason: tasks => (tasks?.running ? `${tasks.running} still running` : undefined),
  about:
    "How many of the swarm's tasks still run on a node, args {id}, read on a manager: {running}. UCP's agents are not counted; a node that is gone has none.",
  scope: 'cluster',
  probe: args => ({
    argv: [
      ...['docker', 'node', 'ps', '--no-trunc', '--format', '{{.Name}}|{{.CurrentState}}'],
      requireStringArg(args, 'id'),
    ],
    shortcut: listTasksViaApi(requireStringArg(args, 'id')),
  }),
  parse(exit, args) {
    if (isNotSwarmManager(exit)) return null
    if (isObjectMissing('noNode', exit)) return { running: 0 }
    if (exit.code !== 0 || requireStringArg(args, 'id') === '') return undefined
    const lines = exit.stdout.split('\n').filter(line => line !== '')
    if (lines.some(line => !/^[^|]+\|[A-Z][a-z]+/.test(line))) return undefined
    const activeState = /\|(Running|Starting|Preparing|Ready|Assigned|Accepted)\b/
    return { running: lines.filter(line => !line.startsWith('ucp-') && activeState.test(line)).length }
  },
}

export const nodeLabelsFact: Fact<{ readonly labels: { readonly [name: string]: Json } }> = {
  name: 'docker.nodelabels',
  about: 'Labels of a node, args {name}, read on a manager: null if there is no such node, else {labels}.',
  scope: 'cluster',
  isSettled: answer => answer !== null,
  probe: args => ({
    argv: ['docker', 'node', 'inspect', '--format', '{{json .Spec.Labels}}', requireStringArg(args, 'name')],
    ...(requireStringArg(args, 'name') === 'self' && { shortcut: ownLabelsShortcut }),
  }),
  parse(exit) {
    if (isNotSwarmManager(exit) || isObjectMissing('noNode', exit)) return null
    const labels = parseJson(exit.stdout.trim())
    if (exit.code !== 0 || labels === undefined) return undefined
    return { labels: objectOrEmpty(labels) }
  },
}

export const networksFact: Fact<{ readonly names: readonly string[] }> = {
  name: 'docker.networks',
  about: 'Networks whose names begin with args {prefix}: null without an engine, else {names}.',
  scope: 'cluster',
  probe(args) {
    const prefix = requireStringArg(args, 'prefix')
    const argv = ['docker', 'network', 'ls', '--filter', `name=${prefix}`, '--format', '{{.Name}}']
    return { argv, shortcut: listNetworksViaApi(prefix) }
  },
  parse(exit, args) {
    if (isProgramMissing(exit, 'docker')) return null
    if (exit.code !== 0) return undefined
    const names = exit.stdout.split('\n').filter(name => name.startsWith(requireStringArg(args, 'prefix')))
    return { names: names.filter(name => name !== '').sort() }
  },
}

const LIST_MEMBERS_SCRIPT = `ids=$(docker node ls --quiet) || exit
docker node inspect --format '{{.ID}}|{{.Description.Hostname}}|{{.Spec.Role}}|{{.Status.Addr}}|{{with .ManagerStatus}}{{.Addr}}{{end}}|{{.Description.Platform.OS}}' $ids || exit
echo end`

export type MemberNode = {
  readonly id: string
  readonly hostname: HostName
  readonly role: string
  /** The swarm node's IP address, or null if the managers do not know it. */
  readonly address: string | null
  readonly os: string
}

/** Lists the swarm nodes with their IP addresses. For a manager listed as 0.0.0.0 (moby#35437), uses its Raft address instead. */
export const swarmMembersFact: Fact<readonly MemberNode[]> = {
  name: 'docker.members',
  about:
    'All nodes with their addresses, read on a manager: [{id, hostname, role, address, os}]; null on a host that is not a manager.',
  scope: 'cluster',
  probe: () => ({
    argv: ['sh', '-c', LIST_MEMBERS_SCRIPT, 'runbook-docker-members'],
    shortcut: membersShortcut,
  }),
  parse(exit) {
    if (isNotSwarmManager(exit)) return null
    const lines = exit.stdout.split('\n').filter(line => line !== '')
    if (exit.code !== 0 || lines.pop() !== 'end') return undefined
    const parsedNodes: MemberNode[] = []
    for (const line of lines) {
      const [id = '', hostname = '', role = '', address = '', raftAddress = '', os, extraColumn] =
        line.split('|')
      if (id === '' || os === undefined || extraColumn !== undefined) return undefined
      const usableAddress = [address, raftAddress.replace(/:\d+$/, '').replace(/^\[(.*)\]$/, '$1')].find(
        entry => entry !== '' && entry !== '0.0.0.0' && entry !== '::' && !entry.startsWith('127.'),
      )
      parsedNodes.push({ id, hostname: hostname || id, role, address: usableAddress ?? null, os })
    }
    return parsedNodes.sort((a, b) => (a.hostname < b.hostname ? -1 : 1))
  },
}

export const swarmServicesFact: Fact<readonly string[]> = {
  name: 'docker.services',
  about:
    "Names of the swarm's services except UCP's own, read on a manager; null on a host that is not a manager.",
  scope: 'cluster',
  probe: () => ({
    argv: ['docker', 'service', 'ls', '--format', '{{.Name}}'],
    shortcut: serviceNamesShortcut,
  }),
  parse(exit) {
    if (isNotSwarmManager(exit)) return null
    if (exit.code !== 0) return undefined
    return exit.stdout
      .split('\n')
      .filter(name => name !== '' && !name.startsWith('ucp-'))
      .sort()
  },
}

export const swarmFacts: readonly Fact[] = [
  swarmServicesFact,
  swarmStateFact,
  swarmMembersFact,
  nodeListFact,
  nodesSettledFact,
  swarmNodeFact,
  nodeDutyFact,
  runningTaskCountFact,
  nodeLabelsFact,
  networksFact,
  joinTokenFact,
  swarmConfigFact,
]

export function swarmQuery(host: HostName) {
  return factQuery(swarmStateFact, host)
}

export function swarmNodesQuery(host: HostName) {
  return factQuery(nodeListFact, host)
}

export function nodeLabelsQuery(host: HostName) {
  return factQuery(nodeLabelsFact, host, { name: 'self' })
}

function nonEmptyStringOrNull(value: Json | undefined): string | null {
  return typeof value === 'string' && value !== '' ? value : null
}
