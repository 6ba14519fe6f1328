import { execOp } from '../../os/steps.ts'
import { checkHolds } from '../../plan/check.ts'
import type { Facts } from '../../plan/fact.ts'
import type { Check, HostName, Op } from '../../plan/step.ts'
import type { ReplicaSpec, Topology } from '../../playbook/topology.ts'
import { dtrClusterQuery, dtrPingQuery, asDtrTopology, HEALTHY_MEMBER } from '../../products/dtr/queries.ts'
import { startScript } from '../../products/dtr/scripts.ts'
import { buildDatabasesRunningCheck, buildUcpHealthyCheck } from '../../products/ucp/cluster.ts'

/**
 * Returns health checks for the UCP managers and DTR replicas on all other hosts. They run just before this host goes down,
 * in case another member has failed since planning.
 */
export function buildPeerHealthChecks(
  topology: Topology,
  facts: Facts,
  host: HostName,
  isManager: boolean,
): readonly Check[] {
  const { ucp, dtr } = topology
  const managers = isManager && ucp ? ucp.managers.filter(manager => manager !== host) : []
  const peerReplicas = dtr?.replicas.some(replica => replica.host === host)
    ? dtr.replicas.filter(replica => replica.host !== host)
    : []
  return [
    ...managers.flatMap(manager =>
      ucp ? [buildUcpHealthyCheck(ucp, manager), buildDatabasesRunningCheck(manager)] : [],
    ),
    ...peerReplicas.flatMap(replica => buildReplicaHealthChecks(topology, facts, replica)),
  ].filter(check => checkHolds(check, facts))
}

/** Returns the UCP and DTR health checks that the host passes now, and so must pass again after Docker is restarted. */
export function listPassingHealthChecks(topology: Topology, facts: Facts, host: HostName): readonly Check[] {
  const localReplica = topology.dtr?.replicas.find(replica => replica.host === host)
  const { ucp } = topology
  return [
    ...(ucp?.managers.includes(host) === true ? [buildUcpHealthyCheck(ucp, host)] : []),
    ...(localReplica === undefined ? [] : buildReplicaHealthChecks(topology, facts, localReplica)),
  ].filter(check => checkHolds(check, facts))
}

/**
 * Starts the DTR containers that stayed down after an engine restart. Docker gives each container 20 s to attach to its
 * overlay network and does not retry [moby/moby#32607].
 */
export function buildStartReplicaAgainIfHealthyOps(
  topology: Topology,
  facts: Facts,
  host: HostName,
): readonly Op[] {
  const replica = topology.dtr?.replicas.find(candidate => candidate.host === host)
  if (!replica) return []
  const wasRunning = buildReplicaHealthChecks(topology, facts, replica).some(check =>
    checkHolds(check, facts),
  )
  return wasRunning ? [execOp(['sh', '-c', startScript, 'runbook-dtr-start', replica.id], 300)] : []
}

/** Checks that a DTR replica responds, and that another replica (if one is up) also reports it as healthy. */
function buildReplicaHealthChecks(topology: Topology, facts: Facts, replica: ReplicaSpec): readonly Check[] {
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology) return []
  const pingCheck = (candidate: ReplicaSpec): Check => ({
    ...dtrPingQuery(candidate),
    is: { code: 200, healthy: true },
  })
  const isHealthyPeer = (peer: ReplicaSpec) => peer !== replica && checkHolds(pingCheck(peer), facts)
  const reportingReplica = dtrTopology.dtr.replicas.find(isHealthyPeer) ?? replica
  return [
    pingCheck(replica),
    { ...dtrClusterQuery(dtrTopology, reportingReplica), is: { members: { [replica.id]: HEALTHY_MEMBER } } },
  ]
}
