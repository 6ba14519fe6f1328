// Finds the services that would have no node to run on, either after the plan or while Docker is being upgraded on a node.
import { getClusterSpec } from '../../../compile/clusterSpec.ts'
import { findNodesToRemove } from '../../../diagnosis/nodesToRemove.ts'
import { findOutdatedEngineHosts } from '../../../diagnosis/outdatedEngines.ts'
import { areManagersEmpty } from '../../../diagnosis/swarm.ts'
import { listSwarmNodes } from '../../../diagnosis/swarmNodes.ts'
import { classifyNodeState } from '../../../products/docker/nodeState.ts'
import { createFinding, type Finding } from '../../../findings/finding.ts'
import { type Facts, lookUpAnswer } from '../../../plan/fact.ts'
import type { HostName } from '../../../plan/step.ts'
import type { StackSpec } from '../../../playbook/stacks.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { getSwarmField } from '../../../products/docker/engineState.ts'
import {
  countUnplacedTasks,
  getTasksPerNode,
  listFittingNodes,
  type PlacementNode,
} from '../../../products/stacks/compose/placement.ts'
import type { ServiceSpec } from '../../../products/stacks/compose/spec.ts'
import { nodesQuery } from '../../../products/stacks/nodes.ts'

export interface PlannedNode extends PlacementNode {
  /** The host's name in the playbook, or the node's hostname if the playbook does not list it. */
  readonly name: string
  /** Why the node will accept no tasks after the plan, such as `is drained`. Undefined if it will accept tasks. */
  readonly closed: string | undefined
}

export const takesTasks = ({ closed }: PlannedNode): boolean => closed === undefined

function explainWhyClosed(availability = 'active'): string | undefined {
  if (availability === 'active') return undefined
  return availability === 'drain' ? 'is drained' : 'is paused'
}

/**
 * Lists the swarm nodes in the state that they will have after the plan, including nodes that the plan removes.
 * Returns undefined if the swarm could not be queried.
 */
export function listPlannedNodes(
  topology: Topology,
  facts: Facts,
  manager: HostName,
): PlannedNode[] | undefined {
  const [cluster, live] = [getClusterSpec(topology), lookUpAnswer(nodesQuery(manager), facts)]
  if (!cluster || (live === undefined && !areManagersEmpty(topology, facts))) return undefined
  // With `--only STACK`, the plan does not add, remove or change nodes.
  const changesNodes = topology.only?.stacks === undefined
  const leaving = new Set(changesNodes ? findNodesToRemove(topology, facts).map(({ id }) => id) : [])
  const down = listSwarmNodes(cluster, facts).filter(node => classifyNodeState(node) === 'down')
  const members = (changesNodes ? [...cluster.managers, ...cluster.workers] : []).map(name => {
    const id = getSwarmField(facts, name, 'nodeId')
    const node = live?.find(one => !leaving.has(one.id) && (id ? one.id === id : one.hostname === name))
    const { labels, availability = node?.availability } = topology.swarm?.nodes?.[name] ?? {}
    const role = cluster.managers.includes(name) ? 'manager' : 'worker'
    const closed = explainWhyClosed(availability)
    return { ...node, name, role, labels: { ...node?.labels, ...labels }, closed }
  })
  const others = (live ?? []).filter(({ id }) => !members.some(member => member.id === id))
  return [
    ...members,
    ...others.map(node => {
      const state = down.some(({ id }) => id === node.id) ? 'is down' : explainWhyClosed(node.availability)
      return { ...node, name: node.hostname, closed: leaving.has(node.id) ? 'is removed' : state }
    }),
  ]
}

export function checkPlacement(
  topology: Topology,
  facts: Facts,
  manager: HostName,
  listServices: (stack: StackSpec) => readonly { readonly name: string; readonly spec: ServiceSpec }[],
  stacks: readonly StackSpec[],
): readonly Finding[] {
  const nodes = listPlannedNodes(topology, facts, manager)
  if (nodes === undefined) return []
  const open = nodes.filter(takesTasks)
  const upgraded = topology.docker.install ? findOutdatedEngineHosts(topology, facts) : []
  return stacks.flatMap(stack =>
    listServices(stack).flatMap(({ name, spec }) => {
      const [path, unplaced] = [['stacks', stack.name], countUnplacedTasks(spec, open)]
      const describeLack = (count: number): string => {
        const wanted = spec.Mode.Replicated?.Replicas ?? count
        return `service ${name} of stack ${stack.name} has no suitable node${count < wanted ? ` for ${count} of its ${wanted} tasks` : ''}`
      }
      if (unplaced > 0) {
        const causes = listFittingNodes(spec, nodes).flatMap(node =>
          node.closed ? `${node.name} ${node.closed}` : [],
        )
        const message = `${describeLack(unplaced)}${causes.length > 0 ? `: ${causes.join(', ')}` : ''}`
        return createFinding('RB1320', path, message, describeNeededNode(spec))
      }
      return upgraded.flatMap(host => {
        const otherNodes = open.filter(node => node.name !== host)
        const count = countUnplacedTasks(spec, otherNodes)
        const message = `${describeLack(count)} while the engine on ${host} is upgraded`
        return count > 0 ? createFinding('RB1321', path, message, describeNeededNode(spec)) : []
      })
    }),
  )
}

function describeNeededNode(spec: ServiceSpec): string {
  const constraints = spec.TaskTemplate.Placement?.Constraints
  const maxPerNode = getTasksPerNode(spec)
  const condition = constraints ? ` with ${constraints.join(' and ')}` : ''
  const reason = maxPerNode ? `, since each runs at most ${maxPerNode} of its tasks` : ''
  return `the service needs another active node${condition}${reason}`
}
