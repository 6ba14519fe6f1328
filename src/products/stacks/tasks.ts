// Queries about the health of a stack's tasks. They all run the same command, and summarize the results of `judgeService`.
import { dirname } from 'node:path'
import { scriptCommand } from '../../os/scriptCall.ts'
import { getProperty, parseJson, requireStringArg } from '../../os/text.ts'
import type { Exit } from '../../plan/exit.ts'
import { type Fact, factKey, factQuery, type TypedQuery } from '../../plan/fact.ts'
import type { Check, HostName, Json } from '../../plan/step.ts'
import { nameUndoRecord } from '../../steps/kinds/undoRecord.ts'
import type { Placement } from './compose/spec.ts'
import { getStackFolder } from './declared.ts'
import {
  type Failure,
  isAlwaysRestarted,
  isJob,
  isReady,
  judgeService,
  type Service,
  type ServiceState,
  type Task,
  type Verdict,
} from './judge.ts'
import { parseApiLines } from './liveStack.ts'
import { listUsableNodes } from './nodes.ts'
import { tasksScript } from './scripts.ts'
import { imitateTasksScript } from './shortcuts.ts'

/**
 * The deployment progress of one service. Some fields are optional because data saved by earlier versions of runbook lacks them.
 */
export type Progress = {
  readonly state?: ServiceState
  readonly ready: boolean
  readonly wanted: number
  /** Number of healthy tasks with the service's present spec. */
  readonly running: number
  readonly finished?: number
  /** Number of healthy tasks that an update has not replaced yet. */
  readonly older?: number
  /** Number of tasks that were restarted after a crash, and have not been up long enough to count as `running`. */
  readonly restarted?: number
  /** The most recent task error. Set only while the service is not ready. */
  readonly error?: string
  /** True if a task has ended and the swarm will not restart it. */
  readonly isAbandoned?: true
  /** True if an update is stuck: old tasks still serve, but a new task has failed or fits on no node. */
  readonly isStalled?: true
  /** True while the swarm updates the service or rolls it back, and no new task has failed. */
  readonly isMoving?: true
  /** True if the service must be reverted to the spec of its old tasks before it is deployed again. */
  readonly needsRevert?: true
  /** The nodes on which a stopped task of this service might never be restarted, because of the service's restart policy. */
  readonly fragileOn?: readonly string[]
  /** For each task that should be running, its node and the placement constraints with which it was started. */
  readonly tasks?: readonly { readonly node: string; readonly placement: Json & Placement }[]
}

type ReleaseState = {
  readonly ready: boolean
  /**
   * True if it is useful and safe to deploy the stack again.
   * A redeployment can fix a failed service, but it may also stop the healthy tasks of other services.
   */
  readonly mayRetry: boolean
  /** True if the last deployment has started, but runbook has never seen its services become healthy. */
  readonly isUnfinished: boolean
}

type StackTasks = Partial<ReleaseState> & {
  readonly services: { readonly [name: string]: Progress }
  readonly ready: boolean
  /** True once the outcome of the deployment is known: either a service has failed, or all tasks have been stable for a while. */
  readonly settled: boolean
  /**
   * Why the last deployment failed, as `TASK-ID REASON`. The id is `-` if there is no task with logs. '' if nothing has failed.
   */
  readonly failure: string
  /** The reason why the services will not become ready without intervention, or '' if there is no such reason. */
  readonly obstacle?: string
  /**
   * The services that are not ready. This field and the following fields are space-separated lists, so that
   * shell scripts can read them.
   */
  readonly unready?: string
  /**
   * The services to revert before the next deployment, as `SERVICE=TASK-ID`. The id names a task that still runs the old spec.
   */
  readonly reverts?: string
  /** The services whose current update must finish before the next deployment starts. */
  readonly busy?: string
  /** The services for which a `start-first` update could get stuck. An undo updates them with `stop-first` instead. */
  readonly crowded?: string
  /** The services whose update is stuck. A service's name is followed by `=pending` if one of its tasks fits on no node. */
  readonly jams?: string
  /** The services with a task that the swarm has stopped restarting. Tasks of the latest deployment are ignored. */
  readonly revivals?: string
}

const describeSubject = (args: Json | undefined): string =>
  `the tasks of stack ${requireStringArg(args, 'stack')}`

export const tasksFact: Fact<StackTasks> = {
  name: 'stack.tasks',
  subject: describeSubject,
  about:
    "The progress of a stack's tasks, read on a manager, args {stack, services, isRestart, hasRunBefore}: null on a host that is not a manager, or {services: {name: {state, ready, wanted, running, finished, older, error, …}}, ready, settled, failure, …}. state: running, finished, starting, failing, crash-looping or unplaceable. ready: all tasks have their service's present spec, and are healthy or have finished. failure: why the last deployment has failed. settled: the deployment has failed, or the tasks have run for their `monitor` time. With isRestart, only crashes since a service's last change count. With hasRunBefore, a new service is watched no longer than an updated one.",
  scope: 'cluster',
  volatile: true,
  flickers: true,
  probe(args) {
    const stack = requireStringArg(args, 'stack')
    const undoRecords = dirname(nameUndoRecord('stack', stack, null))
    return {
      ...scriptCommand(tasksScript, 'runbook-stack-tasks', [stack, getStackFolder(stack), undoRecords]),
      shortcut: imitateTasksScript(stack, undoRecords),
    }
  },
  parse: parseStackTasks,
  reason(answer) {
    const unready = Object.entries(answer?.services ?? {}).filter(([, { ready }]) => !ready)
    const waiting = unready.find(([, { error }]) => error !== undefined) ?? unready[0]
    if (waiting) return `${waiting[0]}: ${describeProgress(waiting[1])}`
    return answer ? 'all are running; watching them for a few seconds' : undefined
  },
  findDeadEnd(check, facts) {
    const { obstacle = '' } = (facts.get(factKey(check)) ?? {}) as Partial<StackTasks>
    return obstacle === '' ? undefined : obstacle
  },
}

/**
 * Tells whether a stack is ready, for use in a step's postcondition. `tasksFact` cannot be used there, because it is marked
 * `volatile`, and the results of volatile queries are not saved in a plan.
 */
export const readyFact: Fact<boolean> = {
  name: 'stack.ready',
  subject: describeSubject,
  about: 'The field `ready` of `stack.tasks`, with the same args.',
  scope: 'cluster',
  flickers: true,
  probe: args => tasksFact.probe(args),
  parse(exit, args) {
    const answer = parseStackTasks(exit, args)
    return answer && answer.ready
  },
}

export const releaseFact: Fact<ReleaseState> = {
  name: 'stack.release',
  subject: describeSubject,
  about:
    "The state of a stack's last deployment, with the args of `stack.tasks`: {ready, mayRetry, isUnfinished}. mayRetry: deploying the same specs again may help a service, and stops no healthy task. isUnfinished: no run has yet seen the deployment succeed.",
  scope: 'cluster',
  flickers: true,
  probe: args => tasksFact.probe(args),
  parse(exit, args) {
    const answer = parseStackTasks(exit, args)
    return answer && { ready: answer.ready, mayRetry: answer.mayRetry, isUnfinished: answer.isUnfinished }
  },
}

const MISSING_SERVICE_VERDICT: Verdict = {
  ...{ state: 'failing', failure: { reason: 'does not exist' }, wanted: 1, finished: 0, restarted: 0 },
  ...{ running: [], older: [], live: [], abandoned: [], isSteady: false, mayNotRecoverAlone: true },
  ...{ isStalled: false, isMoving: false, isJammed: false, mayJam: false },
}

type JudgedService = Verdict & { readonly name: string; readonly spec: Service['Spec'] | undefined }

function parseStackTasks(exit: Exit, args: Json | undefined): Required<StackTasks> | null | undefined {
  const answers = parseApiLines(exit, 2)
  if (!answers) return answers
  const [apiServices, tasks] = answers as unknown as [readonly Service[], readonly Task[]]
  const [, , timesLine = '', unfinishedLine, nodesLine = ''] = exit.stdout.split('\n')
  const [nowMs = 0, deployedMs = 0] = timesLine.split(' ').map(text => 1000 * (Number.parseFloat(text) || 0))
  const hasRunBefore = getProperty(args, 'hasRunBefore') === true
  const circumstances = { nowMs, deployedMs, hasRunBefore, nodes: listUsableNodes(parseJson(nodesLine)) }
  // The swarm keeps a service's crashed tasks while the service is scaled to 0. When the service is started again, those old
  // crashes are irrelevant, so count crashes only from the service's last update.
  const getCircumstances = ({ UpdatedAt }: Service) =>
    getProperty(args, 'isRestart') === true && UpdatedAt
      ? { ...circumstances, deployedMs: Date.parse(UpdatedAt), hasRunBefore: true }
      : circumstances
  const tasksByService = Map.groupBy(tasks, task => task.ServiceID)
  const prefix = `${requireStringArg(args, 'stack')}_`
  const servicesByName = new Map(apiServices.map(service => [service.Spec.Name.replace(prefix, ''), service]))
  const names =
    (getProperty(args, 'services') as readonly string[] | undefined) ?? [...servicesByName.keys()].sort()
  const services = names.map(name => {
    const service = servicesByName.get(name)
    const verdict = service
      ? judgeService(service, tasksByService.get(service.ID) ?? [], getCircumstances(service))
      : MISSING_SERVICE_VERDICT
    return { name, spec: service?.Spec, ...verdict }
  })
  return {
    ...summarizeServices(services, unfinishedLine === 'unfinished'),
    ...listServicesForScripts(services, deployedMs),
  }
}

function summarizeServices(services: readonly JudgedService[], isMarkedUnfinished: boolean) {
  const lastingFailure = findFirstFailure(services, one => findOwnFailure(one, services))
  const failureOrRollback = findFirstFailure(services, one => one.rollback ?? findOwnFailure(one, services))
  const isOutcomeKnown = failureOrRollback !== undefined || services.every(({ isSteady }) => isSteady)
  return {
    services: Object.fromEntries(services.map(service => [service.name, toProgress(service)])),
    ready: services.every(isReady),
    settled: isOutcomeKnown,
    failure: failureOrRollback ? `${getTaskIdForLogs(failureOrRollback.task)} ${failureOrRollback.text}` : '',
    obstacle: lastingFailure?.text ?? '',
    mayRetry: mayRedeploymentHelp(services),
    isUnfinished: isMarkedUnfinished && !hasSwarmRolledBack(services),
  }
}

const hasSwarmRolledBack = (services: readonly Verdict[]): boolean =>
  services.some(({ rollback }) => rollback)

function mayRedeploymentHelp(services: readonly Verdict[]): boolean {
  const wouldStopHealthyTasks = services.some(isStalledByNewTasks)
  if (wouldStopHealthyTasks) return false
  // Redeploy after an automatic rollback, because only a deployment clears the rollback status.
  // That stale status would make runbook report the release as failed.
  const isStuckAfterRollback = hasSwarmRolledBack(services) && !services.every(isReady)
  return isStuckAfterRollback || services.some(({ mayNotRecoverAlone }) => mayNotRecoverAlone)
}

function getTaskIdForLogs(task: Task | undefined): string {
  const hasLogs = task && ['failed', 'complete'].includes(task.Status.State)
  return (hasLogs && task.ID) || '-'
}

function findFirstFailure(
  services: readonly JudgedService[],
  getFailure: (service: JudgedService) => Failure | undefined,
) {
  for (const service of services) {
    const { reason, task } = getFailure(service) ?? {}
    if (reason) return { task, text: `service ${service.name} ${reason}`.replaceAll('\n', ' ') }
  }
  return undefined
}

/**
 * Returns a service's failure. A crash loop is ignored if another service was still starting at the time, because the crashes may
 * have been caused by that missing dependency.
 */
function findOwnFailure({ state, failure }: Verdict, allServices: readonly Verdict[]): Failure | undefined {
  const crashedTask = state === 'crash-looping' && failure?.task
  const mayHaveLackedDependency =
    crashedTask && allServices.some(other => wasStillStarting(other, crashedTask.CreatedAt))
  return mayHaveLackedDependency ? undefined : failure
}

function wasStillStarting({ state, running }: Verdict, time: string): boolean {
  const cameUpLater = ({ UpdatedAt }: Task): boolean => Date.parse(UpdatedAt) > Date.parse(time)
  return state === 'starting' || (state === 'running' && running.some(cameUpLater))
}

function listServicesForScripts(services: readonly JudgedService[], deployedMs: number) {
  const joinNames = (isListed: (verdict: Verdict) => boolean, getSuffix = (_: Verdict) => ''): string =>
    services
      .flatMap(service => (service.spec && isListed(service) ? service.spec.Name + getSuffix(service) : []))
      .join(' ')
  const beganBeforeDeployment = ({ CreatedAt }: Task): boolean => Date.parse(CreatedAt) < deployedMs
  return {
    unready: joinNames(verdict => !isReady(verdict)),
    reverts: joinNames(needsRevert, ({ older }) => `=${older[0]?.ID ?? ''}`),
    busy: joinNames(({ beforeUpdate }) => beforeUpdate === 'wait'),
    crowded: joinNames(({ mayJam }) => mayJam),
    jams: joinNames(
      ({ isJammed }) => isJammed,
      ({ state }) => (state === 'unplaceable' ? '=pending' : ''),
    ),
    revivals: joinNames(({ isStalled, abandoned }) => !isStalled && abandoned.some(beganBeforeDeployment)),
  }
}

const needsRevert = ({ beforeUpdate }: Verdict): boolean => beforeUpdate === 'revert'

/**
 * True if an update is stuck because its new tasks are broken. Deploying the same spec again would just stop
 * more of the old tasks.
 */
const isStalledByNewTasks = ({ isStalled, isMoving, isJammed }: Verdict): boolean =>
  isStalled && !isMoving && !isJammed

function toProgress({ spec, ...verdict }: JudgedService): Progress {
  const { state, wanted, running, finished, older, restarted, error, live, abandoned, isMoving } = verdict
  const mayNotRestart = spec !== undefined && !isJob(spec) && !isAlwaysRestarted(spec)
  const tasks = live.map(task => ({
    node: task.NodeID ?? '',
    placement: (task.Spec.Placement ?? {}) as Json & Placement,
  }))
  return {
    ...{ state, ready: isReady(verdict), wanted, running: running.length, finished, older: older.length },
    ...(restarted > 0 && { restarted }),
    ...(error !== undefined && { error }),
    ...(abandoned.length > 0 && { isAbandoned: true }),
    ...(isStalledByNewTasks(verdict) && { isStalled: true }),
    ...(isMoving && { isMoving }),
    ...(needsRevert(verdict) && { needsRevert: true }),
    ...(mayNotRestart && { fragileOn: [...running, ...older].map(task => task.NodeID ?? '') }),
    ...(tasks.length > 0 && { tasks }),
  }
}

export function buildReadyCheck(query: TypedQuery<StackTasks>): Check {
  return { ...query, fact: readyFact.name, is: true }
}

export function buildReleaseCheck(query: TypedQuery<StackTasks>, is: Partial<ReleaseState>): Check {
  return { ...query, fact: releaseFact.name, is }
}

/** Counts the tasks that receive requests. This includes old and recently restarted tasks, which do not count as `running`. */
export const countServingTasks = ({ running, older = 0, restarted = 0 }: Progress): number =>
  running + older + restarted

export function describeProgress(progress: Progress): string {
  const { state, running, finished = 0, older = 0, restarted = 0, wanted, ready, error } = progress
  if (state === 'finished') return `${finished} of ${wanted} tasks have finished`
  const counts = [
    `${running + restarted} of ${wanted} tasks are running`,
    ...(restarted > 0 ? [`${restarted} of them restarted and are not yet stable`] : []),
    ...(finished > 0 ? [`${finished} have finished`] : []),
    ...(older > 0 ? [`${older} still run an earlier release`] : []),
  ]
  const note = error ?? (!ready && running >= wanted ? 'the update is not finished' : undefined)
  const label = state === 'crash-looping' ? 'in a crash loop: ' : ''
  return `${counts.join(', ')}${note === undefined ? '' : ` (${label}${note})`}`
}

/** @param services the services whose health to check; by default, all services of the stack */
export function tasksQuery(
  stack: string,
  manager: HostName,
  services?: readonly string[],
): TypedQuery<StackTasks> {
  return factQuery(tasksFact, manager, { stack, ...(services && { services }) })
}
