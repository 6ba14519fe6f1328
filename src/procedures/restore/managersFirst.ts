import { getClusterSpec } from '../../compile/clusterSpec.ts'
import type { Context, StepPlanner } from '../../compile/product.ts'
import { diagnoseSwarm } from '../../diagnosis/swarm.ts'
import type { Facts } from '../../plan/fact.ts'
import type { HostName, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'

/** Lists the playbook's workers whose Docker Engine is stopped, and whose swarm state on disk confirms that they are workers. */
export function findStoppedWorkers(topology: Topology, facts: Facts): readonly HostName[] {
  const { asleep: stoppedNodes } = diagnoseSwarm(topology, facts)
  const workersByDiskState = stoppedNodes.filter(({ readable, manager }) => readable && !manager)
  return workersByDiskState
    .map(({ host }) => host)
    .filter(host => getClusterSpec(topology)?.workers.includes(host))
}

/**
 * Wraps a planner so that the other hosts' steps do not wait for a stopped worker's Docker Engine to start.
 * Without a manager, Docker starts slowly: it waits 20 s for each container on an overlay network.
 */
export function planWithoutWaitingForStoppedWorkers(context: Context, plan: StepPlanner): readonly Step[] {
  const { topology, facts, after: prerequisites } = context
  const engineStartOf = (host: HostName) => `docker.engine@${host}`
  const workerStarts = findStoppedWorkers(topology, facts).map(engineStartOf)
  const slowPrerequisites = prerequisites.filter(id => workerStarts.includes(id))
  const otherPrerequisites = prerequisites.filter(id => !workerStarts.includes(id))
  const waitOnlyForStartOfOwnHost = (step: Step): Step => {
    const start = engineStartOf(step.host)
    return slowPrerequisites.includes(start) ? { ...step, needs: [...step.needs, start] } : step
  }
  return plan({ ...context, after: otherPrerequisites }).map(waitOnlyForStartOfOwnHost)
}
