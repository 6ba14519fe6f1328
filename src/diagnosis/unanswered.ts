/**
 * Refuses a plan if a safety check could not get the answers that it needs from the hosts. Safety checks only report the problems
 * that they see, so a check with missing answers would otherwise silently let a dangerous plan through.
 */

import { listStepsThatMayRun } from '../plan/forecast.ts'
import type { FactName } from '../plan/names.gen.ts'
import type { FactRef, HostName, Plan, Step } from '../plan/step.ts'
import { type Facts, factKey } from '../plan/fact.ts'
import { type Finding, createFinding } from '../findings/finding.ts'
import type { Topology } from '../playbook/topology.ts'
import { diagnoseHost, isEngineStopped } from './hosts.ts'
import { downgradeAcceptedFindings } from '../compile/accept.ts'
import { getEffects, isRemoval } from '../products/stepEffects.ts'
import { hasFailedToReadSharedStorage } from './storage.ts'
import { listClusterManagers } from '../compile/clusterSpec.ts'
import { listTrackedVolumes } from '../products/volumes/declared.ts'
import { locateVolumes } from './volumes.ts'
import { comesFromPlaybook } from '../plan/only.ts'

/** A query that a reachable host has failed to answer twice, although none of the query's dependencies is known to be down. */
export interface UnansweredQuery extends FactRef {
  readonly reason: string
}

interface Situation {
  readonly topology: Topology
  readonly facts: Facts
  /** The host that has not answered. */
  readonly host: HostName
  /** The pending steps that change something. */
  readonly work: readonly Step[]
}

interface GuardingFact {
  /**
   * What must be running for this query to work: Docker on the host, or a swarm leader.
   * If that is down, a missing answer is expected, and other safety checks report the outage.
   */
  readonly needs?: 'engine' | 'leader'
  /** Returns true if a safety check of the given plan depends on this query. If omitted, the query always matters. */
  readonly matters?: (situation: Situation) => boolean
}

const hasWorkOnHost = ({ work, host }: Situation): boolean => work.some(step => step.host === host)

/**
 * True if the plan depends on the host's answers about swarm membership.
 * A plan that only deploys stacks never does, because it can use any manager that sees a leader.
 */
function decidesMembership(situation: Situation): boolean {
  const { topology, host, work } = situation
  if (topology.only?.stacks) return false
  return listClusterManagers(topology).includes(host) || hasWorkOnHost(situation) || work.some(isRemoval)
}

/**
 * True if we need this host's list of volumes to notice a lost volume. A restore is a special case: if a volume's node hangs, the
 * user restores the volume to another node. That restore does not touch the hung node, so it needs no answer from there.
 */
function mayHideLostVolume(situation: Situation): boolean {
  const { topology, facts, host, work } = situation
  if (work.some(step => getEffects(step).restores === 'application')) return hasWorkOnHost(situation)
  return locateVolumes(topology, facts).some(located => !('host' in located) || located.host === host)
}

const isStorageReadable = ({ topology, facts, host }: Situation) =>
  !hasFailedToReadSharedStorage(topology, facts, host)

/**
 * The queries on which the safety checks against data loss and quorum loss depend.
 * If a query is missing from this table, the test in test/simulation/lives/knowingLess.ts should notice.
 */
const GUARDING_FACTS: { readonly [fact: string]: GuardingFact } = {
  'docker.swarm': { needs: 'engine', matters: decidesMembership },
  'docker.asleep': {},
  'docker.managerPort': {},
  'docker.nodes': { needs: 'leader', matters: decidesMembership },
  'docker.members': { needs: 'leader', matters: decidesMembership },
  'docker.objects': { needs: 'leader' },
  'ucp.node': { needs: 'engine', matters: decidesMembership },
  // With one replica and no backups, no safety check uses this answer: there is no quorum to lose, and the check that prevents a
  // fresh install over lost data applies only if there is a backup.
  'dtr.replica': {
    needs: 'engine',
    matters: ({ topology }) => !!topology.backup || topology.dtr?.replicas.length !== 1,
  },
  'dtr.data': { needs: 'engine' },
  'inventory.loss': {},
  // Only the image check of `status` uses this fact. No plan depends on it.
  'inventory.sample': { matters: () => false },
  'storage.images': { matters: isStorageReadable },
  'stack.nodes': { needs: 'leader', matters: ({ topology }) => listTrackedVolumes(topology).length > 0 },
  'volume.uses': { needs: 'leader' },
  'volume.copies': { needs: 'engine', matters: mayHideLostVolume },
  // For a service under `services:`, a member counts as a voter only if its host answers this query.
  // A missing answer would therefore make the quorum look smaller than it is.
  'os.machine': {
    matters: ({ topology, host }) => topology.services?.some(({ hosts }) => hosts.includes(host)) === true,
  },
  'service.data': {},
  'service.identity': {},
} satisfies { readonly [fact in FactName]?: GuardingFact }

/**
 * True if a query that got no answer should have got one, so that the failure is worth reporting. If no safety check uses the
 * query, only a timeout is reported here. Other errors are handled later, by the steps that need the answer.
 */
export function isAnswerOwed({ fact, host }: FactRef, hasTimedOut: boolean, facts: Facts): boolean {
  const guarding = GUARDING_FACTS[fact]
  if (!guarding) return hasTimedOut
  if (guarding.needs === 'leader') return diagnoseHost(facts, host).seesLeader
  return guarding.needs !== 'engine' || !isEngineStopped(facts, host)
}

/**
 * Reports the queries that the hosts have failed to answer.
 * A missing answer is an error if a safety check of this plan depends on it, and a warning otherwise.
 */
export function checkQueriesAnswered(
  topology: Topology,
  { plan, facts }: { readonly plan: Plan; readonly facts: Facts },
  unanswered: readonly UnansweredQuery[],
): readonly Finding[] {
  if (unanswered.length === 0) return []
  const work = listStepsThatMayRun(plan, facts).filter(({ run }) => run.some(op => !('await' in op)))
  // A step is skipped if its postcondition already holds. So for an irreversible step, the queries in the postcondition are
  // safety checks too: without their answers, the step might run needlessly.
  const irreversible = work.filter(step => step.risk === 'irreversible' && !comesFromPlaybook(step))
  const goalKeys = irreversible.flatMap(({ goal }) => goal.map(factKey))
  const isGuarding = (query: FactRef): boolean => {
    if (goalKeys.includes(factKey(query))) return true
    const guarding = GUARDING_FACTS[query.fact]
    return (
      work.length > 0 &&
      !!guarding &&
      (guarding.matters?.({ topology, facts, host: query.host, work }) ?? true)
    )
  }
  const refusals = unanswered.filter(isGuarding).map(({ fact, host, reason }): Finding => {
    const message = `cannot tell whether this plan would lose data or a quorum: ${host} was queried twice for ${fact}, and ${reason}`
    const help = `${LOOK_AT_HOST}. To continue without that answer, add to \`accept\`: { code: RB1151, query: ${fact}, host: ${host}, reason: WHY }`
    return { ...createFinding('RB1151', [], message, help), data: { query: fact, host } }
  })
  const others = unanswered.filter(query => !isGuarding(query))
  return [...downgradeAcceptedFindings(topology, refusals), ...warnOfUnansweredQueries(others)]
}

const LOOK_AT_HOST = 'check the load, Docker and the storage on that host, then try again'
const MAX_NAMED_QUERIES = 3

/** Returns one warning for each host. */
export function warnOfUnansweredQueries(unanswered: readonly UnansweredQuery[]): readonly Finding[] {
  return [...Map.groupBy(unanswered, ({ host }) => host)].map(([host, queries]) => {
    const names = [...new Set(queries.map(({ fact }) => fact))]
    const more = names.length > MAX_NAMED_QUERIES ? ' and others' : ''
    const message = `${host} was queried twice for ${names.slice(0, MAX_NAMED_QUERIES).join(', ')}${more}, and ${queries[0]?.reason}`
    return createFinding('RB1152', [], message, LOOK_AT_HOST)
  })
}
