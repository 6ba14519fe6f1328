// Tells from a stack's tasks whether its services run as their specs say, or have failed.
// A task with a health check is `running` only once that check has passed.
import { scriptCommand } from '../../os/scriptCall.ts'
import { getProperty, requireStringArg } from '../../os/text.ts'
import { canonicalJson } from '../../plan/canonical.ts'
import { groupByKey } from '../../plan/collections.ts'
import { type Fact, factQuery, type TypedQuery } from '../../plan/fact.ts'
import type { Check, HostName, Json } from '../../plan/step.ts'
import type { Placement, ServiceSpec } from './compose/spec.ts'
import { getStackFolder } from './declared.ts'
import { tasksScript } from './scripts.ts'
import { parseApiLines } from './liveStack.ts'

interface Service {
  readonly ID: string
  readonly Spec: ServiceSpec
  readonly UpdateStatus?: { readonly State?: string; readonly Message?: string }
}

interface Task {
  readonly ID: string
  readonly ServiceID: string
  readonly Slot?: number
  readonly NodeID?: string
  readonly CreatedAt: string
  readonly UpdatedAt: string
  readonly DesiredState: string
  readonly Status: { readonly State: string; readonly Err?: string }
  readonly Spec: ServiceSpec['TaskTemplate']
}

type Progress = {
  /** Tasks that run with the service's present spec, or have ended as they should. */
  readonly running: number
  readonly wanted: number
  readonly ready: boolean
  /** The error of the newest task that has one, while the service is not ready. */
  readonly error?: string
  /** The node of each task that is meant to run, and the placement that it was started with. */
  readonly tasks?: readonly { readonly node: string; readonly placement: Json & Placement }[]
}

type StackTasks = {
  readonly services: { readonly [name: string]: Progress }
  readonly ready: boolean
  /** True if there is a failure, or all tasks have run for a while. */
  readonly settled: boolean
  /** A task's id or `-`, and why the last deployment has failed; or ''. */
  readonly failure: string
}

interface Times {
  readonly nowMs: number
  readonly deployedMs: number
}

/** A swarm watches an updated task for as long. A container without a health check is `running` even if it is about to crash. */
const WATCH_MS = 5_000
/** A new service may crash a few times while it waits for another, since a swarm starts them in no order. */
const MAX_CRASHES = 3
const DEFAULT_STOP_NANOSECONDS = 10e9

export const tasksFact: Fact<StackTasks> = {
  name: 'stack.tasks',
  subject: args => `the tasks of stack ${requireStringArg(args, 'stack')}`,
  about:
    "How far a stack's tasks are, read on a manager, args {stack, services}: null on a host that is no manager, or {services: {name: {running, wanted, ready, error, tasks}}, ready, settled, failure}. ready: all tasks run with their service's present spec and are healthy. failure: why the last deployment has failed. settled: it has failed, or the tasks have run for 5 s.",
  scope: 'cluster',
  volatile: true,
  probe(args) {
    const stack = requireStringArg(args, 'stack')
    return scriptCommand(tasksScript, 'runbook-stack-tasks', [stack, getStackFolder(stack)])
  },
  parse(exit, args) {
    const answers = parseApiLines(exit, 2)
    if (!answers) return answers
    const [services, tasks] = answers as unknown as [readonly Service[], readonly Task[]]
    const [nowMs = 0, deployedMs = 0] = (exit.stdout.split('\n')[2] ?? '')
      .split(' ')
      .map(text => 1000 * +text)
    const byService = groupByKey(tasks, task => task.ServiceID)
    const byName = new Map(
      services.map(one => [one.Spec.Name.replace(`${requireStringArg(args, 'stack')}_`, ''), one]),
    )
    const names =
      (getProperty(args, 'services') as readonly string[] | undefined) ?? [...byName.keys()].sort()
    const verdicts = names.map(name => {
      const service = byName.get(name)
      return {
        name,
        ...(service ? judgeService(service, byService.get(service.ID) ?? [], { nowMs, deployedMs }) : GONE),
      }
    })
    const isAnyStarting = verdicts.some(({ progress, crash }) => !progress.ready && crash === undefined)
    const [failure = ''] = verdicts.flatMap(({ name, failure: sure, crash }) => {
      const found = sure ?? (isAnyStarting ? undefined : crash)
      return found ? `${found.taskWithLogs ?? '-'} service ${name} ${found.reason}`.replaceAll('\n', ' ') : []
    })
    return {
      services: Object.fromEntries(verdicts.map(({ name, progress }) => [name, progress])),
      ready: verdicts.every(({ progress }) => progress.ready),
      settled: failure !== '' || verdicts.every(({ isSteady }) => isSteady),
      failure,
    }
  },
  reason(answer) {
    const waiting = Object.entries(answer?.services ?? {}).find(([, { ready }]) => !ready)
    if (waiting) return `${waiting[0]}: ${describeProgress(waiting[1])}`
    return answer ? 'all run, and are watched for a few seconds' : undefined
  },
}

/** A plan keeps no volatile answer, so a goal asks this one. It shares the command. */
export const readyFact: Fact<boolean> = {
  name: 'stack.ready',
  subject: args => `the tasks of stack ${requireStringArg(args, 'stack')}`,
  about: 'The member `ready` of `stack.tasks`, with the same args.',
  scope: 'cluster',
  probe: args => tasksFact.probe(args),
  parse(exit, args) {
    const answer = tasksFact.parse(exit, args)
    return answer && answer.ready
  },
}

export function buildReadyCheck(query: TypedQuery<StackTasks>): Check {
  return { ...query, fact: readyFact.name, is: true }
}

export function describeProgress({ running, wanted, ready, error }: Progress): string {
  const note = error ?? (!ready && running >= wanted ? 'the update is not finished' : undefined)
  return `${running} of ${wanted} tasks run${note === undefined ? '' : ` (${note})`}`
}

/** @param services those that count; by default all that the stack has */
export function tasksQuery(
  stack: string,
  manager: HostName,
  services?: readonly string[],
): TypedQuery<StackTasks> {
  return factQuery(tasksFact, manager, { stack, ...(services && { services }) })
}

interface Failure {
  /** The id of the task, if it has had a container. */
  readonly taskWithLogs?: string
  readonly reason: string
}

interface Verdict {
  readonly progress: Progress
  readonly isSteady: boolean
  readonly failure?: Failure | undefined
  /** A failure that counts only once no other service is still starting. */
  readonly crash?: Failure | undefined
}

const GONE: Verdict = {
  progress: { running: 0, wanted: 1, ready: false },
  isSteady: false,
  failure: { reason: 'is not there' },
}

const hasFailed = ({ Status }: Task): boolean => Status.State === 'failed' || Status.State === 'rejected'
const isMeantToRun = ({ DesiredState, Status }: Task): boolean =>
  ['ready', 'running', 'complete'].includes(DesiredState) && Status.State !== 'complete'

/** Serializes the members of a task's spec for which a swarm replaces the task wherever it runs. */
function serializeTemplate(template: ServiceSpec['TaskTemplate']): string {
  return canonicalJson({ ...template, Placement: null, Runtime: null })
}

function judgeService(service: Service, unsorted: readonly Task[], times: Times): Verdict {
  const { TaskTemplate: template, Mode: mode } = service.Spec
  const tasks = unsorted.toSorted((a, b) => Date.parse(b.CreatedAt) - Date.parse(a.CreatedAt))
  const wantedTemplate = serializeTemplate(template)
  const isCurrent = (task: Task): boolean => serializeTemplate(task.Spec) === wantedTemplate
  const isNewFailure = (task: Task): boolean =>
    hasFailed(task) && Date.parse(task.CreatedAt) >= times.deployedMs
  const live = tasks.filter(isMeantToRun)
  const running = live.filter(
    task => task.DesiredState === 'running' && task.Status.State === 'running' && isCurrent(task),
  )
  const slots = [...groupByKey(tasks, task => String(task.Slot || task.NodeID)).values()]
  const lastTasks = slots.flatMap(slot => (slot.some(isMeantToRun) ? [] : slot.slice(0, 1))).filter(isCurrent)
  const mayEnd =
    /Job$/.test(Object.keys(mode).join()) ||
    ['none', 'on-failure'].includes(
      (template.RestartPolicy as { Condition?: string } | undefined)?.Condition ?? '',
    )
  const done = running.length + lastTasks.filter(task => mayEnd && task.Status.State === 'complete').length
  const givenUp = lastTasks.filter(isNewFailure)
  const wanted =
    mode.Replicated?.Replicas ??
    mode.ReplicatedJob?.TotalCompletions ??
    done + live.length - running.length + givenUp.length
  const isUpdating = ['updating', 'paused', 'rollback_started'].includes(service.UpdateStatus?.State ?? '')
  const ready = live.length === running.length && done >= wanted && !isUpdating
  const failed = tasks.filter(isNewFailure)
  const error = ready ? undefined : [...live, ...failed].find(task => task.Status.Err)?.Status.Err
  const ailing = ready ? [] : slots.filter(slot => !slot.some(task => running.includes(task)))
  const placed = live.map(task => ({
    node: task.NodeID ?? '',
    placement: (task.Spec.Placement ?? {}) as Json & Placement,
  }))
  const crashes = ailing.map(slot => slot.filter(isNewFailure)).find(slot => slot.length >= MAX_CRASHES)
  return {
    progress: {
      running: done,
      wanted,
      ready,
      ...(error !== undefined && { error }),
      ...(placed.length > 0 && { tasks: placed }),
    },
    isSteady: ready && running.every(task => times.nowMs - Date.parse(task.UpdatedAt) >= WATCH_MS),
    failure:
      findStoppedUpdate(service, failed[0]) ??
      describeFailure('cannot be placed', findUnplacedTask(service, tasks, times)) ??
      describeFailure('cannot get its image', ailing.flat().filter(isNewFailure).find(lacksImage)),
    crash: describeFailure('keeps failing', crashes?.[0] ?? (ready ? undefined : givenUp[0])),
  }
}

const lacksImage = ({ Status }: Task): boolean =>
  Status.State === 'rejected' && /No such image|pull|resolve reference/i.test(Status.Err ?? '')

function describeFailure(what: string, task: Task | undefined): Failure | undefined {
  if (task === undefined) return undefined
  const { Err, State } = task.Status
  return { reason: `${what}: ${Err ?? State}`, ...(State === 'failed' && { taskWithLogs: task.ID }) }
}

/** Each deployment clears the state of a service's last update. */
function findStoppedUpdate({ UpdateStatus: update }: Service, task: Task | undefined): Failure | undefined {
  const { State: state = '', Message: message = '' } = update ?? {}
  if (state !== 'paused' && !state.startsWith('rollback')) return undefined
  const what =
    state === 'paused' ? 'has failed, and the swarm has paused its update' : 'is rolled back by the swarm'
  return describeFailure(what, task) ?? { reason: `${what}: ${message}` }
}

/** A task that is stopping may still hold the port or the memory that its successor needs. */
function findUnplacedTask({ Spec }: Service, tasks: readonly Task[], times: Times): Task | undefined {
  const stopMs = Number(Spec.TaskTemplate.ContainerSpec['StopGracePeriod'] ?? DEFAULT_STOP_NANOSECONDS) / 1e6
  const changes = tasks.map(task => {
    if (isMeantToRun(task)) return Date.parse(task.CreatedAt)
    return Date.parse(task.UpdatedAt) + (task.Status.State === 'running' ? stopMs : 0)
  })
  if (times.nowMs < Math.max(times.deployedMs, ...changes) + WATCH_MS) return undefined
  return tasks.find(
    task =>
      isMeantToRun(task) &&
      task.DesiredState !== 'ready' &&
      task.Status.State === 'pending' &&
      task.Status.Err,
  )
}
