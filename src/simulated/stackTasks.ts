// Simulates service updates and the resulting tasks. Tasks start after a few seconds on the nodes that meet the placement
// constraints. CPU and memory requirements are ignored.
import { canonicalJson } from '../plan/canonical.ts'
import { meetsConstraints, parseConstraint } from '../products/stacks/compose/placement.ts'
import { PIN, type ServiceSpec } from '../products/stacks/compose/spec.ts'
import type { Task } from '../products/stacks/judge.ts'
import type { Simulation } from '../simulator/simulation.ts'
import { getSwarms, isNodeUp, type SimulatedSwarm } from './state/docker.ts'
import type { SimulatedImages, SimulatedService } from './state/stacks.ts'

const TASKS_START_AFTER_MS = 8_000
/** Number of finished tasks that a swarm keeps in the history of each replica, in addition to the current task. */
const TASK_HISTORY = 4
const ERRORS: { readonly [behaviour: string]: string } = {
  missing: 'No such image',
  crashing: 'task: non-zero exit (1)',
  unhealthy: 'task: non-zero exit (137): dockerexec: unhealthy container',
}

export const mayHaveHandMadeSetup = ({ shared }: Simulation): boolean => shared['hasUnknownLabels'] === true

export const getImages = ({ shared }: Simulation): SimulatedImages =>
  (shared['images'] ?? {}) as SimulatedImages

const getBehaviour = (spec: ServiceSpec, simulation: Simulation): string =>
  getImages(simulation)[spec.TaskTemplate.ContainerSpec.Image] ?? ''
const isSame = (a: object, b: object): boolean => canonicalJson(a) === canonicalJson(b)

/**
 * True if a swarm would apply this update without restarting any task (see `IsTaskDirty` in SwarmKit). That holds for changes to
 * the service's labels and `UpdateConfig`, and for placement changes that the current nodes still satisfy.
 */
function updateRestartsNoTask(old: SimulatedService, spec: ServiceSpec, simulation: Simulation): boolean {
  const Placement = spec.TaskTemplate.Placement ?? {}
  const placed = { ...old.spec, TaskTemplate: { ...old.spec.TaskTemplate, Placement } }
  const ignored = { Labels: {}, UpdateConfig: {} }
  if (old.kept || old.endedOn || old.update || !isSame({ ...placed, ...ignored }, { ...spec, ...ignored }))
    return false
  return Object.values(getSwarms(simulation)).every(swarm => {
    const listNodes = (one: ServiceSpec) =>
      listTasks({ ...old, spec: one }, swarm, simulation).map(task => task.NodeID)
    return isSame(listNodes(old.spec), listNodes(spec))
  })
}

/**
 * Simulates a rolling update of a service. As on a real swarm, even an unchanged spec resumes a paused rollout.
 * A real swarm replaces tasks in any order. We simulate the worst case, and replace the healthy tasks first.
 */
export function updateService(
  old: SimulatedService | undefined,
  spec: ServiceSpec,
  simulation: Simulation,
): SimulatedService {
  const fresh = { spec, changedMs: simulation.clockMs }
  if (old === undefined) return fresh
  const isRepeat = isSame(old.spec, spec)
  if (isRepeat && old.kept === undefined)
    return { spec, changedMs: old.changedMs ?? 0, ...(old.endedOn && { endedOn: old.endedOn }) }
  if (updateRestartsNoTask(old, spec, simulation)) return { spec, changedMs: old.changedMs ?? 0 }
  const { FailureAction = 'pause', Order, Parallelism = 1 } = spec.UpdateConfig ?? {}
  const behaviour = getBehaviour(spec, simulation)
  const isEnding = behaviour in ERRORS || behaviour === 'ending'
  if (!isEnding || FailureAction === 'continue' || spec.Mode.Replicated === undefined) return fresh
  if (FailureAction === 'rollback')
    return { ...old, changedMs: simulation.clockMs, update: 'rollback_completed', undone: spec }
  const wasHealthy = !(getBehaviour(old.spec, simulation) in ERRORS)
  const had = old.kept ?? {
    spec: old.spec,
    count: wasHealthy ? (old.spec.Mode.Replicated?.Replicas ?? 0) : 0,
  }
  const count = had.count - (Order === 'start-first' && !isRepeat ? 0 : Parallelism || had.count)
  return { ...fresh, update: 'paused', ...(count > 0 && { kept: { ...had, count } }) }
}

function namesSimulatedHost(constraint: string, { hosts }: Simulation): boolean {
  const { key, value } = parseConstraint(constraint)
  return constraint.startsWith(PIN) || (key.toLowerCase() === 'node.hostname' && Object.hasOwn(hosts, value))
}

export function listTasks(
  { spec, changedMs = 0, kept, undone, endedOn = [], firstOn }: SimulatedService,
  swarm: SimulatedSwarm,
  simulation: Simulation,
): readonly Task[] {
  const { Placement: { Constraints, MaxReplicas = Infinity } = {}, RestartPolicy } = spec.TaskTemplate
  // Real nodes may have labels that we do not know. So when simulating an existing cluster, ignore unsatisfiable constraints.
  const constraints = Constraints?.filter(
    one =>
      !mayHaveHandMadeSetup(simulation) ||
      namesSimulatedHost(one, simulation) ||
      Object.entries(swarm.nodes).some(([id, node]) => meetsConstraints({ ...node, id }, [one]) !== false),
  )
  const nodes = Object.entries(swarm.nodes).flatMap(([id, node]) => {
    const fits = meetsConstraints({ ...node, id }, constraints) !== false
    return fits && node.availability === 'active' && isNodeUp(simulation, node) ? id : []
  })
  nodes.sort(
    (a, b) => Number(swarm.nodes[b]?.hostname === firstOn) - Number(swarm.nodes[a]?.hostname === firstOn),
  )
  const { Replicated, ReplicatedJob, GlobalJob } = spec.Mode
  const isJob = (ReplicatedJob ?? GlobalJob) !== undefined
  const count = Replicated?.Replicas ?? ReplicatedJob?.TotalCompletions ?? nodes.length
  const behaviour = getBehaviour(spec, simulation)
  return Array.from({ length: count }, (_, index): readonly Task[] => {
    const NodeID = nodes[index % nodes.length] ?? ''
    const task = (DesiredState: string, State: string, Err?: string, from = spec, atMs = changedMs): Task => {
      const [at, Slot] = [new Date(atMs).toISOString(), index + 1]
      const place = { ID: `${spec.Name}.${Slot}`, ServiceID: spec.Name, Slot, NodeID }
      const Status = { State, ...(Err && { Err }) }
      return { ...place, Spec: from.TaskTemplate, CreatedAt: at, UpdatedAt: at, DesiredState, Status }
    }
    const fail = (from: ServiceSpec, atMs: number): Task =>
      task('shutdown', 'failed', ERRORS[getBehaviour(from, simulation)], from, atMs)
    const listPresent = (): readonly Task[] => {
      if (nodes.length === 0 || index >= nodes.length * MaxReplicas)
        return [task('running', 'pending', 'no suitable node')]
      if (simulation.clockMs < changedMs + TASKS_START_AFTER_MS) return [task('running', 'starting')]
      if (behaviour in ERRORS)
        return RestartPolicy?.Condition === 'none'
          ? [fail(spec, changedMs)]
          : [task('ready', 'ready'), ...Array<Task>(TASK_HISTORY).fill(fail(spec, simulation.clockMs))]
      if (isJob) return [task('complete', 'complete')]
      const hasEnded = behaviour === 'ending' || endedOn.includes(NodeID)
      return [hasEnded ? task('shutdown', 'complete') : task('running', 'running')]
    }
    const hasOlder = kept !== undefined && index >= count - kept.count
    return [
      ...(hasOlder ? [task('running', 'running', undefined, kept.spec, 0)] : []),
      ...(hasOlder && index > 0 ? [] : listPresent()),
      ...(undone && index === 0 ? [fail(undone, changedMs)] : []),
    ]
  }).flat()
}
