import { isLost, type Margin } from '../plan/quorum.ts'

/** Formats `3/3 (1) low 2`: members up / total, how many more may fail, and the lowest count during the step. */
export function cell(low: Margin | undefined, after: Margin | undefined): string {
  if (after === undefined || after.members === 0) return '-'
  const settled = `${share(after)} (${isUntold(after) ? '?' : after.spare})`
  // Show the low point only for a temporary dip. A lower count while members are still joining is expected.
  return low !== undefined && low.members >= after.members && low.up < after.up
    ? `${settled} low ${low.up}`
    : settled
}

export function share(margin: Margin): string {
  return `${margin.up}/${margin.members}`
}

export function isUntold(margin: Margin): boolean {
  return margin.spare < 0 && !isLost(margin)
}

/** Describes a quorum's failure tolerance, such as 'can lose 1' or 'majority is lost'. */
export function spareWords(margin: Margin): string {
  if (margin.members === 0) return 'does not exist'
  if (isUntold(margin)) return `could not tell of ${margin.untold ?? 0}`
  return isLost(margin) ? 'majority is lost' : `can lose ${margin.spare}`
}
