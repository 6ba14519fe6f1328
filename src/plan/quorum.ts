import { contradictsExpectedJson, checkHolds, matchesSubset } from './check.ts'
import { factKey, type Facts } from './fact.ts'
import type { Check, Quorum } from './step.ts'

export interface Margin {
  readonly up: number
  readonly members: number
  /**
   * How many more members can fail before the quorum loses its majority.
   * Negative if fewer than a majority are known to be up. 0 if the quorum has no members.
   */
  readonly spare: number
  /** Number of members whose state is unknown. They do not count as up. */
  readonly untold?: number
  /** Set if the quorum needs this number of members, and not a majority. */
  readonly needs?: number
}

export function countNeededMembers({ needs }: Pick<Quorum, 'needs'>, members: number): number {
  return needs ?? Math.floor(members / 2) + 1
}

const NONE: ReadonlySet<string> = new Set()

/**
 * Counts a quorum's members and how many are up. A host whose membership is unknown counts as a member that is down.
 * @param expectedKeys the host queries whose answers were predicted instead of read from a host. Such answers may lack fields.
 */
export function countQuorum(quorum: Quorum, facts: Facts, expectedKeys = NONE): Margin {
  let members = 0
  let up = 0
  let untold = 0
  for (const voter of quorum.voters) {
    const key = factKey(voter.member)
    const membership = facts.get(key)
    const isKnown = membership !== undefined
    const isOutsider = expectedKeys.has(key)
      ? contradictsExpectedJson(voter.member.is, membership)
      : isKnown && !matchesSubset(voter.member.is, membership)
    if (isOutsider) continue
    members += 1
    if (isKnown && checkHolds(voter.up, facts)) up += 1
    else if (!isKnown || isPossiblyTrue(voter.up, facts, expectedKeys)) untold += 1
    else if (voter.untold && checkHolds(voter.untold, facts)) untold += 1
  }
  const spare = members === 0 ? 0 : up - countNeededMembers(quorum, members)
  const { needs } = quorum
  return { up, members, spare, ...(untold > 0 && { untold }), ...(needs !== undefined && { needs }) }
}

function isPossiblyTrue(check: Check, facts: Facts, expectedKeys: ReadonlySet<string>): boolean {
  const key = factKey(check)
  return !facts.has(key) || (expectedKeys.has(key) && !contradictsExpectedJson(check.is, facts.get(key)))
}

/** True if the majority is lost even if all members of unknown state are up. */
export function isMajorityLost({ spare, untold = 0 }: Margin): boolean {
  return spare + untold < 0
}

export function computeQuorumMargins(
  quorums: readonly Quorum[],
  facts: Facts,
  expectedKeys = NONE,
): { readonly [quorum: string]: Margin } {
  return Object.fromEntries(quorums.map(quorum => [quorum.name, countQuorum(quorum, facts, expectedKeys)]))
}
