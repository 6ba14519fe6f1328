import { isMajorityLost, type Margin } from '../plan/quorum.ts'
import { nameQuorums } from '../plan/quorumNames.ts'
import { pluralize } from './layout.ts'

/** Formats a table cell with the number of cluster members that are up after a step, and how many of them may fail. */
export function formatQuorumTableCell(duringStep: Margin | undefined, afterStep: Margin | undefined): string {
  if (afterStep === undefined || afterStep.members === 0) return '-'
  const tolerableFailures = isMajorityUnknown(afterStep) ? '?' : afterStep.spare
  const stateAfterStep = `${formatMembersUp(afterStep)} (${tolerableFailures})`
  const hasTemporaryLow = duringStep !== undefined && takesMemberDownTemporarily(duringStep, afterStep)
  return hasTemporaryLow ? `${stateAfterStep} low ${duringStep.up}` : stateAfterStep
}

function takesMemberDownTemporarily(duringStep: Margin, afterStep: Margin): boolean {
  const addsMembers = afterStep.members > duringStep.members
  return !addsMembers && duringStep.up < afterStep.up
}

export function formatQuorumRow([name, margin]: readonly [string, Margin]): readonly string[] {
  return ['', nameQuorums([name]), `${formatMembersUp(margin)} up`, describeQuorumFailureTolerance(margin)]
}

export function formatMembersUp(margin: Margin): string {
  return `${margin.up}/${margin.members}`
}

export function isMajorityUnknown(margin: Margin): boolean {
  return margin.spare < 0 && !isMajorityLost(margin)
}

export function describeQuorumFailureTolerance(quorum: Margin): string {
  if (quorum.members === 0) return 'does not exist'
  if (isMajorityUnknown(quorum)) return `${quorum.untold ?? 0} in an unknown state`
  return isMajorityLost(quorum) ? `${nameQuorum(quorum)} is lost` : formatFailureTolerance(quorum.spare)
}

/** Formats the number of members that may fail, such as 'tolerates 1 failure'. */
export function formatFailureTolerance(spare: number): string {
  return `tolerates ${spare === 0 ? 'no failure' : pluralize(spare, 'failure')}`
}

export function nameQuorum({ needs }: Margin): string {
  return needs === undefined ? 'majority' : 'quorum'
}
