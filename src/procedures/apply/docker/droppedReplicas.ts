import { type LeftoverReplica, readDtrMembership } from '../../../diagnosis/dtrMembers.ts'
import { findDroppedReplicasAtRest } from '../../../diagnosis/givenUpAtRest.ts'
import { findOutdatedEngineHosts } from '../../../diagnosis/outdatedEngines.ts'
import { diagnoseSwarm } from '../../../diagnosis/swarm.ts'
import type { Facts } from '../../../plan/fact.ts'
import type { Step, StepId } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { buildWipeReplicaOp } from '../../../products/dtr/commands.ts'
import { asDtrTopology, dtrMemberQuery } from '../../../products/dtr/queries.ts'

/** True if `apply` may delete all dropped replicas on stopped engines, and can go on afterwards with their hosts as they are. */
export function mayDeleteDroppedReplicas(topology: Topology, facts: Facts): boolean {
  const dtrTopology = asDtrTopology(topology)
  const { prune, absent } = topology
  const { nodes } = diagnoseSwarm(topology, facts)
  const isDeletable = ({ id, host }: LeftoverReplica): boolean =>
    (prune === true || absent?.replicas.includes(id) === true) &&
    nodes.some(({ hostname }) => hostname === host) &&
    dtrTopology !== undefined &&
    readDtrMembership(dtrTopology, facts).database === 'listed' &&
    // An upgrade would start the engine by itself.
    !findOutdatedEngineHosts(topology, facts).includes(host)
  return findDroppedReplicasAtRest(topology, facts).every(isDeletable)
}

/**
 * Makes the engines of dropped replicas start one at a time, each followed by the deletion of its replica. Every step first
 * deletes the dropped replicas that may be running, so that no two run together, even after an interruption.
 */
export function deleteDroppedReplicasAtStart(
  steps: readonly Step[],
  topology: Topology,
  facts: Facts,
): readonly Step[] {
  const dtrTopology = asDtrTopology(topology)
  const dropped = findDroppedReplicasAtRest(topology, facts)
  if (!dtrTopology || dropped.length === 0) return steps
  const { reportingReplica, leftovers } = readDtrMembership(dtrTopology, facts)
  const mayRun = [...leftovers]
  const earlier: StepId[] = []
  return steps.map(step => {
    const droppedOnHost = dropped.filter(({ host }) => host === step.host)
    if (step.kind !== 'docker.start' || droppedOnHost.length === 0 || !reportingReplica) return step
    const deleteFirst = mayRun.map(replica => ({ ...buildWipeReplicaOp(replica), on: replica.host }))
    const needs = [...step.needs, ...earlier]
    mayRun.push(...droppedOnHost)
    earlier.push(step.id)
    return {
      ...step,
      title: `Start Docker Engine on ${step.host}, and delete the dropped replica ${droppedOnHost.map(({ id }) => id).join(', ')}`,
      needs,
      requires: [
        ...step.requires,
        ...mayRun.map(({ id }) => ({ ...dtrMemberQuery(dtrTopology, reportingReplica, id), is: null })),
      ],
      run: [...deleteFirst, ...step.run, ...droppedOnHost.map(buildWipeReplicaOp)],
    }
  })
}
