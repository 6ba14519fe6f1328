import type { Facts } from '../../../plan/fact.ts'
import type { HostName, Step, StepId } from '../../../plan/step.ts'
import type { Node } from '../../docker/nodeState.ts'
import { plain } from '../../os/steps.ts'
import { isManager, isWorker } from '../../ucp/cluster.ts'
import { isAnother, nodesSeen } from '../../ucp/leavers.ts'
import type { ClusterSpec } from '../swarmIn.ts'
import { demote, isNode, quorate } from './depart.ts'

const SECTION = 'Swarm managers'

/** Returns the swarm's nodes by hostname, without the stale entries of rebuilt hosts. */
export function membersSeen(spec: ClusterSpec, facts: Facts): ReadonlyMap<HostName, Node> {
  const current = nodesSeen(spec, facts).filter(({ hostname, id }) => !isAnother(facts, hostname, id))
  return new Map(current.map(node => [node.hostname, node]))
}

export function promote({ hostname: host, id }: Node, primary: HostName, needs: readonly StepId[]): Step {
  const roleChangeOp = (verb: 'promote' | 'demote') =>
    ({ exec: { argv: ['docker', 'node', verb, id] }, on: primary, timeoutSeconds: 60 }) as const
  return {
    ...plain,
    id: `swarm.promote@${host}`,
    kind: 'swarm.promote',
    title: `Promote the worker ${host} to a manager`,
    section: SECTION,
    host,
    needs,
    // Allow a minute, because the node's engine may have just been started.
    requires: [quorate(primary), { ...isNode(primary, id, { state: 'ready' }), withinSeconds: 60 }],
    goal: isManager(host, primary),
    run: [roleChangeOp('promote')],
    withinSeconds: 300,
    takes: { p50Seconds: 5, p90Seconds: 60 },
    undo: { goal: isWorker(host, primary), run: [roleChangeOp('demote')], withinSeconds: 120 },
  }
}

export function demoteToWorker(
  { hostname: host, id }: Node,
  primary: HostName,
  managers: readonly HostName[],
  needs: readonly StepId[],
): Step {
  const node = { id, name: host, manager: true, alive: true, host, why: 'unwanted' } as const
  const step = demote({ product: 'swarm', through: primary, others: managers }, node, needs, SECTION)
  return {
    ...step,
    title: `Demote the manager ${host} to a worker`,
    goal: [...step.goal, ...isWorker(host, primary)],
  }
}
