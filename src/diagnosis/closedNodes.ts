/** Swarm nodes that are drained or paused. No container can attach to an overlay network there, so none of DTR's can start. */
import { isAccepted } from '../compile/accept.ts'
import { getClusterSpec } from '../compile/clusterSpec.ts'
import type { Facts } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import { getReplicaRunState } from '../products/dtr/queries.ts'
import { isNodeIdStaleForHost, listSwarmNodes } from './swarmNodes.ts'

export interface ClosedNode {
  readonly host: HostName
  readonly id: string
  readonly state: 'drained' | 'paused'
  /** The state of the DTR replica on this node. Undefined if the node has no replica, or if the state is unknown. */
  readonly replica?: 'running' | 'blocked'
}

/** Lists the nodes that are drained or paused. Skips a node if the playbook sets its `availability`. */
export function listClosedNodes(topology: Topology, facts: Facts): readonly ClosedNode[] {
  const spec = getClusterSpec(topology)
  if (!spec) return []
  const isUndeclared = (host: HostName): boolean =>
    [...spec.managers, ...spec.workers].includes(host) &&
    topology.swarm?.nodes?.[host]?.availability === undefined
  return listSwarmNodes(spec, facts)
    .filter(({ availability }) => availability === 'drain' || availability === 'pause')
    .filter(({ hostname, id }) => isUndeclared(hostname) && !isNodeIdStaleForHost(facts, hostname, id))
    .map(({ hostname: host, id, availability }): ClosedNode => {
      const node = { host, id, state: availability === 'drain' ? 'drained' : 'paused' } as const
      const replica = topology.dtr?.replicas.find(one => one.host === host)
      const runState = replica ? getReplicaRunState(replica, facts) : 'unknown'
      if (runState === 'unknown') return node
      return { ...node, replica: runState === 'running' ? 'running' : 'blocked' }
    })
}

/**
 * Lists the drained or paused nodes for `runbook status` to report.
 * The user can hide such nodes by accepting RB0831, but a node that blocks a DTR replica is always reported.
 */
export function listClosedNodesToReport(topology: Topology, facts: Facts): readonly ClosedNode[] {
  const isDrainAccepted = isAccepted(topology, 'RB0831')
  return listClosedNodes(topology, facts).filter(({ replica }) => replica === 'blocked' || !isDrainAccepted)
}

export function describeClosedNode({ state, replica }: ClosedNode): string {
  if (replica === 'blocked') return `${state} in the swarm, so its DTR replica cannot start`
  if (replica === 'running')
    return `${state} in the swarm; its DTR replica runs, but would not survive a restart`
  return `${state} in the swarm, so it gets no new tasks`
}
