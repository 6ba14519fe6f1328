/** Compares the member lists of a user-defined service. Each member prints its own list with the `members.list` command. */
import { checkHolds } from '../plan/check.ts'
import { type Facts, lookUpAnswer } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import { hasCommand, type CustomService, type ServiceMember } from '../products/customServices/declared.ts'
import { buildHealthyCheck } from '../products/customServices/facts.ts'
import { listNameAndAddress, rosterQuery } from '../products/customServices/roster.ts'

interface MemberList {
  /** The member that has printed the list. */
  readonly member: ServiceMember
  readonly listedNames: readonly string[]
}

export function includesMember(listedNames: readonly string[], member: ServiceMember): boolean {
  return listNameAndAddress(member).some(name => listedNames.includes(name))
}

/**
 * Returns the member list that each healthy member of the service prints. If a member does not appear in its own list, the
 * service must be using different names than the playbook does, so that list is ignored.
 */
export function readMemberLists(service: CustomService, facts: Facts): readonly MemberList[] {
  if (!hasCommand(service, 'members.list')) return []
  return service.members
    .filter(member => checkHolds(buildHealthyCheck(service, member), facts))
    .map(member => ({ member, listedNames: lookUpAnswer(rosterQuery(service, member), facts)?.words ?? [] }))
    .filter(({ member, listedNames }) => includesMember(listedNames, member))
}

/**
 * True if two member lists differ so much that the cluster must have split.
 * Small differences are normal, because the hosts are queried at different moments and a member may be restarting or joining.
 */
function omitsMostOfOtherList(list: MemberList, other: MemberList): boolean {
  const missing = other.listedNames.filter(name => !list.listedNames.includes(name))
  return !includesMember(list.listedNames, other.member) && missing.length > other.listedNames.length / 2
}

/**
 * True if two member lists seem to describe the same cluster. The lists are compared in both directions, because a split may show
 * in only one of them: etcd goes on listing a member that was forced out.
 */
function areOfSameCluster(a: MemberList, b: MemberList): boolean {
  return !omitsMostOfOtherList(a, b) && !omitsMostOfOtherList(b, a)
}

/** Groups the healthy members into clusters. */
export function groupHostsIntoSplitBrainPartitions(
  service: CustomService,
  facts: Facts,
): readonly (readonly HostName[])[] {
  const partitions: MemberList[][] = []
  for (const list of readMemberLists(service, facts)) {
    const partition = partitions.find(lists => lists.every(other => areOfSameCluster(list, other)))
    if (partition) partition.push(list)
    else partitions.push([list])
  }
  return partitions.map(lists => lists.map(({ member }) => member.host))
}
