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

/** The operations that are safe in each state of DTR's health, inferred from its manual. */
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

export const ADVICE_BY_VERDICT: { readonly [verdict in Verdict]: string } = {
  none: 'nothing is installed: install first',
  healthy: 'everything is healthy',
  degraded:
    'a replica is unhealthy: bring its host back, or let `runbook recover dtr-replica-loss` (its host answers) or dtr-node-loss (it does not) start it, or take it out and join it anew',
  unwell:
    'the database works, but most replicas are unhealthy: check what they share (storage, UCP, clocks, network) and do not remove any replica. `runbook recover` suggests a recipe',
  'no-login':
    'the database has its quorum, but UCP does not answer where the registry checks logins: bring that manager or balancer back, or let `runbook recover dtr-login-loss` give the registry another address; no replica needs a repair',
  lost: 'the quorum is lost: bring nodes back (engine, network, disk); when they are gone for good, `runbook recover dtr-majority-loss`: emergency-repair from the best survivor, then join',
  ghost:
    'the registry lists a replica that no longer exists: remove its id through a healthy replica, then join it again (apply, or `runbook recover dtr-replica-loss`)',
  unknown:
    'the registry does not say who its members are: see `runbook status`, check its hosts and the login',
}

export function diagnoseRegistry(membership: DtrMembership): DtrDiagnosis {
  const listIdsInState = (state: ObservedMember['state']): readonly string[] =>
    membership.members.filter(member => member.state === state).map(member => member.id)
  const details = {
    hasEvenReplicaCount: membership.members.length > 0 && membership.members.length % 2 === 0,
    vanishedIds: listIdsInState('ghost'),
    leftoverIds: membership.leftovers.map(({ id }) => id),
    stoppedIds: listIdsInState('stopped'),
    healthyIds: listIdsInState('healthy'),
  }
  return { verdict: classifyRegistryHealth(membership, details.healthyIds.length), ...details }
}

function classifyRegistryHealth(membership: DtrMembership, healthyCount: number): Verdict {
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
  }
  return phrases[verdict] ?? verdict
}
