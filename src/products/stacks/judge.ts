// Determines a service's health from its spec and its tasks. Deployments, rollbacks, backups and `runbook status` all use this.
// The rules follow swarmkit's `manager/orchestrator`: restart/restart.go, update/updater.go, and jobs/.
import { canonicalJson } from '../../plan/canonical.ts'
import { getTasksPerNode, listFittingNodes, type PlacementNode } from './compose/placement.ts'
import { hasMessage } from '../dockerMessages.ts'
import type { ServiceSpec } from './compose/spec.ts'

export interface Service {
  readonly ID: string
  readonly CreatedAt?: string
  readonly UpdatedAt?: string
  readonly Spec: ServiceSpec
  readonly UpdateStatus?: { readonly State?: string; readonly Message?: string }
  readonly JobStatus?: { readonly JobIteration?: { readonly Index?: number } }
}

/** A task with a health check is `running` only once that check has passed. */
export interface Task {
  readonly ID: string
  readonly ServiceID: string
  readonly Slot?: number
  readonly NodeID?: string
  readonly JobIteration?: { readonly Index?: number }
  readonly CreatedAt: string
  readonly UpdatedAt: string
  readonly DesiredState: string
  readonly Status: { readonly State: string; readonly Err?: string }
  readonly Spec: ServiceSpec['TaskTemplate']
}

export interface Circumstances {
  readonly nowMs: number
  /** Time of the stack's last deployment or rollback. Earlier crashes are not blamed on the current release. */
  readonly deployedMs: number
  /** True if the service is not new: it is being started again after a stop, or recreated by a restore. */
  readonly hasRunBefore?: boolean
  /** The nodes that are up and not drained. Needed only for a global service. */
  readonly nodes?: readonly PlacementNode[] | undefined
}

export type ServiceState = 'running' | 'finished' | 'starting' | 'failing' | 'crash-looping' | 'unplaceable'

export interface Failure {
  readonly reason: string
  readonly task?: Task | undefined
}

export interface Verdict {
  readonly state: ServiceState
  readonly failure?: Failure | undefined
  /** Set if the swarm has rolled back the last update. The other fields then describe the restored spec. */
  readonly rollback?: Failure | undefined
  readonly wanted: number
  readonly finished: number
  /** The healthy tasks with the present spec. */
  readonly running: readonly Task[]
  /** The healthy tasks that an update has not replaced yet. */
  readonly older: readonly Task[]
  /** Number of restarted tasks that are serving, but have not been up long enough to count as healthy. */
  readonly restarted: number
  /** The tasks that are running or starting. */
  readonly live: readonly Task[]
  /** The tasks that have ended and that the swarm will not restart, so that the service is missing replicas. */
  readonly abandoned: readonly Task[]
  /** The newest error of a task that is not healthy. */
  readonly error?: string | undefined
  /** True if all tasks have finished, or have run for a while. */
  readonly isSteady: boolean
  /** True if a task has crashed or the update is paused, so that waiting alone may not help. */
  readonly mayNotRecoverAlone: boolean
  /** True if old tasks still serve, but a new task is unhealthy. Every further update would stop another old task. */
  readonly isStalled: boolean
  /** True while the swarm updates the service or rolls it back, and no new task has failed. */
  readonly isMoving: boolean
  /**
   * True if an update is stuck although its new tasks are healthy.
   * Possible causes are an extra task left by `start-first`, and a brief conflict over a host port that paused the update.
   */
  readonly isJammed: boolean
  /** True if a `start-first` update could get stuck now, because crashed or old tasks may take the room that new tasks need. */
  readonly mayJam: boolean
  /** What to do before the next deployment: wait for the running update, or revert to the spec of the old tasks. */
  readonly beforeUpdate?: 'wait' | 'revert' | undefined
}

/** A slot is one replica of a service, or for a global service one node. `task` is the slot's task with the current spec. */
interface Slot {
  readonly state: 'running' | 'finished' | 'starting' | 'abandoned' | 'outdated'
  readonly task: Task | undefined
  /** True if this replica of the service has an extra task. An outdated task that was never assigned to a node does not count. */
  readonly hasSurplus: boolean
  /** The latest unbroken series of crashes, the newest first. */
  readonly allCrashes: readonly Task[]
  /** The crashes that belong to the current release: only tasks that were created after the last deployment count. */
  readonly crashes: readonly Task[]
}

/** How long a swarm monitors an updated task for crashes. Without a health check, the state `running` proves little by itself. */
const WATCH_MS = 5_000
/** How long runbook monitors a newly created service for crashes. The swarm itself monitors only updates. */
const NEW_SERVICE_WATCH_MS = 15_000
/** Number of crashes that make a crash loop. A few are normal, because a service may start before its dependencies. */
const MAX_CRASHES = 3
/** Crashes are slow if the tasks together ran this long. Two slow crashes count as a crash loop, to avoid waiting for a third. */
const SLOW_LOOP_MS = 20_000
/** A crash within this time is a crash on startup. The next task must run longer than the crashed task to count as healthy. */
const EARLY_CRASH_MS = 60_000
/** Age from which a crash no longer counts towards a crash loop. */
const CRASH_MEMORY_MS = 900_000
/** Maximum time to wait for a task to finish stopping before a failure is reported. */
const MAX_STOP_WAIT_MS = 20_000
const DEFAULT_STOP_NANOSECONDS = 10e9
const MEETS_NO_CONSTRAINTS = /\(scheduling constraints not satisfied on \d+ nodes?\)/

export const isReady = ({ state }: Pick<Verdict, 'state'>): boolean =>
  state === 'running' || state === 'finished'

export function judgeService(
  service: Service,
  allTasks: readonly Task[],
  circumstances: Circumstances,
): Verdict {
  const { Spec: spec, UpdateStatus: { State: updateState = '', Message: updateMessage = '' } = {} } = service
  const tasks = allTasks
    .filter(task => (task.JobIteration?.Index ?? 0) === (service.JobStatus?.JobIteration?.Index ?? 0))
    .toSorted((a, b) => Date.parse(b.CreatedAt) - Date.parse(a.CreatedAt))
  const isPaused = updateState.endsWith('paused')
  const isUpdating = updateState === 'updating' || updateState === 'rollback_started'
  const slots = groupByCurrentSlot(spec, tasks, circumstances).map(slot =>
    judgeSlot(spec, slot, circumstances),
  )
  const listTasks = (state: Slot['state']) => slots.flatMap(slot => (slot.state === state && slot.task) || [])
  const [running, finished, abandoned] = [listTasks('running'), listTasks('finished'), listTasks('abandoned')]
  const unhealthySlots = slots.filter(({ state }) => state === 'starting' || state === 'abandoned')
  const crashes = unhealthySlots.flatMap(slot => slot.crashes)
  const live = tasks.filter(isLive)
  const wanted = spec.Mode.Replicated?.Replicas ?? spec.Mode.ReplicatedJob?.TotalCompletions ?? slots.length
  const isComplete = running.length + finished.length >= wanted && live.length === running.length
  const isDone = isComplete && !isUpdating
  // Outdated constraints matter only during an update. The swarm keeps a task as long as its node meets the new constraints.
  const isReplaceable = (task: Task): boolean =>
    !hasTemplateOf(spec, task) || ((isUpdating || isPaused) && !hasPlacementOf(spec, task))
  const older = isComplete ? [] : live.filter(task => isUp(task) && isReplaceable(task))
  const updatedTasks = running.filter(task => !older.includes(task))
  const unplacedTask = findUnplacedTask(spec, tasks, circumstances)
  const hasEndedTask = crashes.length + abandoned.length > 0
  const isStalled = older.length > 0 && unhealthySlots.length > 0
  const isMoving = (isUpdating || older.length > 0) && !isPaused && !hasEndedTask && !unplacedTask
  // An extra task can take the room that another replica's new task needs. The swarm then waits for that new task forever.
  const isBlockedBySurplus =
    slots.some(({ state, hasSurplus }) => state === 'running' && hasSurplus) &&
    (unplacedTask !== undefined || (!isMoving && live.every(isUp)))
  const crashedSlots = slots.filter(slot => slot.crashes.length > 0)
  const isPausedByPortClash = crashedSlots.length > 0 && crashedSlots.every(hasOnlyPortClash)
  const isJammed =
    !isDone &&
    !hasEndedTask &&
    (isPaused ? isPausedByPortClash && unhealthySlots.length === 0 : isBlockedBySurplus)

  const choosePreparation = (): Verdict['beforeUpdate'] => {
    const isReplacing = isMoving && older.length + unhealthySlots.length > 0
    if (isReplacing && updateState === 'rollback_started') return 'wait'
    if (isStalled && updatedTasks.length === 0) return 'revert'
    // A replica that has both an old and a new task takes up two places on the nodes. Another update would add a third task.
    if (!mayRunOutOfPlaces(spec) || older.length === 0) return undefined
    if (isReplacing) return 'wait'
    return live.length > wanted ? 'revert' : undefined
  }
  const tasksOfRelease = tasks.filter(task => beganSinceDeployment(task, circumstances))
  /** Explains why the swarm has paused or rolled back an update. The swarm's own message gives just a task id. */
  const explainHalt = (problem: string): Failure => {
    const task =
      tasksOfRelease.find(one => isCrash(spec, one, circumstances)) ??
      tasks.find(({ ID }) => updateMessage.split(' ').includes(ID))
    return { reason: `${problem}: ${task ? describeEnd(spec, task) : updateMessage}`, task }
  }
  const findTrouble = (): Pick<Verdict, 'state' | 'failure'> => {
    const reportFailure = (state: ServiceState, problem: string, task: Task) => ({
      state,
      failure: { reason: `${problem}: ${describeEnd(spec, task)}`, task },
    })
    const seriousCrashes = unhealthySlots.flatMap(slot => (hasOnlyPortClash(slot) ? [] : slot.crashes))
    const crash = seriousCrashes[0] ?? abandoned[0]
    const taskWithoutImage = crashes.find(lacksImage)
    const lastCrashOfLoop = unhealthySlots.find(slot => isCrashLoop(slot, circumstances))?.allCrashes[0]
    // The swarm may have begun to stop the next task before it paused. Wait until that task is gone to see the full damage.
    if (isPaused && tasks.some(task => isStopping(task, circumstances))) return { state: 'starting' }
    if (isPaused && crash)
      return reportFailure('failing', 'has failed, and the swarm has paused its update', crash)
    if (isPaused && unhealthySlots.length === 0)
      return {
        state: 'failing',
        failure: explainHalt('is partly updated, and its paused update can be resumed'),
      }
    if (unplacedTask) return reportFailure('unplaceable', 'cannot be placed', unplacedTask)
    if (taskWithoutImage) return reportFailure('failing', 'cannot get its image', taskWithoutImage)
    if (lastCrashOfLoop) return reportFailure('crash-looping', 'keeps failing', lastCrashOfLoop)
    if (abandoned[0])
      return reportFailure('failing', 'has stopped, and the swarm does not restart it', abandoned[0])
    if (isJammed)
      return { state: 'failing', failure: { reason: 'has surplus tasks, which the swarm does not stop' } }
    return { state: 'starting' }
  }
  const taskWithError =
    live.find(task => task.Status.Err) ?? crashes[0] ?? abandoned[0] ?? tasksOfRelease.find(wasEndedByEngine)
  return {
    ...(isDone ? { state: running.length === 0 && wanted > 0 ? 'finished' : 'running' } : findTrouble()),
    rollback: updateState.startsWith('rollback') ? explainHalt('is rolled back by the swarm') : undefined,
    wanted,
    finished: finished.length,
    running: updatedTasks,
    older,
    restarted: unhealthySlots.filter(slot => isServing(slot, circumstances)).length,
    live,
    abandoned: isDone ? [] : abandoned,
    error: isDone ? undefined : taskWithError && describeEnd(spec, taskWithError),
    isSteady: isDone && slots.every(slot => hasRunLongEnough(service, slot, circumstances)),
    mayNotRecoverAlone: !isDone && (isPaused || hasEndedTask || isJammed),
    isStalled,
    isMoving,
    isJammed,
    mayJam: hasEndedTask || (mayRunOutOfPlaces(spec) && older.length > 0),
    beforeUpdate: choosePreparation(),
  }
}

function groupByCurrentSlot(spec: ServiceSpec, tasks: readonly Task[], { nodes }: Circumstances) {
  const isGlobal = (spec.Mode.Global ?? spec.Mode.GlobalJob) !== undefined
  const fittingNodes = nodes && listFittingNodes(spec, nodes)
  const isOnFittingNode = (task: Task): boolean => fittingNodes?.some(({ id }) => id === task.NodeID) ?? true
  const isWanted = (task: Task): boolean =>
    task.DesiredState !== 'remove' && (!isGlobal || isOnFittingNode(task))
  const getSlotKey = (task: Task): string => String(isGlobal ? task.NodeID : (task.Slot ?? 0))
  const isStillPartOfService = (slot: readonly Task[]): boolean => slot.some(isLive) || slot.every(isWanted)
  return [...Map.groupBy(tasks, getSlotKey).values()].filter(isStillPartOfService)
}

/** @param tasks the newest first */
function judgeSlot(spec: ServiceSpec, tasks: readonly Task[], circumstances: Circumstances): Slot {
  const live = tasks.filter(isLive)
  const liveOrNewest = live.length > 0 ? live : tasks.slice(0, 1)
  const currentTasks = liveOrNewest.filter(candidate => hasTemplateOf(spec, candidate))
  const task = currentTasks.find(isUp) ?? currentTasks[0]
  const hasSurplus = live.some(
    candidate =>
      candidate !== task && (candidate.Status.State !== 'pending' || currentTasks.includes(candidate)),
  )
  const ended = listRecentTasks(tasks, circumstances).filter(candidate => !isLive(candidate))
  const firstNonCrashIndex = ended.findIndex(
    candidate => !hasTemplateOf(spec, candidate) || !isCrash(spec, candidate, circumstances),
  )
  const allCrashes = ended.slice(0, firstNonCrashIndex < 0 ? undefined : firstNonCrashIndex)
  const crashes = allCrashes.filter(candidate => beganSinceDeployment(candidate, circumstances))
  const judgeState = (): Slot['state'] => {
    if (task === undefined) return crashes.length > 0 ? 'starting' : 'outdated'
    if (task.Status.State === 'complete' && mayFinish(spec)) return 'finished'
    if (!isLive(task)) return willNotBeRestarted(spec, task) ? 'abandoned' : 'starting'
    const hasOutlivedCrashes = getUptimeMs(task, circumstances) >= getRequiredUptimeMs(allCrashes)
    return isUp(task) && hasOutlivedCrashes ? 'running' : 'starting'
  }
  return { state: judgeState(), task, hasSurplus, allCrashes, crashes }
}

/**
 * Drops the tasks of a slot that were replaced long ago. This uses `CreatedAt`, since `UpdatedAt` changes when a node reconnects.
 * @param tasks the newest first
 */
function listRecentTasks(tasks: readonly Task[], { nowMs }: Circumstances): readonly Task[] {
  const firstOldIndex = tasks.findIndex(({ CreatedAt }) => nowMs - Date.parse(CreatedAt) >= CRASH_MEMORY_MS)
  return firstOldIndex < 0 ? tasks : tasks.slice(0, firstOldIndex + 1)
}

const ENDED_STATES = ['complete', 'failed', 'rejected', 'shutdown', 'orphaned']

const isLive = ({ DesiredState, Status }: Task): boolean =>
  ['ready', 'running', 'complete'].includes(DesiredState) && !ENDED_STATES.includes(Status.State)
const isUp = ({ DesiredState, Status }: Task): boolean =>
  DesiredState === 'running' && Status.State === 'running'
const lacksImage = ({ Status }: Task): boolean =>
  Status.State === 'rejected' && hasMessage('pullFailed', Status.Err ?? '')

export const isJob = ({ Mode }: ServiceSpec): boolean => (Mode.ReplicatedJob ?? Mode.GlobalJob) !== undefined

export const startsFirst = ({ UpdateConfig }: ServiceSpec): boolean => UpdateConfig?.Order === 'start-first'

/** True if an update may find no room for new tasks: it uses `start-first`, and the number of tasks per node is limited. */
export const mayRunOutOfPlaces = (spec: ServiceSpec): boolean =>
  startsFirst(spec) && getTasksPerNode(spec) !== undefined

function readRestartPolicy({ TaskTemplate }: ServiceSpec) {
  const { Condition = 'any', MaxAttempts = 0 } = TaskTemplate.RestartPolicy ?? {}
  return { condition: Condition, isLimited: MaxAttempts > 0 }
}

/** True if the swarm replaces a task however it has ended. */
export function isAlwaysRestarted(spec: ServiceSpec): boolean {
  const { condition, isLimited } = readRestartPolicy(spec)
  return condition === 'any' && !isLimited
}

function willNotBeRestarted(spec: ServiceSpec, { DesiredState, Status }: Task): boolean {
  const { condition, isLimited } = readRestartPolicy(spec)
  const forbidsRestart = condition === 'none' || (condition === 'on-failure' && Status.State === 'complete')
  // The swarm creates a replacement as soon as it shuts down a task. If the newest task is shut down, the swarm has given up.
  const hasUsedUpAttempts = isLimited && DesiredState === 'shutdown'
  return forbidsRestart || hasUsedUpAttempts
}

export function hasHealthCheck({ TaskTemplate: { ContainerSpec } }: ServiceSpec): boolean {
  return ContainerSpec.Healthcheck !== undefined && ContainerSpec.Healthcheck.Test?.[0] !== 'NONE'
}

/** True if the service may exit for good, like a job. A service with a port or a health check counts as a server, and may not. */
export function mayFinish(spec: ServiceSpec): boolean {
  const isServer = hasHealthCheck(spec) || (spec.EndpointSpec?.Ports ?? []).length > 0
  return isJob(spec) || (readRestartPolicy(spec).condition !== 'any' && !isServer)
}

const beganSinceDeployment = ({ CreatedAt }: Task, { deployedMs }: Circumstances): boolean =>
  Date.parse(CreatedAt) >= deployedMs

function isCrash(spec: ServiceSpec, task: Task, { nowMs }: Circumstances): boolean {
  const { State: state } = task.Status
  const isRecent = nowMs - Date.parse(task.UpdatedAt) < CRASH_MEMORY_MS
  const hasFailed = state === 'failed' || state === 'rejected' || (state === 'complete' && !mayFinish(spec))
  return isRecent && hasFailed && !wasEndedByEngine(task)
}

/** True if the task failed because Docker was restarting: its container was lost, or the node had not rejoined the swarm yet. */
const wasEndedByEngine = ({ Status: { Err = '' } }: Task): boolean =>
  hasMessage('noContainer', Err) || hasMessage('swarmInactive', Err)

/** True if the only crash was a port conflict. The swarm may start a task before the previous task has released its port. */
const hasOnlyPortClash = ({ crashes }: Slot): boolean =>
  crashes.length === 1 && /port is already allocated/.test(crashes[0]?.Status.Err ?? '')

const getUptimeMs = ({ UpdatedAt }: Task, { nowMs }: Circumstances): number => nowMs - Date.parse(UpdatedAt)

const listEarlyCrashLifetimesMs = (crashes: readonly Task[]): readonly number[] =>
  crashes
    .map(({ CreatedAt, UpdatedAt }) => Date.parse(UpdatedAt) - Date.parse(CreatedAt))
    .filter(lifeMs => lifeMs <= EARLY_CRASH_MS)

/** Returns how long a restarted task must run to count as healthy. It must outlast the tasks that crashed on startup. */
const getRequiredUptimeMs = (crashes: readonly Task[]): number =>
  Math.max(-Infinity, ...listEarlyCrashLifetimesMs(crashes))

/** True if a replica keeps crashing since the last deployment. Fewer crashes are needed if each crash takes a long time. */
function isCrashLoop({ allCrashes, crashes }: Slot, { deployedMs }: Circumstances): boolean {
  const lifetimesMs = listEarlyCrashLifetimesMs(allCrashes)
  const isSlowLoop = lifetimesMs.length > 1 && lifetimesMs.reduce((sum, ms) => sum + ms) > SLOW_LOOP_MS
  const hasCrashedSinceDeployment = Date.parse(allCrashes[0]?.UpdatedAt ?? '') >= deployedMs
  return crashes.length >= MAX_CRASHES || (isSlowLoop && hasCrashedSinceDeployment)
}

/**
 * True if a replica's task answers clients. A task in a crash loop counts too once it has been up for a few seconds, because
 * repeated restarts of Docker can look like a crash loop.
 */
function isServing(slot: Slot, circumstances: Circumstances): boolean {
  if (slot.task === undefined || !isUp(slot.task)) return false
  return !isCrashLoop(slot, circumstances) || getUptimeMs(slot.task, circumstances) >= WATCH_MS
}

/** True if a task has run long enough to be trusted: for the service's `monitor` time, and longer than any task that crashed. */
function hasRunLongEnough(service: Service, slot: Slot, circumstances: Circumstances): boolean {
  const { state, task, allCrashes } = slot
  const hasNothingToWatch = state !== 'running' || task === undefined
  if (hasNothingToWatch) return true
  // A known service that has passed its health check without a crash needs less monitoring, so its startup time counts too.
  const hasProvenItself =
    circumstances.hasRunBefore && hasHealthCheck(service.Spec) && allCrashes.length === 0
  if (hasProvenItself && !service.Spec.UpdateConfig?.Monitor)
    return circumstances.nowMs - Date.parse(task.CreatedAt) >= WATCH_MS
  const longestLifeBeforeCrashMs = Math.max(0, getRequiredUptimeMs(allCrashes))
  const neededUptimeMs = Math.max(getMonitorMs(service, circumstances), longestLifeBeforeCrashMs + WATCH_MS)
  return getUptimeMs(task, circumstances) >= neededUptimeMs
}

function getMonitorMs(
  { Spec, CreatedAt = '' }: Service,
  { deployedMs, hasRunBefore }: Circumstances,
): number {
  const isNewService = !hasRunBefore && Date.parse(CreatedAt) >= deployedMs
  const defaultMs = isNewService ? NEW_SERVICE_WATCH_MS : WATCH_MS
  const configuredMs = (Spec.UpdateConfig?.Monitor ?? 0) / 1e6
  const longestUsefulMs = EARLY_CRASH_MS
  return Math.min(configuredMs || defaultMs, longestUsefulMs)
}

/** Describes why a task has ended. Exit code 0 can mean that the container was stopped because its health check failed. */
function describeEnd(spec: ServiceSpec, { Status: { State, Err } }: Task): string {
  if (State !== 'complete') return Err ?? 'its task was shut down'
  return `its task ended with exit code 0${hasHealthCheck(spec) ? ', as it may when its health check fails' : ''}`
}

/** True if a task has the service's current template. Placement is ignored, since changing it does not always replace a task. */
function hasTemplateOf({ TaskTemplate }: ServiceSpec, { Spec }: Task): boolean {
  const serialize = (template: object) => canonicalJson({ ...template, Placement: null, Runtime: null })
  return serialize(TaskTemplate) === serialize(Spec)
}

function hasPlacementOf({ TaskTemplate }: ServiceSpec, { Spec }: Task): boolean {
  return canonicalJson({ ...TaskTemplate.Placement }) === canonicalJson({ ...Spec.Placement })
}

function getStopGraceMs({ TaskTemplate }: ServiceSpec): number {
  return Number(TaskTemplate.ContainerSpec['StopGracePeriod'] ?? DEFAULT_STOP_NANOSECONDS) / 1e6
}

/** True while a task shuts down. The time is limited, because grace periods may be long and tasks on dead nodes never stop. */
function isStopping(task: Task, { nowMs }: Circumstances): boolean {
  const isOverdue = nowMs - Date.parse(task.UpdatedAt) > MAX_STOP_WAIT_MS
  return task.DesiredState === 'shutdown' && task.Status.State === 'running' && !isOverdue
}

/**
 * Finds a task of the current spec that fits on no node. A new task gets extra time while an old task is stopping, because that
 * may free a port or memory. There is no extra time if no node meets the constraints.
 */
function findUnplacedTask(
  spec: ServiceSpec,
  tasks: readonly Task[],
  { nowMs, deployedMs }: Circumstances,
): Task | undefined {
  const changeTimesMs = tasks.map(task => {
    if (isLive(task)) return Date.parse(task.CreatedAt)
    return Date.parse(task.UpdatedAt) + (task.Status.State === 'running' ? getStopGraceMs(spec) : 0)
  })
  const isOverdue = ({ CreatedAt, Status }: Task): boolean => {
    const waitStartsMs = MEETS_NO_CONSTRAINTS.test(Status.Err ?? '') ? [Date.parse(CreatedAt)] : changeTimesMs
    return nowMs >= Math.max(deployedMs, ...waitStartsMs) + WATCH_MS
  }
  return tasks
    .filter(task => isLive(task) && hasTemplateOf(spec, task) && hasPlacementOf(spec, task))
    .filter(
      ({ DesiredState, Status }) => DesiredState !== 'ready' && Status.State === 'pending' && Status.Err,
    )
    .find(isOverdue)
}
