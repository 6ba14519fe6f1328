/** Whether a custom service's members form one cluster, and whether it is the cluster that was last applied. */
import { NOT_ONE_CLUSTER } from '../findings/customServices.ts'
import { type Facts, lookUpAnswer } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import { getDataFolder } from '../products/customServices/data.ts'
import { hasCommand, type CustomService, type ServiceMember } from '../products/customServices/declared.ts'
import { healthQuery } from '../products/customServices/facts.ts'
import { identityQuery, ID_OF_EMPTY_MEMBER, UNKNOWN_ID } from '../products/customServices/identity.ts'
import { groupHostsIntoSplitBrainPartitions } from './serviceLists.ts'

export interface Agreement {
  /**
   * - 'split': the members belong to several clusters.
   * - 'other': the members that answered form one cluster, but its id is not the saved one.
   * - 'gone': all members answered, and none has the saved id.
   */
  readonly is: 'agreed' | 'split' | 'other' | 'gone'
  /** True if members report the same cluster id, but their member lists show that they have split into separate clusters. */
  readonly isSplitDespiteSameId?: true
  /** The hosts, grouped by the cluster that they belong to. There is more than one group if the service has split. */
  readonly sides: readonly (readonly HostName[])[]
  /** The hosts that have the expected cluster id, which runbook saved earlier. After a split, only the majority side counts. */
  readonly trustedHosts: readonly HostName[]
  /** The cluster id that the members report now. If they disagree, this is the first id that was reported. */
  readonly observedId: string | undefined
  /**
   * The cluster id that runbook most recently saved on any host.
   * Hosts can differ: a host that was off during a restore still has the previous id.
   */
  readonly notedId: string | undefined
}

/** Returns the id of a member's cluster, `ID_OF_EMPTY_MEMBER` if it has no data, and undefined if it could not tell. */
export function findClusterIdOfMember(
  service: CustomService,
  member: ServiceMember,
  facts: Facts,
): string | undefined {
  if (!hasCommand(service, 'identity')) return undefined
  const { id = UNKNOWN_ID } = lookUpAnswer(identityQuery(service, member), facts) ?? {}
  const isRealId = id !== UNKNOWN_ID && id !== ID_OF_EMPTY_MEMBER
  if (isRealId) return id
  return isKnownToHaveNoData(service, member, facts) ? ID_OF_EMPTY_MEMBER : undefined
}

function isKnownToHaveNoData(service: CustomService, member: ServiceMember, facts: Facts): boolean {
  const health = lookUpAnswer(healthQuery(service, member), facts)
  const { id = UNKNOWN_ID, note: idSavedEarlier } = lookUpAnswer(identityQuery(service, member), facts) ?? {}
  const isUninstalled = health === null
  const hasIdCommandFailed = id === UNKNOWN_ID
  if (hasIdCommandFailed) return isUninstalled
  // A healthy member without a cluster id may be empty, or the playbook's `identity` command may be broken.
  // We trust the command only if it has printed an id on this host before.
  const mayIdCommandBeBroken = health?.healthy && !idSavedEarlier
  return id === ID_OF_EMPTY_MEMBER && !mayIdCommandBeBroken
}

export function compareClusters(service: CustomService, facts: Facts): Agreement {
  const members = hasCommand(service, 'identity') ? service.members : []
  const savedIds = members.flatMap(member => lookUpAnswer(identityQuery(service, member), facts)?.note ?? [])
  const notedId = savedIds.toSorted((a, b) => b.seconds - a.seconds)[0]?.id
  const membersById = Map.groupBy(
    members,
    member => findClusterIdOfMember(service, member, facts) ?? UNKNOWN_ID,
  )
  const clusters = [...membersById].filter(([id]) => id !== ID_OF_EMPTY_MEMBER && id !== UNKNOWN_ID)
  const hostsById = new Map(clusters.map(([id, side]) => [id, side.map(({ host }) => host)]))
  const notedHosts = notedId === undefined ? [] : (hostsById.get(notedId) ?? [])
  const ids = { notedId, observedId: clusters[0]?.[0] }
  // If someone forces a member to start a new cluster by hand, the member keeps its data and therefore its cluster id.
  // Such a split cannot be seen in the ids, so compare the member lists too.
  const sidesByList = groupHostsIntoSplitBrainPartitions(service, facts)
  if (sidesByList.length > Math.max(1, hostsById.size)) {
    const majority = sidesByList.find(side => side.length > service.members.length / 2) ?? []
    const trustedHosts = majority.filter(host => notedId === undefined || notedHosts.includes(host))
    return { ...ids, is: 'split', isSplitDespiteSameId: true, sides: sidesByList, trustedHosts }
  }
  const sides = [...hostsById.values()]
  const observed = { ...ids, sides, trustedHosts: notedHosts }
  if (sides.length > 1) return { ...observed, is: 'split' }
  if (notedId === undefined || notedHosts.length > 0) return { ...observed, is: 'agreed' }
  const haveAllAnswered = !membersById.has(UNKNOWN_ID)
  if (haveAllAnswered) return { ...observed, is: 'gone' }
  return { ...observed, is: sides.length === 0 ? 'agreed' : 'other' }
}

/**
 * Describes what is wrong with a service's cluster, as a phrase that follows the service's name, such as 'is split into 2
 * clusters'. Returns undefined if nothing is wrong.
 */
export function explainDisagreement({ is, sides }: Agreement): string | undefined {
  const hostLists = sides.map(hosts => hosts.join(', '))
  if (is === 'agreed') return undefined
  if (is === 'split') return `is split into ${sides.length} clusters: ${hostLists.join(' | ')}`
  return sides.length === 0
    ? "has no member that still has the cluster's data"
    : `runs a different cluster on ${hostLists.join()} than at the last apply`
}

/** Lists the hosts that belong to a different cluster than the trusted hosts. */
export function listHostsOfOtherClusters({ is, sides, trustedHosts }: Agreement): readonly HostName[] {
  return is === 'agreed' ? [] : sides.filter(side => !side.some(host => trustedHosts.includes(host))).flat()
}

export function adviseOnSplitOrReplacedCluster(service: CustomService, agreement: Agreement): string {
  const { sides: clusters, trustedHosts } = agreement
  const folder = service.members.map(getDataFolder)[0] ?? 'the data folder'
  const howToWipe = `save what you need, run \`systemctl stop ${service.units.join(' ')}\` and empty ${folder}. Then apply`
  if (trustedHosts.length > 0)
    return `choose which cluster to keep. ${describeTrustedCluster(agreement)}. To keep that cluster, do this on ${listHostsOfOtherClusters(agreement).join(', ')}: ${howToWipe}`
  if (clusters.length > 1) return `choose which cluster to keep. On the other members, ${howToWipe}`
  return `look for the old disks of ${service.name}, or restore a backup. To continue without that data, accept ${NOT_ONE_CLUSTER} for one apply`
}

function describeTrustedCluster({ trustedHosts, isSplitDespiteSameId }: Agreement): string {
  const hosts = trustedHosts.join(', ')
  return isSplitDespiteSameId
    ? `Each cluster may have writes that the other is missing. The majority is on ${hosts}`
    : `The cluster from the last apply is on ${hosts}`
}
