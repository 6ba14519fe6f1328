import type { StepPlanner } from '../../../compile/product.ts'
import { listDroppedNodesToClear } from '../../../diagnosis/droppedNodes.ts'
import { type Facts, isFact } from '../../../plan/fact.ts'
import type { Check, Step } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { getSwarmField } from '../../../products/docker/engineState.ts'
import { buildLeaveLostSwarmOp } from '../../../products/docker/forceNewCluster.ts'
import { nodeMembershipQuery } from '../../../products/docker/membership.ts'
import { sweepUcpOp } from '../../../products/ucp/commands.ts'
import { isJoinStep } from './join.ts'

/** Makes the hosts that the swarm has dropped forget their old membership before they join. */
export function withDroppedNodesCleared(planner: StepPlanner): StepPlanner {
  return context => {
    const { topology, facts } = context
    const dropped = listDroppedNodesToClear(topology, facts)
    return planner(context).map(step =>
      isJoinStep(step) && dropped.includes(step.host) ? withClearingFirst(step, topology, facts) : step,
    )
  }
}

/**
 * Extends a join step so that the host first leaves its old swarm membership. Leaving does not use `--force`, so Docker refuses
 * if the host is a manager. The applications' volumes are kept.
 */
function withClearingFirst(join: Step, { ucp }: Topology, facts: Facts): Step {
  const { host } = join
  const droppedId = getSwarmField(facts, host, 'nodeId') ?? ''
  const hasJoinedNoOtherSwarm: Check = { ...nodeMembershipQuery(host, droppedId), is: { isOtherNode: false } }
  const isAboutOwnSwarmState = (check: Check) => isFact(check.fact, 'docker.swarm') && check.host === host
  return {
    ...join,
    title: `${join.title}, after deleting its old swarm state`,
    requires: join.requires.map(check => (isAboutOwnSwarmState(check) ? hasJoinedNoOtherSwarm : check)),
    run: [buildLeaveLostSwarmOp(), ...(ucp ? [sweepUcpOp] : []), ...join.run],
  }
}
