// The facts about a stack's tasks. They share one command, and sum up the verdicts on its services.
import { dirname } from 'node:path'
import { scriptCommand } from '../../os/scriptCall.ts'
import { getProperty, parseJson, requireStringArg } from '../../os/text.ts'
import { groupByKey } from '../../plan/collections.ts'
import { type Exit, type Fact, factKey, factQuery, type TypedQuery } from '../../plan/fact.ts'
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

/** Members that earlier versions did not save are optional. */
export type Progress = {
  readonly state?: ServiceState
  readonly ready: boolean
  readonly wanted: number
  /** Number of healthy tasks with the service's present spec. */
  readonly running: number
  readonly finished?: number
  /** Number of healthy tasks that an update has not replaced yet. */
  readonly older?: number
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

type Release = {
  readonly ready: boolean
  /** True if deploying the same specs again may help a service, and stops no healthy task of another. */
  readonly mayRetry: boolean
  /** True if no run has seen the last deployment come up. */
  readonly isUnfinished: boolean
}

type StackTasks = Partial<Release> & {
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
    "How far a stack's tasks are, read on a manager, args {stack, services}: null on a host that is no manager, or {services: {name: {state, ready, wanted, running, finished, older, error, …}}, ready, settled, failure, …}. state: running, finished, starting, failing, crash-looping or unplaceable. ready: all tasks have their service's present spec, and are healthy or have finished. failure: why the last deployment has failed. settled: it has failed, or the tasks have run for their `monitor` time.",
  scope: 'cluster',
  volatile: true,
  flickers: true,
  probe(args) {
    const stack = requireStringArg(args, 'stack')
    const undoRecords = dirname(nameUndoRecord('stack', stack, null))
    return scriptCommand(tasksScript, 'runbook-stack-tasks', [stack, getStackFolder(stack), undoRecords])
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

/** A plan keeps no volatile answer, so goals ask this fact and the next. */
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

export const releaseFact: Fact<Release> = {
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

const GONE: Verdict = {
  ...{ state: 'failing', failure: { reason: 'is not there' }, wanted: 1, finished: 0 },
  ...{ running: [], older: [], live: [], abandoned: [], isSteady: false, isTroubled: true },
  ...{ isStalled: false, isMoving: false, isJammed: false, mayJam: false },
}

function parseStackTasks(exit: Exit, args: Json | undefined): Required<StackTasks> | null | undefined {
  const answers = parseApiLines(exit, 2)
  if (!answers) return answers
  const [services, tasks] = answers as unknown as [readonly Service[], readonly Task[]]
  const [, , times = '', mark, nodes = ''] = exit.stdout.split('\n')
  const [nowMs = 0, deployedMs = 0] = times.split(' ').map(text => 1000 * (Number.parseFloat(text) || 0))
  const circumstances = { nowMs, deployedMs, nodes: listUsableNodes(parseJson(nodes)) }
  const byService = groupByKey(tasks, task => task.ServiceID)
  const prefix = `${requireStringArg(args, 'stack')}_`
  const byName = new Map(services.map(one => [one.Spec.Name.replace(prefix, ''), one]))
  const names = (getProperty(args, 'services') as readonly string[] | undefined) ?? [...byName.keys()].sort()
  const verdicts = names.map(name => {
    const service = byName.get(name)
    const verdict = service ? judgeService(service, byService.get(service.ID) ?? [], circumstances) : GONE
    return { name, spec: service?.Spec, ...verdict }
  })
  type Named = (typeof verdicts)[number]
  // A service may crash until another one is up, so only a task that began after that counts.
  const mayHaveLacked = (other: Named, { CreatedAt }: Task): boolean =>
    other.state === 'starting' ||
    (other.state === 'running' &&
      other.running.some(({ UpdatedAt }) => Date.parse(UpdatedAt) > Date.parse(CreatedAt)))
  const getFailure = ({ state, failure }: Named) => {
    const crash = state === 'crash-looping' && failure?.task
    return crash && verdicts.some(other => mayHaveLacked(other, crash)) ? undefined : failure
  }
  const findFirst = (get: (one: Named) => Failure | undefined) =>
    verdicts.flatMap(one => {
      const { reason, task } = get(one) ?? {}
      return reason ? { task, text: `service ${one.name} ${reason}`.replaceAll('\n', ' ') } : []
    })[0]
  const failure = findFirst(one => one.rollback ?? getFailure(one))
  const hasLogs = failure?.task && ['failed', 'complete'].includes(failure.task.Status.State)
  const listNames = (isListed: (one: Named) => boolean, suffix = (_: Named) => ''): string =>
    verdicts.flatMap(one => (one.spec && isListed(one) ? one.spec.Name + suffix(one) : [])).join(' ')
  const ready = verdicts.every(isReady)
  // Only a deployment clears the state of a rollback by the swarm, which a wait for the release would take for its failure.
  const isTroubled = verdicts.some(one => one.isTroubled || (!ready && one.rollback))
  return {
    services: Object.fromEntries(verdicts.map(one => [one.name, toProgress(one, one.spec)])),
    ready,
    settled: failure !== undefined || verdicts.every(({ isSteady }) => isSteady),
    failure: failure ? `${(hasLogs && failure.task?.ID) || '-'} ${failure.text}` : '',
    obstacle: findFirst(getFailure)?.text ?? '',
    mayRetry: isTroubled && !verdicts.some(isHeldUp),
    isUnfinished: mark === 'unfinished' && !verdicts.some(one => one.rollback),
    unready: listNames(one => !isReady(one)),
    reverts: listNames(needsRevert, ({ older }) => `=${older[0]?.ID ?? ''}`),
    busy: listNames(one => one.beforeUpdate === 'wait'),
    crowded: listNames(one => one.mayJam),
    jams: listNames(
      one => one.isJammed,
      ({ state }) => (state === 'unplaceable' ? '=pending' : ''),
    ),
    revivals: listNames(
      one => !one.isStalled && one.abandoned.some(task => Date.parse(task.CreatedAt) < deployedMs),
    ),
  }
}

const needsRevert = ({ beforeUpdate }: Verdict): boolean => beforeUpdate === 'revert'

/** True if the new tasks of a stalled update are at fault, so that the same spec would only stop more of the older ones. */
const isHeldUp = ({ isStalled, isMoving, isJammed }: Verdict): boolean => isStalled && !isMoving && !isJammed

function toProgress(verdict: Verdict, spec: Service['Spec'] | undefined): Progress {
  const { state, wanted, running, finished, older, error, live, abandoned, isMoving } = verdict
  const isFragile = spec !== undefined && !isJob(spec) && !isAlwaysRestarted(spec)
  const tasks = live.map(task => ({
    node: task.NodeID ?? '',
    placement: (task.Spec.Placement ?? {}) as Json & Placement,
  }))
  return {
    ...{ state, ready: isReady(verdict), wanted, running: running.length, finished, older: older.length },
    ...(error !== undefined && { error }),
    ...(abandoned.length > 0 && { isAbandoned: true }),
    ...(isHeldUp(verdict) && { isStalled: true }),
    ...(isMoving && { isMoving }),
    ...(needsRevert(verdict) && { needsRevert: true }),
    ...(isFragile && { fragileOn: [...running, ...older].map(task => task.NodeID ?? '') }),
    ...(tasks.length > 0 && { tasks }),
  }
}

export function buildReadyCheck(query: TypedQuery<StackTasks>): Check {
  return { ...query, fact: readyFact.name, is: true }
}

export function buildReleaseCheck(query: TypedQuery<StackTasks>, is: Partial<Release>): Check {
  return { ...query, fact: releaseFact.name, is }
}

export function describeProgress(progress: Progress): string {
  const { state, running, finished = 0, older = 0, wanted, ready, error } = progress
  if (state === 'finished') return `${finished} of ${wanted} tasks have finished`
  const counts = [
    `${running} of ${wanted} tasks run`,
    ...(finished > 0 ? [`${finished} have finished`] : []),
    ...(older > 0 ? [`${older} still run an earlier release`] : []),
  ]
  const note = error ?? (!ready && running >= wanted ? 'the update is not finished' : undefined)
  const label = state === 'crash-looping' ? 'in a crash loop: ' : ''
  return `${counts.join(', ')}${note === undefined ? '' : ` (${label}${note})`}`
}

/** @param services those that count; by default all that the stack has */
export function tasksQuery(
  stack: string,
  manager: HostName,
  services?: readonly string[],
): TypedQuery<StackTasks> {
  return factQuery(tasksFact, manager, { stack, ...(services && { services }) })
}
