import { findInstalledReplicas } from '../../../diagnosis/sleepingCluster.ts'
import { listSwarmNodes } from '../../../diagnosis/swarmNodes.ts'
import { type Finding, createFinding } from '../../../findings/finding.ts'
import { lookUpAnswer, type Facts } from '../../../plan/fact.ts'
import { isMemberHealthy } from '../../../products/dtr/clusterStatus.ts'
import { dtrClusterQuery, dtrReplicaQuery, type DtrTopology } from '../../../products/dtr/queries.ts'
import { mayHaveDtrNetwork } from '../ucp/drift.ts'
import type { DtrChanges, ObservedDtr } from './changes.ts'
import { findNodesToRemove } from '../../../diagnosis/nodesToRemove.ts'

/** Refuses to install a second DTR when one may already run on swarm nodes that the playbook does not name. */
export function checkRegistryOnUnlistedNodes(observed: ObservedDtr): readonly Finding[] {
  const { topology, ucp, changes, facts } = observed
  const doesAnyReplicaAnswer = changes.membership.database !== 'silent'
  if (doesAnyReplicaAnswer || changes.membership.installed.length > 0) return []
  // If a DTR replica exists on a host where Docker is stopped, `checkStoppedEngines` already reports it. Do not report it twice.
  if (findInstalledReplicas(topology, facts).length > 0) return []
  const givenUpIds = findNodesToRemove(topology, facts).flatMap(({ id, alive }) => (alive ? [] : id))
  const unlistedNodes = listSwarmNodes(ucp, facts).filter(
    ({ id, hostname }) => topology.hosts[hostname] === undefined && !givenUpIds.includes(id),
  )
  if (unlistedNodes.length === 0 || !mayHaveDtrNetwork(ucp, facts)) return []
  const message = `DTR may already run on ${unlistedNodes.map(({ hostname }) => hostname).join(', ')}, which the playbook does not list, so apply would install a second, empty DTR`
  const help =
    'in the playbook, replace one new replica with an existing replica and its host, so that the others can join through it. A second apply can then replace it. If the old hosts are permanently lost, `runbook repair FILE` declares them lost and uses the new hosts. So does `absent: { nodes: [...] }`. If no registry is left on them, run docker network rm dtr-ol on a manager'
  return [createFinding('RB0888', ['dtr', 'replicas'], message, help)]
}

/**
 * Reports an error if the playbook changes the ports of all DTR replicas at once.
 * runbook contacts replicas on the playbook's ports, so at least one replica must keep its port to stay reachable.
 */
export function checkReplicaPorts(
  { dtr }: DtrTopology,
  { membership }: Pick<DtrChanges, 'membership'>,
  facts: Facts,
): readonly Finding[] {
  if (membership.database !== 'silent') return []
  const running = dtr.replicas.flatMap(replica => {
    const containers = lookUpAnswer(dtrReplicaQuery(replica), facts)?.[replica.id]
    return containers?.running ? [{ ...replica, currentPort: containers.httpsPort ?? replica.httpsPort }] : []
  })
  // One running replica on the expected port is enough for runbook to reach DTR.
  if (running.length === 0 || running.some(replica => replica.currentPort === replica.httpsPort)) return []
  const help =
    dtr.replicas.length === 1
      ? 'set the current port in the playbook; to change the port of a single replica, use the DTR command `reconfigure --replica-https-port`'
      : 'keep one replica on its current port and apply, then change its port too and apply again'
  const message = `replicas run (${running.map(({ host, currentPort }) => `${host} at ${currentPort}`).join(', ')}), but none of them listens on its port in the playbook`
  return [createFinding('RB0817', ['dtr', 'replicas'], message, help)]
}

export function checkMovedReplicas(observed: ObservedDtr): readonly Finding[] {
  const { dtr, changes, facts } = observed
  const { reportingReplica, installed } = changes.membership
  if (!reportingReplica) return []
  const members = lookUpAnswer(dtrClusterQuery(observed, reportingReplica), facts)?.members
  return dtr.replicas.flatMap(({ host, id }, i) => {
    const instances = installed.filter(replica => replica.id === id && replica.containers > 0)
    const hostInDatabase = isMemberHealthy(members?.[id]) && changes.settings?.replicas?.[id]?.node
    const currentHost = instances[0]?.host ?? hostInDatabase
    if (!currentHost || instances.some(replica => replica.host === host) || currentHost === host) return []
    const message = `replica ${id} is on ${currentHost}, the playbook wants it on ${host}`
    const help = `delete the id from that entry and list ${id} under 'absent: {replicas: […]}': a new replica joins on ${host}, then the old replica is removed`
    return [createFinding('RB0874', ['dtr', 'replicas', i], message, help, host)]
  })
}
