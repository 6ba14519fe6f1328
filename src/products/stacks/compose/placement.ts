// Placement constraints, as the swarm's scheduler reads them.
import { getOwn } from '../../../plan/collections.ts'
import { refuse } from './refusal.ts'
import type { ServiceSpec, Texts } from './spec.ts'

/** What constraints can ask about a node. A member that is left out is not known. */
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
  const [key, value] = [
    text.slice(0, text.indexOf(operator)).trim(),
    text.slice(text.indexOf(operator) + 2).trim(),
  ]
  if (!/^[a-z_][\w.-]+$/i.test(key)) refuse(`key '${key}' is invalid`)
  if (!/^[\w\s:.*()?+[\]\\^$|/-]+$/.test(value)) refuse(`value '${value}' is invalid`)
  return { key, isEqual: operator === '==', value }
}

/** Tells whether a node meets all constraints; undefined if that depends on something unknown. */
export function meetsConstraints(
  node: PlacementNode,
  constraints: readonly string[] = [],
): boolean | undefined {
  const answers = constraints.map(parseConstraint).map(({ key, isEqual, value }) => {
    const actual = readAttribute(node, key)
    if (actual === null) return false
    return actual === undefined ? undefined : (actual.toLowerCase() === value.toLowerCase()) === isEqual
  })
  return answers.includes(false) ? false : answers.includes(undefined) ? undefined : true
}

/** Counts the tasks of a service that surely fit on none of `nodes`. A global service wants at least one, and a job none. */
export function countUnplacedTasks(
  { Mode, TaskTemplate }: ServiceSpec,
  nodes: readonly PlacementNode[],
): number {
  const { Constraints, MaxReplicas } = TaskTemplate.Placement ?? {}
  const wanted = Mode.Replicated?.Replicas ?? (Mode.Global ? 1 : 0)
  const fitting = nodes.filter(node => meetsConstraints(node, Constraints) !== false)
  return Math.max(0, wanted - fitting.length * (MaxReplicas ?? wanted))
}

/** Reads the attribute that a constraint names. Null for a key that a swarm does not know, which no node meets. */
function readAttribute(node: PlacementNode, key: string): string | null | undefined {
  const [, owner, label] = /^(node|engine)\.labels\.(.+)$/i.exec(key) ?? []
  if (label !== undefined) {
    const labels = owner?.toLowerCase() === 'node' ? node.labels : node.engineLabels
    return labels && (getOwn(labels, label) ?? '')
  }
  const [, name] = /^node\.(id|hostname|role|ip|platform\.os|platform\.arch)$/.exec(key.toLowerCase()) ?? []
  if (name === undefined) return null
  return name === 'ip'
    ? undefined
    : node[name.replace('platform.', '') as 'id' | 'hostname' | 'role' | 'os' | 'arch']
}
