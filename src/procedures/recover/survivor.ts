import { type Product, withInput } from '../../compile/product.ts'
import type { Group } from '../../diagnosis/nextMove.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import { countNeededMembers } from '../../plan/quorum.ts'
import type { HostName } from '../../plan/step.ts'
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
  // A running replica with an unknown write time ranks first, since it has taken part in the last writes.
  const getTime = ({ writtenSeconds, running }: Survivor) =>
    writtenSeconds ?? (running ? Number.MAX_VALUE : 0)
  return survivors.sort((a, b) => getTime(b) - getTime(a) || Number(b.running) - Number(a.running))
}

/**
 * Lists the hosts whose DTR replica may have the newest data.
 * If several are listed, repairing from the wrong host may lose writes.
 */
export function listPossiblyNewest(
  newestFirst: readonly Survivor[],
  { members }: Pick<Group, 'members'>,
): readonly HostName[] {
  const [first, ...others] = newestFirst
  if (!first) return []
  const wasDropped = ({ replica }: Survivor): boolean =>
    members.some(({ host, state }) => host === replica.host && state === 'outdated')
  const isOlder = (other: Survivor): boolean =>
    (wasDropped(other) && !wasDropped(first)) ||
    (other.writtenSeconds ?? Infinity) < (first.writtenSeconds ?? 0)
  const rivals = others.filter(other => !isOlder(other))
  // DTR confirms a write once a majority of the replicas has it. So if just a bare majority (such as 2 of 3) is up to date, each
  // of those replicas has all confirmed writes, and any of them will do.
  const olderCount = others.length - rivals.length
  const haveAllWrites = members.length - olderCount <= countNeededMembers({}, members.length)
  return [first, ...(haveAllWrites && !wasDropped(first) ? [] : rivals)].map(({ replica }) => replica.host)
}

/**
 * Passes the value of `--survivor` to the plugins of a recovery.
 * `runbook repair` needs this because it plans from the last applied playbook, which does not carry command-line flags.
 */
export function withNamedSurvivor(
  products: readonly Product[],
  survivor: HostName | undefined,
): readonly Product[] {
  if (survivor === undefined) return products
  return products.map(product => withInput(product, (topology, facts) => [{ ...topology, survivor }, facts]))
}
