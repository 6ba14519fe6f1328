import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { ReplicaSpec, Topology } from '../../playbook/topology.ts'
import { dtrPingQuery, getReplicaRunState } from './queries.ts'

/** Returns the DTR replicas that report a storage failure. Removing such a replica would not help. */
export function findReplicasWithStorageErrors(topology: Topology, facts: Facts): readonly ReplicaSpec[] {
  return (topology.dtr?.replicas ?? []).filter(replica => {
    // Ignore a stopped DTR replica. Its health check can report a storage error too, but starting the replica fixes that.
    if (getReplicaRunState(replica, facts) === 'stopped') return false
    const ping = lookUpAnswer(dtrPingQuery(replica), facts)
    return ping?.healthy === false && /storage|registry|filesystem|s3/i.test(ping.error)
  })
}
