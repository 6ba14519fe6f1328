import { answerTo, type Facts } from '../../plan/fact.ts'
import type { ReplicaSpec, Topology } from '../../playbook/topology.ts'
import { askPing, stateOf } from './questions.ts'

/** Returns the replicas that report a storage failure. Removing such a replica would not help. */
export function withoutStorage(topology: Topology, facts: Facts): readonly ReplicaSpec[] {
  return (topology.dtr?.replicas ?? []).filter(replica => {
    // A stopped registry container causes the same error but only needs a start.
    if (stateOf(replica, facts) === 'stopped') return false
    const ping = answerTo(askPing(replica), facts)
    return ping?.healthy === false && /storage|registry|filesystem|s3/i.test(ping.error)
  })
}
