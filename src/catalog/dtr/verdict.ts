import type { Members, SeenMember } from './members.ts'

/**
 * One word for the registry as a whole, inferred from the health endpoints. 'unwell': its database has its majority, and most
 * members call themselves ill all the same, as all do at once when their storage is away. 'no-login': its database has its majority,
 * and UCP does not check its logins.
 */
export type Verdict = 'none' | 'healthy' | 'degraded' | 'unwell' | 'no-login' | 'lost' | 'ghost' | 'unknown'

/** The verdict with what it was reached from. */
export interface Diagnosis {
  readonly verdict: Verdict
  /** The number of members is even: no loss more than with one fewer, and it can split in half. */
  readonly even: boolean
  readonly ghosts: readonly string[]
  readonly strays: readonly string[]
  readonly failed: readonly string[]
  readonly stopped: readonly string[]
  /** The run that should have made them broke off. */
  readonly half: readonly string[]
  readonly healthy: readonly string[]
}

/** What can be done to a registry. */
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

/**
 * What is allowed under which verdict, inferred from the manual. `start` brings stopped containers back, which is the first aid after
 * a lost majority and changes no membership. `destroy` here means parts of an id that the database does not know.
 */
export const allowed: { readonly [verdict in Verdict]: readonly Operation[] } = {
  none: ['install', 'start', 'destroy', 'restore'],
  healthy: ['start', 'join', 'remove-healthy', 'destroy', 'reconfigure', 'backup', 'upgrade'],
  degraded: ['start', 'remove-failed', 'destroy', 'backup'],
  unwell: ['start'],
  'no-login': ['start'],
  lost: ['start', 'emergency-repair'],
  ghost: ['start', 'remove-failed', 'destroy', 'backup'],
  unknown: ['start'],
}

/** What a person does about a verdict that does not allow what is wanted. */
export const recipes: { readonly [verdict in Verdict]: string } = {
  none: 'nothing is installed: install first',
  healthy: 'all is well',
  degraded:
    'a member is not well: bring its host back, or let `runbook recover dtr-replica-loss` (its host answers) or dtr-node-loss (it does not) start it, or take it out and join it anew',
  unwell:
    'the database works, and most members call themselves ill: mend what they share (storage, UCP, clocks, network), and they get well; none is to be taken out for it. `runbook recover` names what fits',
  'no-login':
    'the database has its majority, but the UCP manager that checks logins does not answer: bring that manager back, or let `runbook recover dtr-login-loss` point the registry at another one; no replica needs a repair',
  lost: 'the majority is lost: bring nodes back (engine, network, disk); when they are gone for good, `runbook recover dtr-majority-loss`: emergency-repair from the best survivor, then join',
  ghost:
    'a member of which nothing is left: remove its id through a healthy replica, then join (apply, or `runbook recover dtr-replica-loss`)',
  unknown:
    'the registry does not say who its members are: see `runbook status`, check its hosts and the login',
}

/** The verdict over what was seen. Pure. */
export function diagnose(census: Members): Diagnosis {
  const ids = (state: SeenMember['state']): readonly string[] =>
    census.members.filter(one => one.state === state).map(one => one.id)
  const parts = {
    even: census.members.length > 0 && census.members.length % 2 === 0,
    ghosts: ids('ghost'),
    strays: census.strays.map(one => one.id),
    failed: ids('failed'),
    stopped: ids('stopped'),
    half: ids('half'),
    healthy: ids('healthy'),
  }
  return { verdict: verdictOf(census, parts.healthy.length), ...parts }
}

function verdictOf(census: Members, healthy: number): Verdict {
  const { database, members, carried, kept, untold } = census
  if (database === 'broken') return 'lost'
  if (database === 'no-login') return 'no-login'
  if (database === 'refused') return 'unknown'
  if (database === 'silent') {
    if (carried.some(one => one.containers > 0)) return 'unknown'
    return kept.length === 0 ? 'none' : untold.length > 0 ? 'unknown' : 'lost'
  }
  const ghosts = members.filter(one => one.state === 'ghost').length
  return wordFor(members.length, healthy, ghosts, census.writes)
}

/** The word for a number of members, of which some are healthy and some are ghosts. @param writes their database takes writes */
export function wordFor(members: number, healthy: number, ghosts: number, writes: boolean): Verdict {
  if (members === 0) return 'none'
  if (healthy < Math.floor(members / 2) + 1) return writes ? 'unwell' : 'lost'
  if (ghosts > 0) return 'ghost'
  return healthy === members ? 'healthy' : 'degraded'
}

/** Completes the sentence "the registry is …". */
export function describeVerdict(verdict: Verdict): string {
  const words: { readonly [verdict in Verdict]?: string } = {
    lost: 'without its majority',
    none: 'not installed',
    unknown: 'silent',
    'no-login': 'without logins',
  }
  return words[verdict] ?? verdict
}
