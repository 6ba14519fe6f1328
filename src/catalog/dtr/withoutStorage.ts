import { answerTo, type Facts } from '../../plan/fact.ts'
import type { ReplicaSpec, Topology } from '../../playbook/topology.ts'
import { askPing, stateOf } from './questions.ts'

/** Replicas whose own word is that they do not reach their storage: that is to be mended, and no replica is to be taken out for it. */
export function withoutStorage(topology: Topology, facts: Facts): readonly ReplicaSpec[] {
  return (topology.dtr?.replicas ?? []).filter(one => {
    // A registry container that has not started gives the same answer, and a start mends that.
    if (stateOf(one, facts) === 'stopped') return false
    const ping = answerTo(askPing(one), facts)
    return ping?.healthy === false && /storage|registry|filesystem|s3/i.test(ping.error)
  })
}
