import { readDtrMembership } from '../../../diagnosis/dtrMembers.ts'
import { listStoppedReplicasDroppedByDtr } from '../../../diagnosis/givenUpAtRest.ts'
import { findOutdatedEngineHosts } from '../../../diagnosis/outdatedEngines.ts'
import { diagnoseSwarm } from '../../../diagnosis/swarm.ts'
import type { Facts } from '../../../plan/fact.ts'
import type { Step } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { buildWipeReplicaOp } from '../../../products/dtr/commands.ts'
import { asDtrTopology, dtrMemberQuery } from '../../../products/dtr/queries.ts'

/**
 * True if `runbook apply` may delete the outdated DTR replicas on hosts where Docker is stopped. A replica is outdated if DTR has
 * removed it from the cluster. After the deletion, the hosts can be reused without a separate recovery.
 */
export function mayDeleteDroppedReplicas(topology: Topology, facts: Facts): boolean {
  const dtrTopology = asDtrTopology(topology)
  const { prune, absent } = topology
  const { nodes } = diagnoseSwarm(topology, facts)
  const doesDtrListItsMembers = (): boolean =>
    dtrTopology !== undefined && readDtrMembership(dtrTopology, facts).database === 'listed'
  const wouldUpgradeStartEngine = (host: string) => findOutdatedEngineHosts(topology, facts).includes(host)
  return listStoppedReplicasDroppedByDtr(topology, facts).every(({ id, host }) => {
    const isRemovalRequested = prune === true || absent?.replicas.includes(id) === true
    const isStillInSwarm = nodes.some(({ hostname }) => hostname === host)
    return isRemovalRequested && isStillInSwarm && doesDtrListItsMembers() && !wouldUpgradeStartEngine(host)
  })
}

/**
 * Makes the steps that start Docker also delete the host's outdated DTR replica, which starts together with Docker.
 * Two outdated replicas must never run at once, so the steps handle one host at a time.
 * Each step first deletes any such replica that an interrupted run has left running on another host.
 */
export function deleteDroppedReplicasAtStart(
  steps: readonly Step[],
  topology: Topology,
  facts: Facts,
): readonly Step[] {
  const dtrTopology = asDtrTopology(topology)
  const dropped = listStoppedReplicasDroppedByDtr(topology, facts)
  if (!dtrTopology || dropped.length === 0) return steps
  const { reportingReplica, leftovers } = readDtrMembership(dtrTopology, facts)
  if (!reportingReplica) return steps
  const listDroppedOnHostOf = (step: Step) => dropped.filter(({ host }) => host === step.host)
  const startSteps = steps.filter(
    step => step.kind === 'docker.start' && listDroppedOnHostOf(step).length > 0,
  )
  return steps.map(step => {
    if (!startSteps.includes(step)) return step
    const earlierSteps = startSteps.slice(0, startSteps.indexOf(step))
    const mayBeRunning = [...leftovers, ...earlierSteps.flatMap(listDroppedOnHostOf)]
    const droppedOnHost = listDroppedOnHostOf(step)
    const deleteFirst = mayBeRunning.map(replica => ({ ...buildWipeReplicaOp(replica), on: replica.host }))
    const membershipQueries = [...mayBeRunning, ...droppedOnHost].map(({ id }) =>
      dtrMemberQuery(dtrTopology, reportingReplica, id),
    )
    return {
      ...step,
      title: `Start Docker Engine and delete the old DTR replica on ${step.host}`,
      needs: [...step.needs, ...earlierSteps.map(({ id }) => id)],
      requires: [...step.requires, ...membershipQueries.map(query => ({ ...query, is: null }))],
      run: [...deleteFirst, ...step.run, ...droppedOnHost.map(buildWipeReplicaOp)],
    }
  })
}
