// The facts about a stack's tasks. They share one command, and sum up the verdicts on its services.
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

/** The progress of one service. Members that earlier versions did not save are optional. */
export type Progress = {
  readonly state?: ServiceState
  readonly ready: boolean
  readonly wanted: number
  /** Number of healthy tasks with the service's present spec. */
  readonly running: number
  readonly finished?: number
  /** Number of healthy tasks that an update has not replaced yet. */
  readonly older?: number
  /** Number of tasks that are up after a crash, but too briefly to count as `running`. */
  readonly restarted?: number
  /** The error of the newest task that has one, while the service is not ready. */
  readonly error?: string
  /** True if the swarm does not restart a task that has ended. */
  readonly isAbandoned?: true
  /** True while older tasks serve and a new one has failed or has no place. */
  readonly isStalled?: true
  /** True while the swarm updates the service or rolls it back, and no new task has failed. */
  readonly isMoving?: true
  /** True if the service goes back to the spec of its older tasks before it is deployed again. */
  readonly needsRevert?: true
  /** The nodes on which a task runs that the swarm may not restart. */
  readonly fragileOn?: readonly string[]
  /** The node of each task that is meant to run, and the placement that it was started with. */
  readonly tasks?: readonly { readonly node: string; readonly placement: Json & Placement }[]
}

type ReleaseState = {
  readonly ready: boolean
  /** True if deploying the same specs again may help a service, and stops no healthy task of another. */
  readonly mayRetry: boolean
  /** True if no run has seen the last deployment come up. */
  readonly isUnfinished: boolean
}

type StackTasks = Partial<ReleaseState> & {
  readonly services: { readonly [name: string]: Progress }
  readonly ready: boolean
  /** True if there is a failure, or all tasks have run for a while. */
  readonly settled: boolean
  /** A task's id or `-`, and why the last deployment has failed; or ''. */
  readonly failure: string
  /** Why the services do not become ready by themselves; or ''. */
  readonly obstacle?: string
  /** For scripts: the services that are not ready. */
  readonly unready?: string
  /** For scripts: `SERVICE=TASK` for each service that needs a revert, with one of its older tasks. */
  readonly reverts?: string
  /** For scripts: the services whose update must end before the next. */
  readonly busy?: string
  /** For scripts: the services that an undo updates with stop-first, so that they do not jam. */
  readonly crowded?: string
  /** For scripts: the services whose update the swarm does not finish, each with `=pending` if a task has no place. */
  readonly jams?: string
  /** For scripts: the services with a task that the swarm gave up before the last deployment. */
  readonly revivals?: string
}

const describeSubject = (args: Json | undefined): string =>
  `the tasks of stack ${requireStringArg(args, 'stack')}`

export const tasksFact: Fact<StackTasks> = {
  name: 'stack.tasks',
  subject: describeSubject,
  about:
    "How far a stack's tasks are, read on a manager, args {stack, services, isRestart, hasRunBefore}: null on a host that is no manager, or {services: {name: {state, ready, wanted, running, finished, older, error, …}}, ready, settled, failure, …}. state: running, finished, starting, failing, crash-looping or unplaceable. ready: all tasks have their service's present spec, and are healthy or have finished. failure: why the last deployment has failed. settled: it has failed, or the tasks have run for their `monitor` time. With isRestart, only crashes since a service's last change count. With hasRunBefore, a new service is watched no longer than an updated one.",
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
    const waiting = Object.entries(answer?.services ?? {}).find(([, { ready }]) => !ready)
    if (waiting) return `${waiting[0]}: ${describeProgress(waiting[1])}`
    return answer ? 'all run, and are watched for a few seconds' : undefined
  },
  findDeadEnd(check, facts) {
    const { obstacle = '' } = (facts.get(factKey(check)) ?? {}) as Partial<StackTasks>
    return obstacle === '' ? undefined : obstacle
  },
}

/** The readiness of a stack, for goals. They cannot use `tasksFact`, since a plan keeps no volatile answer. */
export const readyFact: Fact<boolean> = {
  name: 'stack.ready',
  subject: describeSubject,
  about: 'The member `ready` of `stack.tasks`, with the same args.',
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
    "The state of a stack's last deployment, with the args of `stack.tasks`: {ready, mayRetry, isUnfinished}. mayRetry: deploying the same specs again may help a service, and stops no healthy task. isUnfinished: no run has seen the deployment come up.",
  scope: 'cluster',
  flickers: true,
  probe: args => tasksFact.probe(args),
  parse(exit, args) {
    const answer = parseStackTasks(exit, args)
    return answer && { ready: answer.ready, mayRetry: answer.mayRetry, isUnfinished: answer.isUnfinished }
  },
}

const MISSING_SERVICE_VERDICT: Verdict = {
  ...{ state: 'failing', failure: { reason: 'is not there' }, wanted: 1, finished: 0, restarted: 0 },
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
  // The swarm keeps the crashed tasks of a service that is scaled to 0. They say nothing about its next start.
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
  // Only a deployment clears the state of a rollback by the swarm, which a wait for the release would take for its failure.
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

/** Returns a service's failure, unless it is a crash loop that may only have waited for another service to come up. */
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

/** True if the new tasks of a stalled update are at fault, so that the same spec would only stop more of the older ones. */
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

/** Counts the tasks that get requests, also those that a deployment does not accept yet. */
export const countServingTasks = ({ running, older = 0, restarted = 0 }: Progress): number =>
  running + older + restarted

export function describeProgress(progress: Progress): string {
  const { state, running, finished = 0, older = 0, restarted = 0, wanted, ready, error } = progress
  if (state === 'finished') return `${finished} of ${wanted} tasks have finished`
  const counts = [
    `${running + restarted} of ${wanted} tasks run`,
    ...(restarted > 0 ? [`${restarted} of them restarted and not yet stable`] : []),
    ...(finished > 0 ? [`${finished} have finished`] : []),
    ...(older > 0 ? [`${older} still run an earlier release`] : []),
  ]
  const note = error ?? (!ready && running >= wanted ? 'the update is not finished' : undefined)
  const label = state === 'crash-looping' ? 'in a crash loop: ' : ''
  return `${counts.join(', ')}${note === undefined ? '' : ` (${label}${note})`}`
}

/** @param services the services to judge; by default all that the stack has */
export function tasksQuery(
  stack: string,
  manager: HostName,
  services?: readonly string[],
): TypedQuery<StackTasks> {
  return factQuery(tasksFact, manager, { stack, ...(services && { services }) })
}
