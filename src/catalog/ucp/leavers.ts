import { answerTo, ask, type Facts } from '../../plan/fact.ts'
import type { HostName, Voter } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { type Node, seenAs } from '../docker/nodeState.ts'
import { swarmSays } from '../docker/preflight.ts'
import { type ClusterSpec, swarmIn } from '../swarm/swarmIn.ts'
import { usedHosts } from '../usedHosts.ts'
import { founder } from './cluster.ts'
import { askNodes, members } from '../docker/swarmFacts.ts'

/** A swarm node that the plan removes. */
export interface Leaver {
  readonly id: string
  /** The node's hostname. */
  readonly name: string
  readonly manager: boolean
  /** True unless the managers list the node as down. */
  readonly alive: boolean
  /** Set if a playbook host confirms that it is this node. The host can then run `docker swarm leave`. */
  readonly host?: HostName
  /** 'rebuilt': a stale entry of a reinstalled host. 'unwanted': the node was removed from the playbook. */
  readonly why: 'rebuilt' | 'unwanted'
}

/**
 * Returns the nodes to remove, managers first: nodes in `absent.nodes`, unlisted nodes with `--prune`, and stale
 * entries of rebuilt hosts. A playbook node that is merely down is kept.
 */
export function leavers(topology: Topology, facts: Facts): readonly Leaver[] {
  const spec = swarmIn(topology)
  if (!spec) return []
  const wanted = new Set([...spec.managers, ...spec.workers])
  const removals = nodesSeen(spec, facts).flatMap((node): readonly Leaver[] => {
    const { id, hostname: name } = node
    const alive = seenAs(node) !== 'down'
    const isRebuilt = wanted.has(name) && !alive && isAnother(facts, name, id)
    const isPruned = topology.prune === true && !isKept(spec, name) && couldBeNamed(spec, facts, id)
    const isUnwanted = !wanted.has(name) && (isAbsent(topology, name) || isPruned)
    if (!isRebuilt && !isUnwanted) return []
    return [
      {
        id,
        name,
        manager: node.role === 'manager',
        alive,
        why: isRebuilt ? 'rebuilt' : 'unwanted',
        ...(topology.hosts[name] && swarmSays(facts, name, 'nodeId') === id ? { host: name } : {}),
      },
    ]
  })
  const rank = ({ manager, name, id }: Leaver): string => `${manager ? 0 : 1} ${name} ${id}`
  return removals.sort((a, b) => (rank(a) < rank(b) ? -1 : 1))
}

/** Returns the playbook hosts that must leave the swarm because of `absent.nodes` or `--prune`. */
export function hostsToLeave(topology: Topology, spec: ClusterSpec): readonly HostName[] {
  const clusterHosts = new Set([...spec.managers, ...spec.workers])
  return usedHosts(topology).filter(
    host =>
      !clusterHosts.has(host) &&
      ((topology.prune === true && !isKept(spec, host)) || topology.absent?.nodes.includes(host) === true),
  )
}

export function isKept({ keepNodes }: ClusterSpec, name: string): boolean {
  return keepNodes?.includes(name) === true
}

/** True if the node is known to run Linux. Playbooks cannot manage other nodes. */
export function couldBeNamed(spec: ClusterSpec, facts: Facts, id: string): boolean {
  const list = answerTo(ask(members, founder(spec, facts)), facts)
  return list?.find(node => node.id === id)?.os.toLowerCase() === 'linux'
}

/** True if the host reports another node id or no swarm. A locked or failed host may still be this node. */
export function isAnother(facts: Facts, host: HostName, id: string): boolean {
  const reportedId = swarmSays(facts, host, 'nodeId')
  return typeof reportedId === 'string' ? reportedId !== id : swarmSays(facts, host, 'state') === 'inactive'
}

/** Returns the swarm's node list, or an empty list if the manager could not be queried. */
export function nodesSeen(spec: ClusterSpec, facts: Facts): readonly Node[] {
  return answerTo(askNodes(founder(spec, facts)), facts) ?? []
}

/** Returns the managers that the playbook does not list as managers. They count towards quorum until demoted. */
export function otherVoters(topology: Topology, facts: Facts): readonly Voter[] {
  const spec = swarmIn(topology)
  if (!spec) return []
  const primary = founder(spec, facts)
  const rebuilt = leavers(topology, facts).flatMap(({ id, why }) => (why === 'rebuilt' ? [id] : []))
  return nodesSeen(spec, facts)
    .filter(node => node.role === 'manager')
    .map(({ id, hostname: name }) => ({ id, name }))
    .filter(({ id, name }) => rebuilt.includes(id) || !spec.managers.includes(name))
    .sort((a, b) => (`${a.name} ${a.id}` < `${b.name} ${b.id}` ? -1 : 1))
    .map(({ id, name }) => {
      const ask = { host: primary, args: { id } }
      return {
        name: rebuilt.includes(id) ? `${name} as it was` : name,
        member: { ...ask, fact: 'docker.duty', is: { manager: true } },
        up: { ...ask, fact: 'docker.node', is: { reachability: 'reachable' } },
      }
    })
}

function isAbsent(topology: Topology, name: HostName): boolean {
  return topology.absent?.nodes.includes(name) === true
}
