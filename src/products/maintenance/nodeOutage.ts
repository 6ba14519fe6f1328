// Moves a swarm's services away from a node that is about to go down.
// Draining the node would stop all its tasks at once, and would start a database on another node with an empty volume. So each
// service gets a temporary placement constraint instead. The swarm then does a rolling update of just the tasks whose node
// violates the constraint (see swarmkit's `IsTaskDirty`).
import { scriptCommand } from '../../os/scriptCall.ts'
import { isProgramMissing } from '../../os/text.ts'
import type { Exit } from '../../plan/exit.ts'
import { type Fact, factQuery } from '../../plan/fact.ts'
import type { FactRef, HostName, Json, Op, Value } from '../../plan/step.ts'
import { filterParameter } from '../docker/engineApi.ts'
import { listPublishedPorts } from '../stacks/allServices.ts'
import { countUnplacedTasks, listFittingNodes, type PlacementNode } from '../stacks/compose/placement.ts'
import { compareValues } from '../stacks/compose/service.ts'
import { type ServiceSpec, STACK_LABEL } from '../stacks/compose/spec.ts'
import { stackScriptOp } from '../stacks/deployOps.ts'
import { isAlwaysRestarted, isJob, mayFinish, type Task } from '../stacks/judge.ts'
import { parseApiLines } from '../stacks/liveStack.ts'
import { listLiveNodes } from '../stacks/nodes.ts'
import { findPin, namesNode, TEMPORARY_HOSTNAME_KEY, listTemporaryConstraints } from '../stacks/pin.ts'
import { API, reviveScript, sendScript, withRetryOnVersionConflict } from '../stacks/scripts.ts'
import { applyPatch, parseExactly, requestSpec, type StoredService, toLines } from '../stacks/specPatch.ts'
import { mayHoldData } from '../volumes/folders.ts'

/**
 * Prints three lines of JSON: the services, the tasks that should be running, and the nodes. Then prints `$NODE_TASKS` unchanged.
 */
const SWARM_SCRIPT = `${API}
api http://localhost/services 'http://localhost/tasks?${filterParameter({ 'desired-state': ['running', 'ready'] })}' http://localhost/nodes &&
  printf %s "$NODE_TASKS"`

const keepOff = (node: HostName): string => `${TEMPORARY_HOSTNAME_KEY}!=${node}`
const keepOn = (node: HostName): string => `${TEMPORARY_HOSTNAME_KEY}==${node}`

const listConstraints = ({ TaskTemplate }: ServiceSpec) => TaskTemplate.Placement?.Constraints ?? []

function withTemporaryConstraints(spec: ServiceSpec, temporary: readonly string[]): ServiceSpec {
  const Constraints = [
    ...listConstraints(spec).filter(one => !one.startsWith(TEMPORARY_HOSTNAME_KEY)),
    ...temporary,
  ]
  return applyPatch(spec, { TaskTemplate: { Placement: { Constraints } } })
}

/** Matches the path of Docker's socket, and the folders that contain the socket. */
const ENGINE_SOCKET = /^(\/var)?\/run(\/|\/docker\.sock)?$/

export type Workload = ReturnType<typeof describeWorkload>

/** Extracts the settings that determine how a service is affected when a node goes down. The result contains no secrets. */
export function describeWorkload(spec: ServiceSpec) {
  const { Name, Mode, EndpointSpec = {}, TaskTemplate } = withTemporaryConstraints(spec, [])
  const { Placement = {}, ContainerSpec } = TaskTemplate
  const { Parallelism: atOnce = 0, Order } = spec.UpdateConfig ?? { Parallelism: 1 }
  const placement: ServiceSpec = {
    Name,
    Mode,
    EndpointSpec,
    TaskTemplate: { Placement, ContainerSpec: { Image: '' } },
  }
  const usesEngineApi = (ContainerSpec.Mounts ?? []).some(({ Source = '' }) => ENGINE_SOCKET.test(Source))
  return {
    name: Name,
    stack: spec.Labels?.[STACK_LABEL] ?? '',
    placement: placement as Json & ServiceSpec,
    hasVolume: (ContainerSpec.Mounts ?? []).some(mayHoldData),
    ...(usesEngineApi && { usesEngineApi }),
    stopsAllToMove: Order !== 'start-first' && (atOnce === 0 || atOnce >= (Mode.Replicated?.Replicas ?? 0)),
  }
}

/** True if the service has no volume, and all its tasks fit on these nodes. */
export function canMove({ placement, hasVolume }: Workload, otherNodes: readonly PlacementNode[]): boolean {
  return !hasVolume && !placement.Mode.Global && countUnplacedTasks(placement, otherNodes) === 0
}

export type OutageArgs = {
  /** The node that goes down. */
  readonly node: HostName
  /** The names of the stacks in the playbook. Services outside these stacks are never changed. */
  readonly stacks: readonly string[]
  /**
   * The services that were already broken before the outage. Runbook does not move them, and does not wait for them to recover.
   */
  readonly broken: readonly string[]
}

/**
 * Shell code that sets `$note` to the path of a file that runbook writes on a node just before taking the node down. The file
 * lists the services that were already missing tasks, and the routing mesh ports that were open.
 */
const FIND_NOTE = 'home=$HOME/.runbook; [ ! -O /var/lib/runbook ] || home=/var/lib/runbook; note=$home/outage'
/**
 * In the file that is written before a node's outage, this prefix marks a service that was already broken, as
 * in `broken:shop_web`.
 */
export const BROKEN_MARK = 'broken:'
const formatMeshLine = (port: number): string => `mesh:${port}`
export const BROKEN_WARNING = 'is already missing tasks, so runbook does not move it or wait for it'

const SAVE_BROKEN_SERVICES_SCRIPT = `${FIND_NOTE}
mkdir -p "$home" && cat >"$note" && sed -n 's/^${BROKEN_MARK}\\(.*\\)/warning[RB1253] service \\1 ${BROKEN_WARNING}/p' "$note"`

export const nodeTasksFact: Fact<{ readonly lines: string }> = {
  name: 'swarm.nodeTasks',
  about:
    "Lists the swarm tasks that run on this host: {lines}, each with a task's id, service and image. Other lines: `broken:SERVICE` for a service that was missing tasks before the host's last outage, `mesh:PORT` for a routing mesh port that was open then, and `listens:HEX` for a TCP port that is open now.",
  scope: 'host',
  volatile: true,
  probe: () =>
    scriptCommand(
      `${FIND_NOTE}
[ ! -e "$note" ] || cat "$note"
cat /proc/net/tcp /proc/net/tcp6 2>/dev/null | sed -n 's/^[^:]*: [^:]*:\\([0-9A-F]*\\) [^ ]* 0A .*/listens:\\1/p'
docker ps --filter label=com.docker.swarm.task.id --format '{{.Label "com.docker.swarm.task.id"}} {{.Label "com.docker.swarm.service.name"}} {{.Image}}'`,
      'runbook-swarm-node-tasks',
      [],
    ),
  parse: exit => (exit.code === 0 || isProgramMissing(exit, 'docker') ? { lines: exit.stdout } : undefined),
}

const insertOutputAtRunTime = (query: FactRef): Value => ({ fact: query, pick: 'lines' })

/**
 * For a few seconds after a node has rebooted, the managers still list its old tasks as running. So the command also includes the
 * list of containers that the node itself reports.
 */
function buildListServicesAndTasksCommand(args: Json | undefined) {
  const { node: rebootingNode } = (args ?? {}) as Partial<OutageArgs>
  const listOnManager = scriptCommand(SWARM_SCRIPT, 'runbook-swarm-services', [])
  const containersToVerifyTasks =
    rebootingNode === undefined ? '' : insertOutputAtRunTime(factQuery(nodeTasksFact, rebootingNode))
  return { ...listOnManager, env: { NODE_TASKS: containersToVerifyTasks } }
}

/**
 * Lists the TCP ports that a service publishes through the routing mesh. A node opens such a port when it learns that the service
 * has a running task, which can be long after the node is reported as ready.
 */
function listMeshPorts(spec: ServiceSpec): readonly number[] {
  return listPublishedPorts(spec)
    .filter(({ port, isOnHost }) => !isOnHost && port.endsWith('/tcp'))
    .map(({ port }) => Number.parseInt(port, 10))
}

/** Parses the output of `SWARM_SCRIPT` into the health and placement of each service. Swarm jobs are skipped. */
function parseServiceStates(exit: Exit, { node, stacks = [], broken = [] }: Partial<OutageArgs> = {}) {
  const answers = parseApiLines(exit, 3)
  if (!answers) return answers
  const [servicesLine = '', , , ...containerLines] = exit.stdout.split('\n')
  const containerWords = new Set(containerLines.flatMap(line => line.split(' ')))
  const nodes = listLiveNodes(answers[2]) ?? []
  const activeNodes = nodes.filter(({ availability }) => availability === 'active')
  const stoppingNode = nodes.find(({ hostname }) => hostname === node)
  // A custom step may have drained or paused the node on purpose, until a later step activates it.
  // In the meantime, tasks that fit on no node do not count as missing.
  const isNodeClosed = stoppingNode !== undefined && !activeNodes.includes(stoppingNode)
  const getHost = ({ NodeID }: Task): string => nodes.find(({ id }) => id === NodeID)?.hostname ?? ''
  const isRunning = (task: Task): boolean =>
    task.Status.State === 'running' && (getHost(task) !== node || containerWords.has(task.ID))
  const isListening = (port: number): boolean =>
    containerWords.has(`listens:${port.toString(16).toUpperCase().padStart(4, '0')}`)
  const tasksByService = Map.groupBy(answers[1] as unknown as Task[], task => task.ServiceID)
  const judge = (live: StoredService) => {
    const { Spec: spec, UpdateStatus } = live
    const workload = describeWorkload(spec)
    const tasks = (tasksByService.get(live.ID) ?? []).filter(
      ({ DesiredState }) => DesiredState !== 'shutdown',
    )
    const isInPlaybook = stacks.includes(workload.stack)
    const isRefilled = isAlwaysRestarted(spec) || (isInPlaybook && !mayFinish(spec))
    const slotCount = spec.Mode.Replicated?.Replicas ?? listFittingNodes(spec, activeNodes).length
    const wanted = isRefilled ? slotCount : tasks.length
    const running = tasks.filter(isRunning).length
    const isUnplaced = tasks.some(({ Status }) => Status.State === 'pending' && Status.Err)
    const isExpected = !broken.includes(spec.Name) && !(isNodeClosed && isUnplaced)
    const meshPorts = running > 0 ? listMeshPorts(spec) : []
    return {
      ...{ live, workload, wanted, running, isInPlaybook, isUnplaced, isExpected },
      hosts: [...new Set(tasks.map(getHost))].filter(Boolean).sort(),
      hasContainerOnNode: containerWords.has(spec.Name),
      isPaused: UpdateStatus?.State?.endsWith('paused') === true,
      hasAbandonedSlots: !isAlwaysRestarted(spec) && tasks.length < wanted,
      wasHealthy: isExpected && !containerWords.has(BROKEN_MARK + spec.Name),
      temporary: listTemporaryConstraints(spec),
      openMeshPorts: meshPorts.filter(isListening),
      awaitedMeshPorts: meshPorts.filter(
        port => containerWords.has(formatMeshLine(port)) && !isListening(port),
      ),
    }
  }
  const services = (parseExactly(servicesLine) as StoredService[]).filter(({ Spec }) => !isJob(Spec))
  return {
    activeNodes,
    isNodeUp: stoppingNode !== undefined,
    services: services.sort((a, b) => compareValues(a.Spec.Name, b.Spec.Name)).map(judge),
  }
}

type Swarm = NonNullable<ReturnType<typeof parseServiceStates>>
type ServiceStatus = Swarm['services'][number]

export const workloadsFact: Fact<readonly (Workload & { hosts: string[]; problem: string })[]> = {
  name: 'swarm.workloads',
  about:
    'Lists the services that should have running tasks, except jobs: [{name, stack, placement, hasVolume, usesEngineApi, stopsAllToMove, hosts, problem}]; null if the host is not a manager.',
  scope: 'cluster',
  volatile: true,
  flickers: true,
  probe: buildListServicesAndTasksCommand,
  parse(exit) {
    const swarm = parseServiceStates(exit)
    const describe = ({ workload, hosts, running, wanted, isPaused }: ServiceStatus) => {
      const lack = running < wanted ? `runs ${running} of ${wanted} tasks` : ''
      return { ...workload, hosts, problem: isPaused ? 'has a paused update' : lack }
    }
    return swarm && swarm.services.filter(({ wanted }) => wanted > 0).map(describe)
  },
}

const lacksTasks = ({ wasHealthy, running, wanted }: ServiceStatus): boolean => wasHealthy && running < wanted

const isMoving = ({ temporary, workload }: ServiceStatus): boolean =>
  temporary.length > 0 && !workload.hasVolume

const isStuck = (service: ServiceStatus): boolean =>
  isMoving(service) && (service.isPaused || service.isUnplaced)

/**
 * True if a service's temporary placement constraints can be removed.
 * They must stay while a task is waiting for the node that has its volume.
 */
const canDropConstraints = ({ isInPlaybook, temporary, workload, isUnplaced }: ServiceStatus): boolean =>
  isInPlaybook && temporary.length > 0 && !(workload.hasVolume && isUnplaced)

export const outageFact: Fact<{
  readonly [List in 'short' | 'starting' | 'leaving' | 'constrained']: readonly string[]
}> = {
  name: 'swarm.outage',
  subject: args => `the services affected by the outage of ${(args as OutageArgs).node}`,
  about:
    'The state of the services while a node goes down and comes back, args {node, stacks, broken}. Returns null if the host is not a manager, or lists of names {short, starting, leaving, constrained}. short: tasks, the node or one of its routing mesh ports are missing. starting: the swarm is still bringing tasks or the node back. leaving: tasks are moving off the node. constrained: temporary constraints remain.',
  scope: 'cluster',
  flickers: true,
  probe: buildListServicesAndTasksCommand,
  parse(exit, args) {
    const swarm = parseServiceStates(exit, args as OutageArgs)
    if (!swarm) return swarm
    const { node } = args as OutageArgs
    const listNames = (isListed: (service: ServiceStatus) => boolean) =>
      swarm.services.filter(isListed).map(({ workload }) => workload.name)
    // Only a constraint against this node counts. An abandoned run may have left a constraint against another node.
    const isLeaving = (one: ServiceStatus): boolean =>
      isMoving(one) && one.temporary.includes(keepOff(node)) && !isStuck(one)
    const missingNode = swarm.isNodeUp ? [] : [`node ${node}`]
    const closedPorts = swarm.services
      .flatMap(({ awaitedMeshPorts }) => awaitedMeshPorts)
      .map(port => `the routing mesh on ${node} (port ${port})`)
    return {
      short: [...missingNode, ...listNames(lacksTasks), ...closedPorts],
      starting: [...missingNode, ...listNames(one => lacksTasks(one) && !one.hasAbandonedSlots)],
      leaving: listNames(one => isLeaving(one) && (one.hasContainerOnNode || lacksTasks(one))),
      constrained: listNames(canDropConstraints),
    }
  },
  reason(answer) {
    if (answer?.leaving.length) return `still moving: ${answer.leaving.join(', ')}`
    return answer?.short.length ? `not fully running: ${answer.short.join(', ')}` : undefined
  },
}

/**
 * Returns the temporary placement constraints for a service while a node is down. A service that can move is kept off that node.
 * A service with volumes is restricted to the nodes that have its data.
 */
function chooseConstraintsForNodeOutage(
  { workload, hosts: taskHosts, wasHealthy }: ServiceStatus,
  { activeNodes }: Swarm,
  stoppingNode: HostName,
): readonly string[] {
  const otherNodes = activeNodes.filter(({ hostname }) => hostname !== stoppingNode)
  if (wasHealthy && canMove(workload, otherNodes)) return [keepOff(stoppingNode)]
  const { placement: spec, hasVolume } = workload
  const isAlreadyTiedToNodes = spec.Mode.Global || findPin(spec) || namesNode(spec)
  if (!hasVolume || isAlreadyTiedToNodes) return []
  const isDataOnlyOnStoppingNode = taskHosts.length === 1
  if (isDataOnlyOnStoppingNode) return [keepOn(stoppingNode)]
  const nodesWithoutData = otherNodes.filter(({ hostname }) => !taskHosts.includes(hostname))
  return nodesWithoutData.map(({ hostname }) => keepOff(hostname))
}

const formatConstraintsUpdate = ({ live }: ServiceStatus, constraints: readonly string[]): string =>
  requestSpec(live, withTemporaryConstraints(live.Spec, constraints))

const formatConstraintsRemoval = (service: ServiceStatus): string => formatConstraintsUpdate(service, [])

function listUpdatesToMoveOrPinTasks(service: ServiceStatus, swarm: Swarm, node: HostName) {
  // A service whose rolling update is paused is skipped, because any change to the service would resume that update.
  if (!service.hosts.includes(node) || service.isPaused) return []
  const constraints = chooseConstraintsForNodeOutage(service, swarm, node)
  return constraints.length === 0 ? [] : [formatConstraintsUpdate(service, constraints)]
}

function listUpdatesToCancelStuckMove(service: ServiceStatus) {
  const printWarning = `say No other node has started ${service.workload.name}, so its tasks go down with this node`
  return isStuck(service) ? [formatConstraintsRemoval(service), printWarning] : []
}

function listUpdatesToRestartTasks({ wasHealthy, hasAbandonedSlots, live }: ServiceStatus) {
  if (!wasHealthy || !hasAbandonedSlots) return []
  const updateThatMakesSwarmRetry = requestSpec(live, live.Spec)
  return [updateThatMakesSwarmRetry]
}

function listUpdatesAfterOutage(service: ServiceStatus) {
  return canDropConstraints(service) ? [formatConstraintsRemoval(service)] : []
}

/** The functions that compute a service's updates, one for each phase of a node's outage. Saved plans contain these keys. */
const REQUESTS_BY_CHANGE = {
  vacate: listUpdatesToMoveOrPinTasks,
  unstick: listUpdatesToCancelStuckMove,
  revive: listUpdatesToRestartTasks,
  free: listUpdatesAfterOutage,
}

export type OutageChange = keyof typeof REQUESTS_BY_CHANGE

const listBrokenServiceLines = ({ services }: Swarm): readonly string[] =>
  services
    .filter(({ isExpected, running, wanted }) => isExpected && running < wanted)
    .map(({ workload }) => BROKEN_MARK + workload.name)

const listOpenMeshPortLines = ({ services }: Swarm): readonly string[] =>
  services.flatMap(({ openMeshPorts }) => openMeshPorts).map(formatMeshLine)

export const outageRequestsFact: Fact<{ readonly lines: string }> = {
  name: 'swarm.outageRequests',
  about:
    "The requests that change services for a node's outage. Works like `stack.requests`, with the args of `swarm.outage` and {change}.",
  scope: 'cluster',
  volatile: true,
  probe: buildListServicesAndTasksCommand,
  parse(exit, args) {
    const { change, node } = args as OutageArgs & { readonly change: OutageChange | 'note' }
    const swarm = parseServiceStates(exit, args as OutageArgs)
    if (!swarm) return swarm
    if (change === 'note') return toLines([...listBrokenServiceLines(swarm), ...listOpenMeshPortLines(swarm)])
    const playbookServices = swarm.services.filter(({ isInPlaybook }) => isInPlaybook)
    return toLines(playbookServices.flatMap(service => REQUESTS_BY_CHANGE[change](service, swarm, node)))
  },
}

function askManagerAtRunTime(change: OutageChange | 'note', manager: HostName, args: OutageArgs): Value {
  return insertOutputAtRunTime(factQuery(outageRequestsFact, manager, { ...args, change }))
}

export function updateServicesForNodeOutageOp(change: OutageChange, manager: HostName, args: OutageArgs): Op {
  const serviceUpdates = askManagerAtRunTime(change, manager, args)
  const restartFailedTasksOp = stackScriptOp(reviveScript, 'revive', [], { stdin: serviceUpdates })
  const updateConstraintsOp = stackScriptOp(sendScript, 'pin', [], { stdin: serviceUpdates })
  const op = change === 'revive' ? restartFailedTasksOp : updateConstraintsOp
  return withRetryOnVersionConflict({ ...op, on: manager })
}

/**
 * Builds the operation that writes a file on the node before it goes down. The file lists the open routing mesh ports, and the
 * services that are already broken, for example because of an earlier step.
 */
export function recordAlreadyBrokenServicesOp(manager: HostName, args: OutageArgs): Op {
  const servicesBrokenBeforeOutage = askManagerAtRunTime('note', manager, args)
  const saveListOnNode = scriptCommand(SAVE_BROKEN_SERVICES_SCRIPT, 'runbook-swarm-note-broken', [])
  return { exec: { ...saveListOnNode, stdin: servicesBrokenBeforeOutage }, timeoutSeconds: 60 }
}

export function isNodeOutageOp(op: Op): boolean {
  const stdin = 'exec' in op ? op.exec.stdin : undefined
  return typeof stdin === 'object' && 'fact' in stdin && stdin.fact.fact === outageRequestsFact.name
}
