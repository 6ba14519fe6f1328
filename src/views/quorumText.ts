import { isMajorityLost, type Margin } from '../plan/quorum.ts'

/** Formats a quorum as '3/3 (1) low 2': 3 of 3 members up, 1 more may fail, and only 2 were up during the step. */
export function formatQuorumCell(lowest: Margin | undefined, after: Margin | undefined): string {
  if (after === undefined || after.members === 0) return '-'
  const cell = `${formatMembersUp(after)} (${isMajorityUnknown(after) ? '?' : after.spare})`
  // A low member count is expected while members are still joining, so it does not count as a dip.
  const dipsDuringStep = lowest !== undefined && lowest.members >= after.members && lowest.up < after.up
  return dipsDuringStep ? `${cell} low ${lowest.up}` : cell
}

export function formatQuorumRow([name, margin]: readonly [string, Margin]): readonly string[] {
  return ['', name, `${formatMembersUp(margin)} up`, describeSpareMembers(margin)]
}

export function formatMembersUp(margin: Margin): string {
  return `${margin.up}/${margin.members}`
}

export function isMajorityUnknown(margin: Margin): boolean {
  return margin.spare < 0 && !isMajorityLost(margin)
}

/** Describes a quorum's failure tolerance, such as 'can lose 1' or 'majority is lost'. */
export function describeSpareMembers(quorum: Margin): string {
  if (quorum.members === 0) return 'does not exist'
  if (isMajorityUnknown(quorum)) return `could not tell of ${quorum.untold ?? 0}`
  return isMajorityLost(quorum) ? 'majority is lost' : `can lose ${quorum.spare}`
}
