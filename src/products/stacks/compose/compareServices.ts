// Tells what a swarm does when a service gets a new spec. It replaces each task whose template or endpoint differs from the new one.
import { type Change, describeChanges } from './describeChanges.ts'
import { meetsConstraints, type PlacementNode } from './placement.ts'
import { isSameJson, normalizeSpec, type Placement, type ServiceSpec } from './spec.ts'

/** A task that should run. It keeps the placement that it was started with. */
export interface RunningTask {
  readonly placement: Placement | undefined
  readonly node: PlacementNode
}

export interface ServiceDifference {
  readonly changes: readonly Change[]
  /** Whether tasks are replaced. Undefined if that depends on the nodes that they run on, which are not known. */
  readonly restarts: boolean | undefined
  /** The number of tasks that are replaced at a time; 0 for all. */
  readonly atOnce: number
  /** Whether there is a moment without a task. */
  readonly away: boolean
  /** Docker's reason for refusing the update. */
  readonly refusal?: string
}

/** Compares two results of `normalizeSpec`. Without the running `tasks`, a change of constraints may or may not restart them. */
export function compareServices(
  old: ServiceSpec,
  next: ServiceSpec,
  tasks?: readonly RunningTask[],
): ServiceDifference {
  const changes = describeChanges(old, next)
  const [oldMode = '', mode = ''] = [old, next].map(spec => Object.keys(spec.Mode)[0])
  if (oldMode !== mode)
    return { changes, restarts: false, atOnce: 0, away: false, refusal: 'service mode change is not allowed' }
  // Any update runs a job again.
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
  const which = dependsOnNodes ? 'tasks on nodes that no longer fit restart' : 'tasks restart'
  const pace = atOnce === 0 ? 'all at once' : `${atOnce} at a time`
  const downtime = `; the service ${dependsOnNodes ? 'may be' : 'is'} away meanwhile`
  return `${which} ${pace}${hasDowntime ? downtime : ''}`
}

/** Follows swarmkit's `IsTaskDirty`: a task whose placement alone differs stays if its node fits, even if the ports change too. */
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
