// Predicts what a swarm does when a service gets a new spec. The swarm replaces each task whose template or endpoint has changed.
import { type Change, describeChanges } from './describeChanges.ts'
import { meetsConstraints, type PlacementNode } from './placement.ts'
import { isSameJson, normalizeSpec, type Placement, type ServiceSpec } from './spec.ts'

/** A task that should be running. `placement` holds the constraints that the service had when the task was started. */
export interface RunningTask {
  readonly placement: Placement | undefined
  readonly node: PlacementNode
}

export interface ServiceDifference {
  readonly changes: readonly Change[]
  /** True if the update replaces tasks. Undefined if that cannot be told without knowing the tasks' nodes. */
  readonly restarts: boolean | undefined
  /** The number of tasks that are replaced at a time; 0 for all. */
  readonly atOnce: number
  /** True if the service has downtime, because at some point during the update no task is running. */
  readonly away: boolean
  /** Docker's reason for refusing the update. */
  readonly refusal?: string
}

/**
 * Predicts the effect of updating a service from `old` to `next`. Both specs must come from `normalizeSpec`. Without `tasks`, it
 * is unknown whether changed constraints restart any task.
 */
export function compareServices(
  old: ServiceSpec,
  next: ServiceSpec,
  tasks?: readonly RunningTask[],
): ServiceDifference {
  const changes = describeChanges(old, next)
  const [oldMode = '', mode = ''] = [old, next].map(spec => Object.keys(spec.Mode)[0])
  if (oldMode !== mode)
    return { changes, restarts: false, atOnce: 0, away: false, refusal: 'service mode change is not allowed' }
  // The swarm runs a job again whenever its spec changes in any way.
  if (mode.endsWith('Job')) return { changes, restarts: changes.length > 0, atOnce: 0, away: false }

  const [oldReplicas, newReplicas] = [old, next].map(spec => spec.Mode.Replicated?.Replicas)
  const staying = Math.min(tasks?.length ?? Infinity, oldReplicas ?? Infinity, newReplicas ?? Infinity)
  const known = tasks ?? [{ placement: old.TaskTemplate.Placement, node: {} }]
  const dirty =
    changes.length === 0 || staying === 0 ? [] : known.map(task => wouldSwarmReplaceTask(task, old, next))
  const restarts = dirty.includes(true) || (dirty.includes(undefined) ? undefined : false)
  const { Parallelism: atOnce = 0, Order } = next.UpdateConfig ?? { Parallelism: 1 }
  const stopsAll = Order !== 'start-first' && (atOnce === 0 || atOnce >= staying) && !dirty.includes(false)
  const scalesToZero = newReplicas === 0 && oldReplicas !== 0
  return { changes, restarts, atOnce, away: (restarts !== false && stopsAll) || scalesToZero }
}

export function describeRestart({ restarts, atOnce, away: hasDowntime }: ServiceDifference): string {
  if (restarts === false) return hasDowntime ? 'all tasks stop' : 'no task restarts'
  const dependsOnNodes = restarts === undefined
  const which = dependsOnNodes ? 'tasks restart on nodes that no longer match' : 'tasks restart'
  const pace = atOnce === 0 ? 'all at once' : `${atOnce} at a time`
  const downtime = `; the service ${dependsOnNodes ? 'may be' : 'is'} down meanwhile`
  return `${which} ${pace}${hasDowntime ? downtime : ''}`
}

/**
 * Follows swarmkit's `IsTaskDirty`. When the constraints are the only change to the task template, the swarm keeps each task
 * whose node meets the new constraints. It does so even if the service's ports change in the same update.
 */
function wouldSwarmReplaceTask(task: RunningTask, old: ServiceSpec, next: ServiceSpec): boolean | undefined {
  const withoutPlacement = ({ TaskTemplate }: ServiceSpec) => ({ ...TaskTemplate, Placement: undefined })
  const changesTaskTemplate = !isSameJson(withoutPlacement(old), withoutPlacement(next))
  if (changesTaskTemplate) return true
  const { Placement: newPlacement } = next.TaskTemplate
  const changesPlacement = !isSameJson(normalizePlacement(task.placement ?? {}, old), newPlacement)
  if (changesPlacement) return violatesPlacement(task.node, newPlacement)
  const changesPorts = !isSameJson(old.EndpointSpec, next.EndpointSpec)
  return changesPorts
}

const normalizePlacement = (Placement: Placement, spec: ServiceSpec): Placement | undefined =>
  normalizeSpec({ ...spec, TaskTemplate: { ...spec.TaskTemplate, Placement } }).TaskTemplate.Placement

function violatesPlacement(node: PlacementNode, placement: Placement | undefined): boolean | undefined {
  const fitsIfKnown = meetsConstraints(node, placement?.Constraints)
  return fitsIfKnown === undefined ? undefined : !fitsIfKnown
}
