/**
 * Protects a swarm's services while a step takes a node down. It reports the services that cannot leave the node, moves the other
 * services to other nodes, and afterwards waits until all services are back.
 */
import { getClusterSpec } from '../../../compile/clusterSpec.ts'
import { diagnoseForecastNode } from '../../../diagnosis/forecastNode.ts'
import { factQuery, type Facts, isBeforeFirstQuery, lookUpAnswer } from '../../../plan/fact.ts'
import type { FactRef, HostName, Op, Step, Check } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import {
  recordAlreadyBrokenServicesOp,
  updateServicesForNodeOutageOp,
  canMove,
  describeWorkload,
  type OutageArgs,
  type OutageChange,
  outageFact,
  type Workload,
  workloadsFact,
} from '../../../products/maintenance/nodeOutage.ts'
import { listFittingNodes } from '../../../products/stacks/compose/placement.ts'
import type { ServiceSpec } from '../../../products/stacks/compose/spec.ts'
import { findValidStack } from '../../../products/stacks/declared.ts'
import { mayFinish } from '../../../products/stacks/judge.ts'
import { nodesQuery } from '../../../products/stacks/nodes.ts'
import { listPlannedNodes, takesTasks } from './placement.ts'
import { checkHolds } from '../../../plan/check.ts'
import { buildServedCheck, SERVED_WITHIN_SECONDS } from '../../../products/stacks/request.ts'

const DEFAULT_TIMEOUT_SECONDS = 900

/**
 * Lists the managers to query for the swarm's services.
 * The list is empty for a UCP cluster without stacks, because UCP's own services are covered by the health checks of its nodes.
 */
function listManagers(topology: Topology): readonly HostName[] {
  return topology.swarm || topology.stacks ? (getClusterSpec(topology)?.managers ?? []) : []
}

export function listWorkloadQueries(topology: Topology): readonly FactRef[] {
  return listManagers(topology).flatMap(host => [
    factQuery(workloadsFact, host),
    nodesQuery(host),
    ...listServedChecks(topology, host),
  ])
}

const listServedChecks = ({ stacks = [] }: Topology, manager: HostName) =>
  stacks.flatMap(spec => buildServedCheck(spec, manager) ?? [])

function listDeployedWorkloads(topology: Topology, facts: Facts) {
  const answers = listManagers(topology).map(host => lookUpAnswer(factQuery(workloadsFact, host), facts))
  const workloads = answers.find(Boolean) ?? []
  const playbookCoversOnlyStacks = !topology.swarm
  return playbookCoversOnlyStacks ? workloads.filter(({ stack }) => stack !== '') : workloads
}

const runsPermanently = (spec: ServiceSpec): boolean =>
  !mayFinish(spec) && spec.Mode.Replicated?.Replicas !== 0

export function listWorkloadsAfterDeployments(topology: Topology, facts: Facts) {
  const byName = new Map(listDeployedWorkloads(topology, facts).map(workload => [workload.name, workload]))
  const declared = (topology.stacks ?? []).flatMap(stack => findValidStack(topology, stack)?.services ?? [])
  const notYetStarted = { hosts: [], problem: '' }
  for (const { spec } of declared) {
    const deployed = byName.get(spec.Name)
    if (deployed) byName.set(spec.Name, { ...deployed, ...describeWorkload(spec) })
    else if (runsPermanently(spec)) byName.set(spec.Name, { ...notYetStarted, ...describeWorkload(spec) })
  }
  return [...byName.values()]
}

/** How the outage of one swarm node affects the services. */
export interface ServiceEvacuation {
  /** The manager on which the services are queried and updated. */
  readonly manager: HostName
  readonly args: OutageArgs
  readonly withinSeconds: number
  /**
   * The checks that each stack answers its clients.
   * Includes just the checks that pass now, which must pass again after the outage.
   */
  readonly served: readonly Check[]
  readonly moving: readonly Workload[]
  readonly stopping: readonly Workload[]
  readonly broken: readonly (Workload & { readonly problem: string })[]
}

/**
 * Works out which services must move or stop while `host` is down.
 * Returns undefined if no service is affected, and 'unknown' if no manager has answered.
 * @param forecastFacts returns the hosts' expected state when the outage begins, or undefined if there will be no outage
 */
export function planServiceEvacuation(
  host: HostName,
  topology: Topology,
  facts: Facts,
  forecastFacts: () => Facts | undefined,
): ServiceEvacuation | 'unknown' | undefined {
  const managers = listManagers(topology)
  if (managers.length === 0 || isBeforeFirstQuery(facts)) return undefined
  const workloads = listWorkloadsAfterDeployments(topology, facts)
  const expected = workloads.length > 0 ? forecastFacts() : undefined
  if (!expected) return undefined
  const getAnswer = (one: HostName) => lookUpAnswer(factQuery(workloadsFact, one), facts)
  if (managers.every(one => getAnswer(one) === undefined)) return 'unknown'

  const forecastSwarm = (one: HostName) => diagnoseForecastNode(expected, one)
  const usableManagers = managers.filter(
    one => getAnswer(one) ?? (getAnswer(one) === null && forecastSwarm(one).seesLeader),
  )
  const manager = usableManagers.find(one => one !== host) ?? usableManagers[0]
  if (manager === undefined) return undefined
  const openNodes = (listPlannedNodes(topology, facts, manager) ?? []).filter(takesTasks)
  const nodes = openNodes.map(one => ({ ...one, hostname: one.hostname ?? one.name }))
  const node = nodes.find(({ hostname }) => hostname === host)
  const hasJoined = node?.id !== undefined || forecastSwarm(host).hasJoined
  if (!node || !hasJoined) return undefined

  const stacks = (topology.stacks ?? []).map(({ name }) => name)
  const timeouts = (topology.stacks ?? []).map(({ timeoutSeconds }) => timeoutSeconds)
  const otherNodes = nodes.filter(other => other !== node)
  const broken = workloads.filter(({ problem }) => problem !== '')
  // A service without a volume is affected even if it has no task on this node now.
  // Swarm may move a task here while the run takes other nodes down.
  const affected = workloads.filter(({ placement, hasVolume, hosts }) =>
    hasVolume && hosts.length > 0 ? hosts.includes(host) : listFittingNodes(placement, [node]).length > 0,
  )
  const moving = affected.filter(
    one => stacks.includes(one.stack) && !broken.includes(one) && canMove(one, otherNodes),
  )
  return {
    manager,
    args: { node: host, stacks, broken: broken.map(({ name }) => name) },
    withinSeconds: timeouts.length > 0 ? Math.max(...timeouts) : DEFAULT_TIMEOUT_SECONDS,
    served: listServedChecks(topology, manager).filter(check => checkHolds(check, facts)),
    moving,
    stopping: affected.filter(one => !moving.includes(one)),
    broken,
  }
}

/**
 * Lists the services whose clients will notice that the node is down.
 * @param isNodeEvacuatedFirst true if a step moves tasks to other nodes before the node goes down
 */
export function listInterruptedServices(
  { moving: movable, stopping: tiedToNode, args }: ServiceEvacuation,
  isNodeEvacuatedFirst: boolean,
): readonly string[] {
  const describeStop = ({ name }: Workload): string => `${name} on ${args.node}`
  if (!isNodeEvacuatedFirst) return [...tiedToNode, ...movable].map(describeStop)
  const stops = tiedToNode.map(service =>
    service.placement.Mode.Global ? `${service.name}, on one node at a time` : describeStop(service),
  )
  const downWhileMoving = movable.filter(({ stopsAllToMove }) => stopsAllToMove)
  return [...stops, ...downWhileMoving.map(({ name }) => `${name} while it moves`)]
}

export function buildEvacuationOps({ manager, args, withinSeconds, served }: ServiceEvacuation) {
  const awaitClients: Op[] =
    served.length > 0 ? [{ await: served, withinSeconds: SERVED_WITHIN_SECONDS }] : []
  const query = factQuery(outageFact, manager, args)
  const waitUntilNone = (list: 'short' | 'starting' | 'leaving'): Op => ({
    await: [{ ...query, is: { [list]: [] } }],
    withinSeconds,
  })
  const change = (kind: OutageChange) =>
    args.stacks.length > 0 ? [updateServicesForNodeOutageOp(kind, manager, args)] : []
  return {
    query,
    nodeDownCheck: { ...query, is: { short: [`node ${args.node}`] } },
    servicesRestoredCheck: { ...query, is: { short: [], constrained: [] } },
    vacateNode: [
      recordAlreadyBrokenServicesOp(manager, args),
      ...change('vacate'),
      waitUntilNone('leaving'),
      ...change('unstick'),
    ],
    bringBack: [
      waitUntilNone('starting'),
      ...change('revive'),
      waitUntilNone('short'),
      ...awaitClients,
      ...change('free'),
    ],
  }
}

function describeMoves({ moving }: ServiceEvacuation): readonly string[] {
  const names = moving.map(({ name }) => name).join(', ')
  return names === '' ? [] : [`first moves the tasks of ${names} to other nodes`]
}

/**
 * Moves a node's tasks elsewhere before the step takes the node down.
 * If the step's undo restarts the node, the undo gets the same protection, and then waits for the services.
 */
export function withTasksMovedFirst(
  step: Step,
  evacuation: ServiceEvacuation,
  undoRestartsNode: boolean,
): Step {
  const { vacateNode, bringBack, nodeDownCheck } = buildEvacuationOps(evacuation)
  const { run, undo, leaves: expectedSideEffects = [], notes = [] } = step
  return {
    ...step,
    ...(evacuation.moving.length > 0 && { notes: [...notes, ...describeMoves(evacuation)] }),
    run: [...vacateNode, ...run],
    leaves: [...expectedSideEffects, nodeDownCheck],
    ...(undo && undoRestartsNode && { undo: { ...undo, run: [...vacateNode, ...undo.run, ...bringBack] } }),
  }
}

/** Makes a step that restarts Docker on a node move the node's tasks elsewhere first, and wait for the services afterwards. */
export function withServicesMovedDuringRestart(step: Step, topology: Topology, facts: Facts): Step {
  const evacuation = planServiceEvacuation(step.host, topology, facts, () => facts)
  if (evacuation === undefined || evacuation === 'unknown') return step
  const { vacateNode, bringBack, servicesRestoredCheck } = buildEvacuationOps(evacuation)
  const isNodeEvacuatedFirst = true
  const interrupted = listInterruptedServices(evacuation, isNodeEvacuatedFirst)
  const warnings = interrupted.length > 0 ? [`stops ${interrupted.join('; ')}`] : []
  return {
    ...step,
    notes: [...warnings, ...(step.notes ?? []), ...describeMoves(evacuation)],
    run: [...vacateNode, ...step.run, ...bringBack],
    goal: [...step.goal, servicesRestoredCheck],
  }
}
