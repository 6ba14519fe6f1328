import { getClusterSpec } from '../../compile/clusterSpec.ts'
import type { Context, StepPlanner } from '../../compile/product.ts'
import { diagnoseSwarm } from '../../diagnosis/swarm.ts'
import type { Facts } from '../../plan/fact.ts'
import type { HostName, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'

/** Returns the playbook's workers whose engines are off, and whose disks have them as workers of a swarm. */
export function findStoppedWorkers(topology: Topology, facts: Facts): readonly HostName[] {
  return diagnoseSwarm(topology, facts).asleep.flatMap(({ host, readable, manager }) =>
    readable && !manager && getClusterSpec(topology)?.workers.includes(host) ? host : [],
  )
}

/** While a worker's engine starts, it waits 20 s for a manager for each container on an overlay network. */
export function planWithoutWaitingForStoppedWorkers(context: Context, plan: StepPlanner): readonly Step[] {
  const engineStartOf = (host: HostName) => `docker.engine@${host}`
  const workerStarts = findStoppedWorkers(context.topology, context.facts).map(engineStartOf)
  const prerequisitesOfAllSteps = context.after.filter(id => !workerStarts.includes(id))
  return plan({ ...context, after: prerequisitesOfAllSteps }).map(step => {
    const ownStart = engineStartOf(step.host)
    const runsOnStartingWorker = workerStarts.includes(ownStart) && context.after.includes(ownStart)
    return runsOnStartingWorker ? { ...step, needs: [...step.needs, ownStart] } : step
  })
}
