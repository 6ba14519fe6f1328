import { isMajorityLost, type Margin } from '../plan/quorum.ts'

/** Formats `3/3 (1) low 2`: members up / total, how many more may fail, and the lowest count during the step. */
export function formatQuorumCell(low: Margin | undefined, after: Margin | undefined): string {
  if (after === undefined || after.members === 0) return '-'
  const settled = `${formatMembersUp(after)} (${isMajorityUnknown(after) ? '?' : after.spare})`
  // Show the lowest member count only for a temporary dip. A low count while members are still joining is expected.
  return low !== undefined && low.members >= after.members && low.up < after.up
    ? `${settled} low ${low.up}`
    : settled
}

export function formatMembersUp(margin: Margin): string {
  return `${margin.up}/${margin.members}`
}

export function isMajorityUnknown(margin: Margin): boolean {
  return margin.spare < 0 && !isMajorityLost(margin)
}

/** Describes a quorum's failure tolerance, such as 'can lose 1' or 'majority is lost'. */
export function describeSpareMembers(margin: Margin): string {
  if (margin.members === 0) return 'does not exist'
  if (isMajorityUnknown(margin)) return `could not tell of ${margin.untold ?? 0}`
  return isMajorityLost(margin) ? 'majority is lost' : `can lose ${margin.spare}`
}
