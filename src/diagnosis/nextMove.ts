/** The state of a group of members, and the rule that chooses the next repair action. Nothing here depends on a product. */

import type { HostName } from '../plan/step.ts'

/**
 * - up: it runs with its data, and is as healthy as its group allows
 * - faulty: it runs or has data, and a start would not help
 * - stopped: it has its data, and only needs a start
 * - locked: the same, but the start needs a key
 * - empty: it has none of the group's state, as after a disk replacement
 * - outdated: its state or settings are stale, so it must not serve alongside the others
 * - silent: its host does not answer, or cannot be asked
 * - unknown: its host answers, but the member's state could not be determined
 */
export type MemberState = 'up' | 'faulty' | 'stopped' | 'locked' | 'empty' | 'outdated' | 'silent' | 'unknown'

/** Details about a member that `runbook status` shows next to its state. They do not affect which repair action is chosen. */
export interface MemberCondition {
  readonly version?: string | undefined
  /** The member's fault, in an operator's words. A member that is up may have one too, such as a full disk. */
  readonly reason?: string | undefined
  /** True if the reason is only a symptom, as when all managers lack a leader. `status` then does not list it as a cause. */
  readonly isMinor?: boolean
  /** Extra information to display, such as 'wanted 3.2.6'. Unlike `reason`, it does not mean that the member has a problem. */
  readonly remark?: string | undefined
  /** True if a query about this member got no answer. Defaults to true for a 'silent' or 'unknown' member without a `reason`. */
  readonly isUnchecked?: boolean
  /** True if the member's health endpoint reports success. Undefined if it has no such endpoint, or could not be queried. */
  readonly isServing?: boolean | undefined
  /** True if the member is known not to be doing its job, even if it is running. An example is a manager that sees no leader. */
  readonly isOutOfService?: boolean
}

export interface GroupMember extends MemberCondition {
  /** The host's name. For a host that is not in the playbook, the name comes from the cluster or from an earlier run. */
  readonly host: HostName
  /** The member's own id, if it has one, as a DTR replica does. */
  readonly id?: string | undefined
  readonly isWanted: boolean
  /**
   * True if the group currently counts this host as a member.
   * False for a new host that has never joined, which therefore must not be reported as lost.
   */
  readonly isListed: boolean
  readonly state: MemberState
}

export interface Group {
  readonly members: readonly GroupMember[]
  /** 'none' for a pool, whose members serve independently. */
  readonly quorum: 'held' | 'lost' | 'unknown' | 'none'
  /** True while a shared dependency fails, such as the storage. No member is at fault then. */
  readonly isBlocked?: boolean
}

/**
 * - start: start or unlock members that have their data
 * - rebuild: make a new quorum from one member, and drop the others
 * - restore: no member has data, so it must come from a backup
 * - rejoin: clear outdated members, and let them join again
 * - remove: take dead members out of a quorum
 * - join: set members up
 * - wait: only a person can help, by bringing a host or the storage back
 * - ask: look again, since too little is known
 */
export type Move = 'start' | 'rebuild' | 'restore' | 'rejoin' | 'remove' | 'join' | 'wait' | 'ask' | 'done'

const isIn =
  (...states: readonly MemberState[]) =>
  (member: GroupMember) =>
    states.includes(member.state)

export const listListed = ({ members }: Pick<Group, 'members'>) => members.filter(({ isListed }) => isListed)

/** Lists the hosts of the playbook's members that are in one of these states. */
export function listWanted(
  { members }: Pick<Group, 'members'>,
  ...states: readonly MemberState[]
): readonly HostName[] {
  return members.filter(member => member.isWanted && isIn(...states)(member)).map(({ host }) => host)
}

/** True if clients depend on this host, because none of the playbook's hosts can serve them. */
export function servesAlone(group: Group, host: HostName): boolean {
  const isServing = group.members.some(member => member.host === host && member.state === 'up')
  return isServing && listWanted(group, 'up', 'outdated').length === 0
}

/**
 * True if starting the stopped members can restore a majority.
 * Dead members still count towards the group's size, because they cannot be removed without a quorum.
 */
export function hasMajorityOnceStarted(group: Pick<Group, 'members'>): boolean {
  const listed = listListed(group)
  return listed.filter(isIn('up', 'stopped', 'unknown')).length > listed.length / 2
}

/**
 * Chooses the next action that repairs a group. Actions that cannot lose data are preferred.
 * In a group with a quorum, dead members are always removed before new members join.
 */
export function nextMove(group: Group): Move {
  const { members, quorum, isBlocked } = group
  const [listed, wanted] = [listListed(group), members.filter(({ isWanted }) => isWanted)]
  if (listed.some(isIn('locked'))) return 'start'
  if (quorum === 'lost' || quorum === 'unknown') {
    if (listed.some(isIn('stopped')) && hasMajorityOnceStarted(group)) return 'start'
    if (quorum === 'unknown') return 'ask'
    if (members.some(isIn('up', 'faulty', 'stopped', 'outdated'))) return 'rebuild'
    // Without a member list, any unreachable host may have been a member, and so may have the data.
    const mayHaveData = listed.length > 0 ? listed : wanted
    if (mayHaveData.some(isIn('silent')) || wanted.every(isIn('silent'))) return 'wait'
    if (listed.some(isIn('unknown'))) return 'ask'
    return listed.length > 0 ? 'restore' : 'join'
  }
  // Deal with outdated members first, because they could otherwise form a second cluster among themselves.
  if (wanted.some(isIn('outdated'))) return 'rejoin'
  if (isBlocked) return 'wait'
  if (listed.some(isIn('stopped'))) return 'start'
  if (quorum === 'held' && listed.some(isIn('faulty', 'empty', 'silent'))) return 'remove'
  const isMissing = (member: GroupMember): boolean => !member.isListed || isIn('faulty', 'empty')(member)
  if (wanted.some(member => isMissing(member) && !isIn('silent', 'unknown', 'locked')(member))) return 'join'
  if (wanted.some(isIn('silent', 'locked'))) return 'wait'
  return wanted.some(isIn('unknown')) ? 'ask' : 'done'
}
