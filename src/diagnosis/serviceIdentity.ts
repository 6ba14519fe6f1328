/** Whether the members of a declared service are one cluster, and the one that was applied. */
import { NOT_ONE_CLUSTER } from '../findings/ownServices.ts'
import { groupByKey } from '../plan/collections.ts'
import { type Facts, lookUpAnswer } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import { getDataFolder } from '../products/ownServices/data.ts'
import { hasCommand, type OwnService, type ServiceMember } from '../products/ownServices/declared.ts'
import { healthQuery } from '../products/ownServices/facts.ts'
import { identityQuery, NO_ID, UNKNOWN_ID } from '../products/ownServices/identity.ts'

export interface Agreement {
  /**
   * - 'split': the members belong to several clusters.
   * - 'other': those that tell belong to one, which is not the noted one.
   * - 'gone': all have told, and none belongs to the noted one.
   */
  readonly is: 'agreed' | 'split' | 'other' | 'gone'
  /** The hosts of each cluster that is seen, by its id. */
  readonly sides: ReadonlyMap<string, readonly HostName[]>
  /** The id in the newest note. A host that was off during a restore has an older one. */
  readonly notedId: string | undefined
}

/** Returns the id of a member's cluster, `NO_ID` if it has no data, and undefined if it could not tell. */
export function findClusterIdOfMember(
  service: OwnService,
  member: ServiceMember,
  facts: Facts,
): string | undefined {
  if (!hasCommand(service, 'identity')) return undefined
  const health = lookUpAnswer(healthQuery(service, member), facts)
  const { id = UNKNOWN_ID } = lookUpAnswer(identityQuery(service, member), facts) ?? {}
  const isUninstalled = health === null
  if (id === UNKNOWN_ID) return isUninstalled ? NO_ID : undefined
  // A healthy member has data.
  const isCommandWrong = id === NO_ID && health?.healthy
  return isCommandWrong ? undefined : id
}

export function compareClusterIds(service: OwnService, facts: Facts): Agreement {
  const members = hasCommand(service, 'identity') ? service.members : []
  const savedIds = members.flatMap(member => lookUpAnswer(identityQuery(service, member), facts)?.note ?? [])
  const notedId = savedIds.toSorted((a, b) => b.seconds - a.seconds)[0]?.id
  const membersById = groupByKey(
    members,
    member => findClusterIdOfMember(service, member, facts) ?? UNKNOWN_ID,
  )
  const clusters = [...membersById].filter(([id]) => id !== NO_ID && id !== UNKNOWN_ID)
  const sides = new Map(clusters.map(([id, side]) => [id, side.map(({ host }) => host)]))
  const seen = { sides, notedId }
  if (sides.size > 1) return { ...seen, is: 'split' }
  if (notedId === undefined || sides.has(notedId)) return { ...seen, is: 'agreed' }
  const haveAllAnswered = !membersById.has(UNKNOWN_ID)
  if (haveAllAnswered) return { ...seen, is: 'gone' }
  return { ...seen, is: sides.size === 0 ? 'agreed' : 'other' }
}

/** Says how the members disagree, to follow the name of their service. */
export function explainDisagreement({ is, sides }: Agreement): string | undefined {
  const hostLists = [...sides.values()].map(hosts => hosts.join(', '))
  if (is === 'agreed') return undefined
  if (is === 'split') return `is split into ${sides.size} clusters: ${hostLists.join(' | ')}`
  return sides.size === 0
    ? 'has no member with the data of its cluster'
    : `is another cluster than the one that was applied, on ${hostLists.join()}`
}

/** Lists the hosts that belong to another cluster than the noted one. In a split without a note, no side can be trusted. */
export function listHostsOfOtherClusters({ is, sides, notedId }: Agreement): readonly HostName[] {
  return is === 'agreed' ? [] : [...sides].flatMap(([id, hosts]) => (id === notedId ? [] : hosts))
}

export function adviseOnDisagreement(service: OwnService, agreement: Agreement): string {
  const { sides, notedId = '' } = agreement
  const folder = service.members.map(getDataFolder)[0] ?? 'the data folder'
  const howToWipe = `save what you need, run \`systemctl stop ${service.units.join(' ')}\` and empty ${folder}. Then apply`
  const hostsOfAppliedCluster = sides.get(notedId)?.join(', ')
  if (hostsOfAppliedCluster !== undefined)
    return `choose the side that stays. The last apply saw the cluster that is on ${hostsOfAppliedCluster}. To keep that, on ${listHostsOfOtherClusters(agreement).join(', ')} ${howToWipe}`
  return sides.size > 1
    ? `choose the side that stays. On the other members, ${howToWipe}`
    : `look for the old disks of ${service.name}, or restore a backup. To go on without that data, accept ${NOT_ONE_CLUSTER} for one apply`
}
