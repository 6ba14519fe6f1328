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

/**
 * Plans the cluster so that only a worker's own steps wait for its engine. While it starts, the engine waits 20 s for a manager
 * for each container on an overlay network.
 */
export function putManagersFirst(context: Context, planCluster: StepPlanner): readonly Step[] {
  const workers = findStoppedWorkers(context.topology, context.facts)
  const startOf = (host: HostName) => `docker.engine@${host}`
  const starts = workers.map(startOf).filter(id => context.after.includes(id))
  return planCluster({ ...context, after: context.after.filter(id => !starts.includes(id)) }).map(step =>
    starts.includes(startOf(step.host)) ? { ...step, needs: [...step.needs, startOf(step.host)] } : step,
  )
}
