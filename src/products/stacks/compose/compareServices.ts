// Tells what a swarm does when a service gets a new spec. It replaces each task whose template or endpoint differs from the new one.
import { canonicalJson } from '../../../plan/canonical.ts'
import { type Change, describeChanges } from './describeChanges.ts'
import { meetsConstraints, type PlacementNode } from './placement.ts'
import { normalizeSpec, type Placement, type ServiceSpec } from './spec.ts'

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

  const [had, gets] = [old, next].map(spec => spec.Mode.Replicated?.Replicas)
  const staying = Math.min(tasks?.length ?? Infinity, had ?? Infinity, gets ?? Infinity)
  const known = tasks ?? [{ placement: old.TaskTemplate.Placement, node: {} }]
  const dirty = changes.length === 0 || staying === 0 ? [] : known.map(task => isTaskDirty(task, old, next))
  const restarts = dirty.includes(true) ? true : dirty.includes(undefined) ? undefined : false
  const { Parallelism: atOnce = 0, Order } = next.UpdateConfig ?? { Parallelism: 1 }
  const stopsAll = Order !== 'start-first' && (atOnce === 0 || atOnce >= staying) && !dirty.includes(false)
  return { changes, restarts, atOnce, away: (restarts !== false && stopsAll) || (gets === 0 && had !== 0) }
}

/** Says in a few words what an update means for the tasks and their clients. */
export function describeRestart({ restarts, atOnce, away }: ServiceDifference): string {
  if (restarts === false) return away ? 'all tasks stop' : 'no task restarts'
  const which = restarts ? 'tasks restart' : 'tasks on nodes that no longer fit restart'
  const pace = atOnce === 0 ? 'all at once' : `${atOnce} at a time`
  return `${which} ${pace}${away ? `; the service ${restarts ? 'is' : 'may be'} away meanwhile` : ''}`
}

const isSame = (a: unknown, b: unknown): boolean => canonicalJson([a ?? null]) === canonicalJson([b ?? null])

/** Follows swarmkit's `IsTaskDirty`: a task whose placement alone differs stays if its node fits, even if the ports change too. */
function isTaskDirty(task: RunningTask, old: ServiceSpec, next: ServiceSpec) {
  const { Placement: placement, ...template } = next.TaskTemplate
  if (!isSame({ ...old.TaskTemplate, Placement: undefined }, template)) return true
  const started = normalizeSpec({ ...old, TaskTemplate: { ...template, Placement: task.placement ?? {} } })
  if (isSame(started.TaskTemplate.Placement, placement)) return !isSame(old.EndpointSpec, next.EndpointSpec)
  const fits = meetsConstraints(task.node, placement?.Constraints)
  return fits === undefined ? undefined : !fits
}
