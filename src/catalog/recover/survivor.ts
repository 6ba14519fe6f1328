import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { ReplicaSpec } from '../../playbook/topology.ts'
import { askLastWrite } from '../dtr/lossFacts.ts'
import { askReplica, getReplicaRunState, type DtrTopology } from '../dtr/questions.ts'

/** A playbook replica whose host still has its database volume. */
export interface Survivor {
  readonly replica: ReplicaSpec
  /** Unix time of the last database write, rounded down to the minute; undefined if unknown. */
  readonly writtenSeconds: number | undefined
  readonly running: boolean
}

/** Ranks the replicas that a repair could keep: newest data first, then running ones, then playbook order. */
export function rankSurvivorsByLastWrite({ dtr }: DtrTopology, facts: Facts): readonly Survivor[] {
  const survivors = dtr.replicas.flatMap((replica): readonly Survivor[] => {
    const lastWrite = lookUpAnswer(askLastWrite(replica), facts)
    // Skip replicas that have no database volume.
    if (!lookUpAnswer(askReplica(replica), facts)?.[replica.id] || lastWrite === null) return []
    const running = getReplicaRunState(replica, facts) === 'running'
    return [{ replica, writtenSeconds: lastWrite?.writtenSeconds, running }]
  })
  return [...survivors].sort(
    (a, b) => (b.writtenSeconds ?? 0) - (a.writtenSeconds ?? 0) || Number(b.running) - Number(a.running),
  )
}

/** True if another surviving replica's data is as new as the best candidate's, or of unknown age. */
export function isNewestSurvivorAmbiguous([first, ...others]: readonly Survivor[]): boolean {
  const hasWriteTime = ({ writtenSeconds }: Survivor): boolean => writtenSeconds !== undefined
  return (
    first !== undefined &&
    others.some(replica => !hasWriteTime(replica) || replica.writtenSeconds === first.writtenSeconds)
  )
}
