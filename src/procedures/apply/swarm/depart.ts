import { getClusterSectionName, getClusterSpec } from '../../../compile/clusterSpec.ts'
import type { StepPlanner } from '../../../compile/product.ts'
import { type NodeToRemove, findNodesToRemove } from '../../../diagnosis/nodesToRemove.ts'
import { pickPrimaryManager } from '../../../diagnosis/primaryManager.ts'
import { stepDefaults, execOp } from '../../../os/steps.ts'
import { chainSteps } from '../../../plan/dependencies.ts'
import type { Facts } from '../../../plan/fact.ts'
import type { Check, HostName, Step, StepId } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { buildLeaveSwarmOp } from '../../../products/docker/forceNewCluster.ts'
import { buildHasQuorumCheck, buildManagersReachableChecks } from '../../../products/docker/swarmChecks.ts'
import { sweepUcpOp } from '../../../products/ucp/commands.ts'

const SECTION = 'Nodes that leave'
const LOST_SECTION = 'Nodes that are lost'

interface RemovalContext {
  readonly product: ReturnType<typeof getClusterSectionName>
  readonly primaryManager: HostName
  /** Managers that must be reachable before a live manager is demoted. */
  readonly managers: readonly HostName[]
}

/** Demotes and removes dead nodes. Runs before any join, because dead managers still count towards quorum. */
export function buildRemoveDeadNodeSteps(
  { topology, facts }: { readonly topology: Topology; readonly facts: Facts },
  after: readonly StepId[],
): readonly Step[] {
  const context = createNodeRemovalContext(topology, facts)
  if (!context) return []
  const deadNodes = findNodesToRemove(topology, facts).filter(({ alive }) => !alive)
  const steps = deadNodes.flatMap(node => [
    ...(node.manager ? [buildDemoteNodeStep(context, node, LOST_SECTION)] : []),
    buildForceRemoveNodeStep(context, node, LOST_SECTION),
  ])
  return chainSteps(after, steps)
}

/** Removes live nodes one at a time, managers first: demote, drain, leave, delete from the node list. */
export const removeLiveNodes: StepPlanner = ({ topology, facts, after }) => {
  const context = createNodeRemovalContext(topology, facts)
  if (!context) return []
  const liveNodes = findNodesToRemove(topology, facts).filter(({ alive }) => alive)
  const steps = liveNodes.flatMap(node => [
    ...(node.manager ? [buildDemoteNodeStep(context, node, SECTION)] : []),
    buildDrainNodeStep(context, node),
    ...(node.host === undefined
      ? [buildForceRemoveNodeStep(context, node, SECTION)]
      : buildLeaveSwarmSteps(context, node, node.host)),
  ])
  return chainSteps(after, steps)
}

function createNodeRemovalContext(topology: Topology, facts: Facts): RemovalContext | undefined {
  const cluster = getClusterSpec(topology)
  if (!cluster) return undefined
  const primaryManager = pickPrimaryManager(cluster, facts)
  return { product: getClusterSectionName(topology), primaryManager, managers: cluster.managers }
}

export function buildNodeByIdCheck(primaryManager: HostName, id: string, is: Check['is']): Check {
  return { fact: 'docker.node', host: primaryManager, args: { id }, is }
}

function buildNodeStatusCheck(primaryManager: HostName, id: string, is: Check['is']): Check {
  return { fact: 'docker.duty', host: primaryManager, args: { id }, is }
}

export function buildDemoteNodeStep(
  { product, primaryManager, managers }: RemovalContext,
  { alive, host, id, name }: NodeToRemove,
  section: string,
): Step {
  const ucpContainers = product === 'ucp' ? ['ucp-controller', 'ucp-kv', 'ucp-auth-store'] : []
  const ucpContainersGone = ucpContainers.flatMap(container =>
    host === undefined ? [] : { fact: 'docker.container', host, args: { name: container }, is: null },
  )
  return {
    ...stepDefaults,
    id: `${product}.demote@${primaryManager}:${id}`,
    kind: `${product}.demote`,
    title: alive
      ? `Demote ${name}${product === 'ucp' ? ' and wait until UCP has taken its controller off it' : ''}`
      : `Demote ${name}, which is down`,
    section,
    host: primaryManager,
    needs: [],
    requires: [
      buildHasQuorumCheck(primaryManager),
      ...(alive ? buildManagersReachableChecks(primaryManager, managers) : []),
    ],
    during: [buildNodeStatusCheck(primaryManager, id, { manager: false })],
    goal: [buildNodeStatusCheck(primaryManager, id, { manager: false }), ...ucpContainersGone],
    run: [execOp(['docker', 'node', 'demote', id], 60)],
    withinSeconds: 600,
    risk: alive ? 'interrupts' : 'none',
    takes: { p50Seconds: 60, p90Seconds: 300 },
    ...(alive && {
      undo: {
        goal: [buildNodeByIdCheck(primaryManager, id, { role: 'manager', reachability: 'reachable' })],
        run: [execOp(['docker', 'node', 'promote', id], 60)],
        withinSeconds: 600,
      },
    }),
  }
}

function buildDrainNodeStep({ product, primaryManager }: RemovalContext, { id, name }: NodeToRemove): Step {
  const tasks: Check = { fact: 'docker.tasks', host: primaryManager, args: { id }, is: { running: 0 } }
  return {
    ...stepDefaults,
    id: `${product}.drain@${primaryManager}:${id}`,
    kind: `${product}.drain`,
    title: `Drain ${name} and wait until no task runs on it`,
    section: SECTION,
    host: primaryManager,
    needs: [],
    requires: [
      buildHasQuorumCheck(primaryManager),
      buildNodeStatusCheck(primaryManager, id, { manager: false }),
    ],
    goal: [buildNodeStatusCheck(primaryManager, id, { drained: true }), tasks],
    run: [execOp(['docker', 'node', 'update', '--availability', 'drain', id], 60)],
    withinSeconds: 900,
    risk: 'interrupts',
    takes: { p50Seconds: 30, p90Seconds: 300 },
    undo: {
      goal: [buildNodeByIdCheck(primaryManager, id, { availability: 'active' })],
      run: [execOp(['docker', 'node', 'update', '--availability', 'active', id], 60)],
      withinSeconds: 60,
    },
  }
}

/** Makes a host leave the swarm, deletes its node and cleans up UCP. These are separate steps, so that a run can resume between them. */
function buildLeaveSwarmSteps(
  { product, primaryManager }: RemovalContext,
  { id, name }: NodeToRemove,
  host: HostName,
): readonly Step[] {
  const leftSwarmCheck: Check = { fact: 'docker.swarm', host, is: { state: 'inactive' } }
  const common = { ...stepDefaults, section: SECTION, host, needs: [], risk: 'irreversible' } as const
  const steps: readonly Step[] = [
    {
      ...common,
      id: `${product}.leave@${host}`,
      kind: `${product}.leave`,
      title: `Make ${name} leave the swarm`,
      requires: [
        buildHasQuorumCheck(primaryManager),
        buildNodeStatusCheck(primaryManager, id, { manager: false, drained: true }),
        { fact: 'docker.swarm', host, is: { state: 'active', worker: true } },
      ],
      goal: [leftSwarmCheck],
      run: [buildLeaveSwarmOp()],
      withinSeconds: 60,
      takes: { p50Seconds: 10, p90Seconds: 60 },
    },
    {
      ...common,
      id: `${product}.strike@${host}`,
      kind: `${product}.strikeLeft`,
      title: `Remove ${name} from the swarm's node list`,
      requires: [buildHasQuorumCheck(primaryManager), leftSwarmCheck],
      goal: [buildNodeByIdCheck(primaryManager, id, null)],
      run: [
        { await: [buildNodeByIdCheck(primaryManager, id, { state: 'down' })], withinSeconds: 180 },
        { exec: { argv: ['docker', 'node', 'rm', id] }, on: primaryManager, timeoutSeconds: 60 },
      ],
      withinSeconds: 60,
      takes: { p50Seconds: 20, p90Seconds: 120 },
    },
  ]
  const cleanUpStep: Step = {
    ...common,
    id: `ucp.sweep@${host}`,
    kind: 'ucp.sweep',
    title: `Delete UCP's containers and volumes on ${name}`,
    requires: [leftSwarmCheck],
    goal: [{ fact: 'ucp.remains', host, is: { containers: 0, volumes: 0 } }],
    run: [sweepUcpOp],
    withinSeconds: 60,
    takes: { p50Seconds: 10, p90Seconds: 60 },
  }
  return product === 'ucp' ? [...steps, cleanUpStep] : steps
}

/** Force-removes a node without contacting its host. The host is cleared if it joins again. */
function buildForceRemoveNodeStep(
  { product, primaryManager }: RemovalContext,
  { alive, id, manager, name, why }: NodeToRemove,
  section: string,
): Step {
  const remark =
    why === 'rebuilt' ? 'its host was rebuilt' : 'its host is not touched, and keeps its swarm state'
  return {
    ...stepDefaults,
    id: `${product}.strike@${primaryManager}:${id}`,
    kind: `${product}.strike`,
    title: `Remove ${name} from the swarm's node list; ${remark}`,
    section,
    host: primaryManager,
    needs: [],
    requires: [
      buildHasQuorumCheck(primaryManager),
      ...(manager || alive ? [buildNodeStatusCheck(primaryManager, id, { manager: false })] : []),
    ],
    goal: [buildNodeByIdCheck(primaryManager, id, null)],
    run: [execOp(['docker', 'node', 'rm', '--force', id], 60)],
    withinSeconds: 60,
    risk: 'irreversible',
    takes: { p50Seconds: 2, p90Seconds: 15 },
  }
}
