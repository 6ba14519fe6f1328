import { chainSteps } from '../../../plan/dependencies.ts'
import type { Facts } from '../../../plan/fact.ts'
import type { Check, HostName, Step, StepId } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { stepDefaults } from '../../os/steps.ts'
import type { Play } from '../../product.ts'
import { pickPrimaryManager } from '../../ucp/cluster.ts'
import { type NodeToRemove, findNodesToRemove } from '../../ucp/leavers.ts'
import { CLEANUP_SCRIPT } from '../../ucp/scripts.ts'
import { getClusterSectionName, getClusterSpec } from '../clusterSpec.ts'

const SECTION = 'Nodes that leave'
const LOST = 'Nodes that are lost'

interface RemovalContext {
  /** Prefix of the step ids and kinds. */
  readonly product: ReturnType<typeof getClusterSectionName>
  readonly through: HostName
  /** Managers that must be reachable before a live manager is demoted. */
  readonly others: readonly HostName[]
}

/** Demotes and removes dead nodes. Runs before any join, because dead managers still count towards quorum. */
export function buildRemoveDeadNodeSteps(
  { topology, facts }: { readonly topology: Topology; readonly facts: Facts },
  after: readonly StepId[],
): readonly Step[] {
  const context = createRemovalContext(topology, facts)
  if (!context) return []
  const deadNodes = findNodesToRemove(topology, facts).filter(({ alive }) => !alive)
  const steps = deadNodes.flatMap(node => [
    ...(node.manager ? [buildDemoteNodeStep(context, node, [], LOST)] : []),
    buildForceRemoveNodeStep(context, node, [], LOST),
  ])
  return chainSteps(after, steps)
}

/** Removes live nodes one at a time, managers first: demote, drain, leave, delete from the node list. */
export const removeLiveNodes: Play = ({ topology, facts, after }) => {
  const context = createRemovalContext(topology, facts)
  if (!context) return []
  const liveNodes = findNodesToRemove(topology, facts).filter(({ alive }) => alive)
  const steps = liveNodes.flatMap(node => [
    ...(node.manager ? [buildDemoteNodeStep(context, node, [], SECTION)] : []),
    buildDrainNodeStep(context, node, []),
    ...(node.host === undefined
      ? [buildForceRemoveNodeStep(context, node, [], SECTION)]
      : buildLeaveSwarmSteps(context, node, node.host, [])),
  ])
  return chainSteps(after, steps)
}

function createRemovalContext(topology: Topology, facts: Facts): RemovalContext | undefined {
  const spec = getClusterSpec(topology)
  return (
    spec && {
      product: getClusterSectionName(topology),
      through: pickPrimaryManager(spec, facts),
      others: spec.managers,
    }
  )
}

export function buildNodeByIdCheck(primaryManager: HostName, id: string, is: Check['is']): Check {
  return { fact: 'docker.node', host: primaryManager, args: { id }, is }
}

function buildNodeDutyCheck(primaryManager: HostName, id: string, is: Check['is']): Check {
  return { fact: 'docker.duty', host: primaryManager, args: { id }, is }
}

export function buildManagerHasQuorumCheck(primaryManager: HostName): Check {
  return { fact: 'docker.swarm', host: primaryManager, is: { state: 'active', manager: true, quorum: true } }
}

export function buildDemoteNodeStep(
  { product, through, others }: RemovalContext,
  { alive, host, id, name }: NodeToRemove,
  needs: readonly StepId[],
  section: string,
): Step {
  const reconciled: readonly Check[] =
    host === undefined || product !== 'ucp'
      ? []
      : ['ucp-controller', 'ucp-kv', 'ucp-auth-store'].map(container => ({
          fact: 'docker.container',
          host,
          args: { name: container },
          is: null,
        }))
  return {
    ...stepDefaults,
    id: `${product}.demote@${through}:${id}`,
    kind: `${product}.demote`,
    title: alive
      ? `Demote ${name}${product === 'ucp' ? ' and wait until UCP has taken its controller off it' : ''}`
      : `Demote ${name}, which is down, so that it counts as a manager no more`,
    section,
    host: through,
    needs,
    requires: [
      buildManagerHasQuorumCheck(through),
      // Demote a live manager only while all remaining managers are reachable.
      ...(alive
        ? others.map(other => ({
            fact: 'docker.node',
            host: through,
            args: { name: other },
            is: { role: 'manager', reachability: 'reachable' },
          }))
        : []),
    ],
    during: [buildNodeDutyCheck(through, id, { manager: false })],
    goal: [buildNodeDutyCheck(through, id, { manager: false }), ...reconciled],
    run: [{ exec: { argv: ['docker', 'node', 'demote', id] }, timeoutSeconds: 60 }],
    withinSeconds: 600,
    risk: alive ? 'interrupts' : 'none',
    takes: { p50Seconds: 60, p90Seconds: 300 },
    ...(alive
      ? {
          undo: {
            goal: [buildNodeByIdCheck(through, id, { role: 'manager', reachability: 'reachable' })],
            run: [{ exec: { argv: ['docker', 'node', 'promote', id] }, timeoutSeconds: 60 }],
            withinSeconds: 600,
          },
        }
      : {}),
  }
}

function buildDrainNodeStep(
  { product, through }: RemovalContext,
  { id, name }: NodeToRemove,
  needs: readonly StepId[],
): Step {
  const tasks: Check = { fact: 'docker.tasks', host: through, args: { id }, is: { running: 0 } }
  return {
    ...stepDefaults,
    id: `${product}.drain@${through}:${id}`,
    kind: `${product}.drain`,
    title: `Drain ${name} and wait until no task runs on it`,
    section: SECTION,
    host: through,
    needs,
    requires: [buildManagerHasQuorumCheck(through), buildNodeDutyCheck(through, id, { manager: false })],
    goal: [buildNodeDutyCheck(through, id, { drained: true }), tasks],
    run: [
      { exec: { argv: ['docker', 'node', 'update', '--availability', 'drain', id] }, timeoutSeconds: 60 },
    ],
    withinSeconds: 900,
    risk: 'interrupts',
    takes: { p50Seconds: 30, p90Seconds: 300 },
    undo: {
      goal: [buildNodeByIdCheck(through, id, { availability: 'active' })],
      run: [
        { exec: { argv: ['docker', 'node', 'update', '--availability', 'active', id] }, timeoutSeconds: 60 },
      ],
      withinSeconds: 60,
    },
  }
}

/** Leaving, deleting the node and cleaning up are separate steps, so that each can be resumed. */
function buildLeaveSwarmSteps(
  { product, through }: RemovalContext,
  { id, name }: NodeToRemove,
  host: HostName,
  needs: readonly StepId[],
): readonly Step[] {
  const leftSwarmCheck: Check = { fact: 'docker.swarm', host, is: { state: 'inactive' } }
  const common = { ...stepDefaults, section: SECTION, host, needs, risk: 'irreversible' } as const
  return [
    {
      ...common,
      id: `${product}.leave@${host}`,
      kind: `${product}.leave`,
      title: `Make ${name} leave the swarm`,
      requires: [
        buildManagerHasQuorumCheck(through),
        buildNodeDutyCheck(through, id, { manager: false, drained: true }),
        { fact: 'docker.swarm', host, is: { state: 'active', worker: true } },
      ],
      goal: [leftSwarmCheck],
      run: [{ exec: { argv: ['docker', 'swarm', 'leave'] }, timeoutSeconds: 120 }],
      withinSeconds: 60,
      takes: { p50Seconds: 10, p90Seconds: 60 },
    },
    {
      ...common,
      id: `${product}.strike@${host}`,
      kind: `${product}.strikeLeft`,
      title: `Remove ${name} from the swarm's list of nodes once the managers see that it left`,
      requires: [buildManagerHasQuorumCheck(through), leftSwarmCheck],
      goal: [buildNodeByIdCheck(through, id, null)],
      run: [
        { await: [buildNodeByIdCheck(through, id, { state: 'down' })], withinSeconds: 180 },
        { exec: { argv: ['docker', 'node', 'rm', id] }, on: through, timeoutSeconds: 60 },
      ],
      withinSeconds: 60,
      takes: { p50Seconds: 20, p90Seconds: 120 },
    },
    ...(product === 'ucp'
      ? [
          {
            ...common,
            id: `ucp.sweep@${host}`,
            kind: 'ucp.sweep',
            title: `Delete UCP's containers and volumes on ${name}, so that it can join again`,
            requires: [leftSwarmCheck],
            goal: [{ fact: 'ucp.remains', host, is: { containers: 0, volumes: 0 } }],
            run: [{ exec: { argv: ['sh', '-c', CLEANUP_SCRIPT, 'runbook-ucp-sweep'] }, timeoutSeconds: 300 }],
            withinSeconds: 60,
            takes: { p50Seconds: 10, p90Seconds: 60 },
          },
        ]
      : []),
  ]
}

/** Force-removes a node without contacting its host. The host must be wiped before it can join again. */
function buildForceRemoveNodeStep(
  { product, through }: RemovalContext,
  { alive, id, manager, name, why }: NodeToRemove,
  needs: readonly StepId[],
  section: string,
): Step {
  const wipe =
    why === 'rebuilt' ? 'its host was rebuilt' : 'its host is not touched: wipe it before it joins again'
  return {
    ...stepDefaults,
    id: `${product}.strike@${through}:${id}`,
    kind: `${product}.strike`,
    title: `Remove ${name} from the swarm's list of nodes; ${wipe}`,
    section,
    host: through,
    needs,
    requires: [
      buildManagerHasQuorumCheck(through),
      ...(manager || alive ? [buildNodeDutyCheck(through, id, { manager: false })] : []),
    ],
    goal: [buildNodeByIdCheck(through, id, null)],
    run: [{ exec: { argv: ['docker', 'node', 'rm', '--force', id] }, timeoutSeconds: 60 }],
    withinSeconds: 60,
    risk: 'irreversible',
    takes: { p50Seconds: 2, p90Seconds: 15 },
  }
}
