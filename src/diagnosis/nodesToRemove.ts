import { type ClusterSpec, getClusterSpec } from '../compile/clusterSpec.ts'
import { usedHosts } from '../compile/usedHosts.ts'
import type { Facts } from '../plan/fact.ts'
import type { HostName, Voter } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import { getSwarmField } from '../products/docker/engineState.ts'
import { classifyNodeState } from '../products/docker/nodeState.ts'
import { pickPrimaryManager } from './primaryManager.ts'
import { isLinuxNode, isNodeIdStaleForHost, listSwarmNodes } from './swarmNodes.ts'

export interface NodeToRemove {
  readonly id: string
  readonly name: string
  readonly manager: boolean
  /** False if the swarm lists the node as down. */
  readonly alive: boolean
  /** The host that reports this node's id, if any. Only such a host can be told to leave the swarm. */
  readonly host?: HostName
  /** Why the node is removed: its host was reinstalled ('rebuilt'), or the playbook drops it ('unwanted'). */
  readonly why: 'rebuilt' | 'unwanted'
}

/**
 * Returns the swarm nodes to remove, managers first:
 * - nodes that the playbook marks absent, or that `--prune` removes
 * - old entries of hosts that were reinstalled, whether or not they still have a role
 * A node is never removed just because it is down.
 */
export function findNodesToRemove(topology: Topology, facts: Facts): readonly NodeToRemove[] {
  const spec = getClusterSpec(topology)
  if (!spec) return []
  const wanted = new Set([...spec.managers, ...spec.workers])
  const removals = listSwarmNodes(spec, facts).flatMap((node): readonly NodeToRemove[] => {
    const { id, hostname: name } = node
    const alive = classifyNodeState(node) !== 'down'
    const isPlaybookHost = topology.hosts[name] !== undefined
    const isProtected = isInKeepNodes(spec, name)
    const isRebuilt = isPlaybookHost && !isProtected && !alive && isNodeIdStaleForHost(facts, name, id)
    const isPruned = topology.prune === true && !isProtected && isLinuxNode(spec, facts, id)
    const isUnwanted = !wanted.has(name) && (isMarkedAbsent(topology, name) || isPruned)
    if (!isRebuilt && !isUnwanted) return []
    const why = isRebuilt ? 'rebuilt' : 'unwanted'
    const hasLogin = isPlaybookHost || topology.leaving?.[name] !== undefined
    const canBeToldToLeave = hasLogin && getSwarmField(facts, name, 'nodeId') === id
    const manager = node.role === 'manager'
    return [{ id, name, manager, alive, why, ...(canBeToldToLeave && { host: name }) }]
  })
  const rank = ({ manager, name, id }: NodeToRemove): string => `${manager ? 0 : 1} ${name} ${id}`
  return removals.sort((a, b) => (rank(a) < rank(b) ? -1 : 1))
}

/** Lists the dead nodes that stay in the swarm unless the user passes `--prune`. */
export function listDeadUnlistedNodes(topology: Topology, facts: Facts): readonly string[] {
  return findNodesToRemove({ ...topology, prune: true }, facts)
    .filter(({ why, alive, name }) => why === 'unwanted' && !alive && !isMarkedAbsent(topology, name))
    .map(({ name }) => name)
}

/** Returns the hosts that must leave the swarm because of `absent.nodes` or `--prune`. */
export function findHostsToRemove(topology: Topology, spec: ClusterSpec): readonly HostName[] {
  const clusterHosts = new Set([...spec.managers, ...spec.workers])
  const isPruned = (host: HostName): boolean => topology.prune === true && !isInKeepNodes(spec, host)
  const otherHosts = usedHosts(topology).filter(host => !clusterHosts.has(host))
  const ofPlaybook = otherHosts.filter(host => isPruned(host) || isMarkedAbsent(topology, host))
  return [...ofPlaybook, ...Object.keys(topology.leaving ?? {})]
}

export function isInKeepNodes({ keepNodes }: ClusterSpec, name: string): boolean {
  return keepNodes?.includes(name) === true
}

/** Returns the swarm managers that are missing from the playbook's manager list. They count towards the quorum until demoted. */
export function listSwarmManagersNotInPlaybook(topology: Topology, facts: Facts): readonly Voter[] {
  const spec = getClusterSpec(topology)
  if (!spec) return []
  const primary = pickPrimaryManager(spec, facts)
  const rebuilt = findNodesToRemove(topology, facts).flatMap(({ id, why }) => (why === 'rebuilt' ? [id] : []))
  return listSwarmNodes(spec, facts)
    .filter(node => node.role === 'manager')
    .map(({ id, hostname: name }) => ({ id, name }))
    .filter(({ id, name }) => rebuilt.includes(id) || !spec.managers.includes(name))
    .sort((a, b) => (`${a.name} ${a.id}` < `${b.name} ${b.id}` ? -1 : 1))
    .map(({ id, name }) => {
      const nodeQuery = { host: primary, args: { id } }
      return {
        name: rebuilt.includes(id) ? `${name} as it was` : name,
        member: { ...nodeQuery, fact: 'docker.duty', is: { manager: true } },
        up: { ...nodeQuery, fact: 'docker.node', is: { reachability: 'reachable' } },
      }
    })
}

function isMarkedAbsent(topology: Topology, name: HostName): boolean {
  return topology.absent?.nodes.includes(name) === true
}
