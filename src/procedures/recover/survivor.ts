import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { ReplicaSpec } from '../../playbook/topology.ts'
import { lastWriteQuery } from '../../products/dtr/lossFacts.ts'
import { dtrReplicaQuery, getReplicaRunState, type DtrTopology } from '../../products/dtr/queries.ts'

/** A DTR replica whose database volume still exists, so that DTR can be repaired from it. */
export interface Survivor {
  readonly replica: ReplicaSpec
  /** Unix time of the last database write, rounded down to the minute; undefined if unknown. */
  readonly writtenSeconds: number | undefined
  readonly running: boolean
}

/** Ranks the DTR replicas as sources for an emergency repair: newest data first, then running ones, then playbook order. */
export function rankSurvivorsByLastWrite({ dtr }: DtrTopology, facts: Facts): readonly Survivor[] {
  const survivors = dtr.replicas.flatMap((replica): readonly Survivor[] => {
    const lastWrite = lookUpAnswer(lastWriteQuery(replica), facts)
    if (!lookUpAnswer(dtrReplicaQuery(replica), facts)?.[replica.id] || lastWrite === null) return []
    const running = getReplicaRunState(replica, facts) === 'running'
    return [{ replica, writtenSeconds: lastWrite?.writtenSeconds, running }]
  })
  // A replica that runs has taken part in the last writes, even if it cannot tell their time.
  const getTime = ({ writtenSeconds, running }: Survivor) =>
    writtenSeconds ?? (running ? Number.MAX_VALUE : 0)
  return survivors.sort((a, b) => getTime(b) - getTime(a) || Number(b.running) - Number(a.running))
}

/** True if it is unclear which DTR replica has the newest data: another one's last write is equally recent or unknown. */
export function isNewestReplicaAmbiguous(newestFirst: readonly Survivor[]): boolean {
  const [newestWrite, ...otherWrites] = newestFirst.map(({ writtenSeconds: lastWriteTime }) => lastWriteTime)
  return otherWrites.some(time => time === undefined || newestWrite === undefined || time === newestWrite)
}
