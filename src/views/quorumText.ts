import { isMajorityLost, type Margin } from '../plan/quorum.ts'

/** Formats a table cell with the number of cluster members that are up after a step, and how many of them may fail. */
export function formatQuorumTableCell(duringStep: Margin | undefined, afterStep: Margin | undefined): string {
  if (afterStep === undefined || afterStep.members === 0) return '-'
  const cell = `${formatMembersUp(afterStep)} (${isMajorityUnknown(afterStep) ? '?' : afterStep.spare})`
  // True if the step temporarily takes a cluster member down. A step that adds members does not count.
  const dipsDuringStep =
    duringStep !== undefined && duringStep.members >= afterStep.members && duringStep.up < afterStep.up
  return dipsDuringStep ? `${cell} low ${duringStep.up}` : cell
}

export function formatQuorumRow([name, margin]: readonly [string, Margin]): readonly string[] {
  return ['', name, `${formatMembersUp(margin)} up`, describeQuorumFailureTolerance(margin)]
}

export function formatMembersUp(margin: Margin): string {
  return `${margin.up}/${margin.members}`
}

export function isMajorityUnknown(margin: Margin): boolean {
  return margin.spare < 0 && !isMajorityLost(margin)
}

export function describeQuorumFailureTolerance(quorum: Margin): string {
  if (quorum.members === 0) return 'does not exist'
  if (isMajorityUnknown(quorum)) return `state unknown for ${quorum.untold ?? 0}`
  return isMajorityLost(quorum) ? `${nameQuorum(quorum)} is lost` : `can lose ${quorum.spare}`
}

export function nameQuorum({ needs }: Margin): string {
  return needs === undefined ? 'majority' : 'quorum'
}
