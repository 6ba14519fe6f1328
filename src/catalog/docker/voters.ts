import { holds } from '../../plan/check.ts'
import type { Facts } from '../../plan/fact.ts'
import type { Check, HostName, Op } from '../../plan/step.ts'
import type { ReplicaSpec, Topology } from '../../playbook/topology.ts'
import { askCluster, askPing as askReplicaPing, wantedOf } from '../dtr/questions.ts'
import { startScript } from '../dtr/scripts.ts'
import { databasesRun, isHealthy } from '../ucp/cluster.ts'

/**
 * Returns checks that the host's quorum peers are still healthy. The checks run just before the host goes down, so that
 * a cluster that lost a member since planning does not lose a second member.
 */
export function stillWell(
  topology: Topology,
  facts: Facts,
  host: HostName,
  isManager: boolean,
): readonly Check[] {
  const { ucp, dtr } = topology
  const managers = isManager && ucp ? ucp.managers.filter(one => one !== host) : []
  const beside = dtr?.replicas.some(one => one.host === host)
    ? dtr.replicas.filter(one => one.host !== host)
    : []
  return [
    ...managers.flatMap(one => (ucp ? [isHealthy(ucp, one), databasesRun(one)] : [])),
    ...beside.flatMap(one => replicaIsWell(topology, facts, one)),
  ].filter(check => holds(check, facts))
}

/** Returns the host's health checks that passed at planning time and must pass again after the restart. */
export function wellAgain(topology: Topology, facts: Facts, host: HostName): readonly Check[] {
  const own = topology.dtr?.replicas.find(one => one.host === host)
  const { ucp } = topology
  return [
    ...(ucp?.managers.includes(host) === true ? [isHealthy(ucp, host)] : []),
    ...(own === undefined ? [] : replicaIsWell(topology, facts, own)),
  ].filter(check => holds(check, facts))
}

/**
 * Starts the DTR containers that stayed down after an engine restart. Docker gives each container 20 s to attach to its
 * overlay network and does not retry [moby/moby#32607].
 */
export function startLeftBehind(topology: Topology, facts: Facts, host: HostName): readonly Op[] {
  const own = topology.dtr?.replicas.find(one => one.host === host)
  if (!own || !replicaIsWell(topology, facts, own).some(check => holds(check, facts))) return []
  return [{ exec: { argv: ['sh', '-c', startScript, 'runbook-dtr-start', own.id] }, timeoutSeconds: 300 }]
}

/** Checks that a DTR replica responds and that a second replica, if available, reports it as healthy. */
function replicaIsWell(topology: Topology, facts: Facts, replica: ReplicaSpec): readonly Check[] {
  const wanted = wantedOf(topology)
  if (!wanted) return []
  const answers = (one: ReplicaSpec): Check => ({ ...askReplicaPing(one), is: { code: 200, healthy: true } })
  const others = wanted.dtr.replicas.filter(one => one !== replica && holds(answers(one), facts))
  const witness = others[0] ?? replica
  return [
    answers(replica),
    {
      ...askCluster(wanted, witness),
      is: { members: { [replica.id]: { ok: true, fresh: true, present: true } } },
    },
  ]
}
