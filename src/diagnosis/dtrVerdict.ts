import type { DtrMembership, ObservedMember } from './dtrMembers.ts'

/**
 * DTR's overall health. 'unwell' means that the database has quorum but most replicas are unhealthy, as in a storage
 * outage. 'no-login' means that the database has quorum but UCP does not verify logins.
 */
export type Verdict = 'none' | 'healthy' | 'degraded' | 'unwell' | 'no-login' | 'lost' | 'ghost' | 'unknown'

/** DTR's overall health, with the ids of its replicas grouped by their state. */
export interface DtrDiagnosis {
  readonly verdict: Verdict
  /** True if DTR has an even number of replicas, which adds no fault tolerance and risks a split brain. */
  readonly hasEvenReplicaCount: boolean
  readonly vanishedIds: readonly string[]
  readonly leftoverIds: readonly string[]
  readonly stoppedIds: readonly string[]
  readonly healthyIds: readonly string[]
}

export type Operation =
  | 'install'
  | 'start'
  | 'join'
  | 'remove-healthy'
  | 'remove-failed'
  | 'destroy'
  | 'reconfigure'
  | 'upgrade'
  | 'backup'
  | 'emergency-repair'
  | 'restore'

/** For each health state of DTR, the operations that are safe to run in that state. This is inferred from DTR's documentation. */
export const ALLOWED_OPERATIONS: { readonly [verdict in Verdict]: readonly Operation[] } = {
  none: ['install', 'start', 'destroy', 'restore'],
  healthy: ['start', 'join', 'remove-healthy', 'destroy', 'reconfigure', 'backup', 'upgrade'],
  degraded: ['start', 'remove-failed', 'destroy', 'backup'],
  unwell: ['start'],
  'no-login': ['start'],
  lost: ['start', 'emergency-repair'],
  ghost: ['start', 'remove-failed', 'destroy', 'backup'],
  unknown: ['start'],
}

export function diagnoseDtrHealth(membership: DtrMembership): DtrDiagnosis {
  const listIdsInState = (state: ObservedMember['state']): readonly string[] =>
    membership.members.filter(member => member.state === state).map(member => member.id)
  const details = {
    hasEvenReplicaCount: membership.members.length > 0 && membership.members.length % 2 === 0,
    vanishedIds: listIdsInState('ghost'),
    leftoverIds: membership.leftovers.map(({ id }) => id),
    stoppedIds: listIdsInState('stopped'),
    healthyIds: listIdsInState('healthy'),
  }
  return { verdict: classifyDtrHealth(membership, details.healthyIds.length), ...details }
}

function classifyDtrHealth(membership: DtrMembership, healthyCount: number): Verdict {
  const { database, members, installed, withVolumesOnly, unreadableHosts } = membership
  if (database === 'broken') return 'lost'
  if (database === 'no-login') return 'no-login'
  if (database === 'refused') return 'unknown'
  if (database === 'silent') {
    if (installed.some(replica => replica.containers > 0)) return 'unknown'
    if (withVolumesOnly.length === 0) return 'none'
    return unreadableHosts.length > 0 ? 'unknown' : 'lost'
  }
  const vanishedMemberCount = members.filter(member => member.state === 'ghost').length
  return classifyHealthByCounts(members.length, healthyCount, vanishedMemberCount, membership.acceptsWrites)
}

export function classifyHealthByCounts(
  memberCount: number,
  healthyCount: number,
  vanishedMemberCount: number,
  acceptsWrites: boolean,
): Verdict {
  if (memberCount === 0) return 'none'
  const majority = Math.floor(memberCount / 2) + 1
  if (healthyCount < majority) return acceptsWrites ? 'unwell' : 'lost'
  if (vanishedMemberCount > 0) return 'ghost'
  return healthyCount === memberCount ? 'healthy' : 'degraded'
}

/** Describes DTR's health for an error message, in words that can follow "the registry is". */
export function describeDtrHealthVerdict(verdict: Verdict): string {
  const phrases: { readonly [verdict in Verdict]?: string } = {
    lost: 'without its quorum',
    none: 'not installed',
    unknown: 'not reporting its members',
    'no-login': 'unable to log users in',
    unwell: 'unhealthy on most replicas',
    ghost: 'listing a replica that no longer exists',
  }
  return phrases[verdict] ?? verdict
}
