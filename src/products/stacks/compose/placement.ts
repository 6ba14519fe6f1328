// Parses and evaluates placement constraints in the same way as the swarm's scheduler.
import { getOwn } from '../../../plan/collections.ts'
import { refuse } from './refusal.ts'
import type { ServiceSpec, Texts } from './spec.ts'

/** The attributes of a swarm node that placement constraints can test. An omitted attribute is unknown. */
export interface PlacementNode {
  readonly id?: string
  readonly hostname?: string
  readonly role?: string
  readonly os?: string
  readonly arch?: string
  readonly labels?: Texts
  readonly engineLabels?: Texts
}

export function parseConstraint(text: string): { key: string; isEqual: boolean; value: string } {
  const operator =
    ['==', '!='].find(one => text.includes(one)) ?? refuse('constraint expected one operator from ==, !=')
  const key = text.slice(0, text.indexOf(operator)).trim()
  const value = text.slice(text.indexOf(operator) + operator.length).trim()
  if (!/^[a-z_][\w.-]+$/i.test(key)) refuse(`key '${key}' is invalid`)
  if (!/^[\w\s:.*()?+[\]\\^$|/-]+$/.test(value)) refuse(`value '${value}' is invalid`)
  return { key, isEqual: operator === '==', value }
}

/** The keys that a swarm knows. No node meets a constraint with another key. */
const SUPPORTED_KEY = /^(node|engine)\.labels\..|^node\.(id|hostname|role|ip|platform\.(os|arch))$/i

/** Tells whether a node meets all constraints; undefined if that depends on something unknown. */
export function meetsConstraints(
  node: PlacementNode,
  constraints: readonly string[] = [],
): boolean | undefined {
  const answers = constraints.map(parseConstraint).map(({ key, isEqual, value }) => {
    if (!SUPPORTED_KEY.test(key)) return false
    const actual = findNodeAttribute(node, key)
    return actual === undefined ? undefined : (actual.toLowerCase() === value.toLowerCase()) === isEqual
  })
  if (answers.includes(false)) return false
  return answers.includes(undefined) ? undefined : true
}

/**
 * Counts how many of a service's tasks certainly cannot be placed on `nodes`. A global service is treated as needing one task,
 * and a job as needing no tasks.
 */
export function countUnplacedTasks(spec: ServiceSpec, nodes: readonly PlacementNode[]): number {
  const wanted = spec.Mode.Replicated?.Replicas ?? (spec.Mode.Global ? 1 : 0)
  return Math.max(0, wanted - listFittingNodes(spec, nodes).length * (getTasksPerNode(spec) ?? wanted))
}

export function listFittingNodes<Node extends PlacementNode>(
  spec: ServiceSpec,
  nodes: readonly Node[],
): Node[] {
  return nodes.filter(node => meetsConstraints(node, spec.TaskTemplate.Placement?.Constraints) !== false)
}

/**
 * Returns the maximum number of a service's tasks per node, or undefined if there is no limit. A port that is published in host
 * mode limits the service to one task per node.
 */
export function getTasksPerNode({ EndpointSpec, TaskTemplate }: ServiceSpec): number | undefined {
  const hasHostPort = EndpointSpec?.Ports?.some(port => port.PublishMode === 'host' && port.PublishedPort)
  return hasHostPort ? 1 : TaskTemplate.Placement?.MaxReplicas
}

/**
 * True if a `start-first` update has no room for its first new task, because every eligible node already runs
 * the maximum number of tasks.
 */
export function lacksSparePlace(spec: ServiceSpec, nodes: readonly PlacementNode[]): boolean {
  const [tasksPerNode, replicas] = [getTasksPerNode(spec), spec.Mode.Replicated?.Replicas]
  if (spec.UpdateConfig?.Order !== 'start-first' || tasksPerNode === undefined || replicas === 0) return false
  const isGlobal = replicas === undefined
  return isGlobal || replicas >= listFittingNodes(spec, nodes).length * tasksPerNode
}

/**
 * Returns the value of a node attribute such as `node.role`, or undefined if the value is unknown. `node.ip` is always unknown. A
 * label that is not set on the node has the value ''.
 */
function findNodeAttribute(node: PlacementNode, constraintKey: string): string | undefined {
  const [, owner, label] = /^(node|engine)\.labels\.(.+)$/i.exec(constraintKey) ?? []
  if (label !== undefined) {
    const knownLabels = owner?.toLowerCase() === 'node' ? node.labels : node.engineLabels
    return knownLabels && (getOwn(knownLabels, label) ?? '')
  }
  const { id, hostname, role, os, arch } = node
  const knownAttributes = { id, hostname, role, 'platform.os': os, 'platform.arch': arch }
  return getOwn(knownAttributes, constraintKey.toLowerCase().replace('node.', ''))
}
