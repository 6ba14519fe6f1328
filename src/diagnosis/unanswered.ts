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

/** A query that failed twice for no known reason: the host is reachable, and nothing that the query needs is known to be down. */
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
  /** What must be running for this query to work. We expect no answer while it is down, and other checks report that outage. */
  readonly needs?: 'engine' | 'leader'
  /** Returns true if a safety check of the given plan depends on this query. If omitted, the query always matters. */
  readonly matters?: (situation: Situation) => boolean
}

const hasWorkOnHost = ({ work, host }: Situation): boolean => work.some(step => step.host === host)

/**
 * True if the plan needs to know whether this host is in the swarm.
 * A plan that only deploys stacks does not, because it can use any working manager.
 */
function decidesMembership(situation: Situation): boolean {
  const { topology, host, work } = situation
  if (topology.only?.stacks) return false
  return listClusterManagers(topology).includes(host) || hasWorkOnHost(situation) || work.some(isRemoval)
}

/**
 * True if we need this host's list of volumes to notice a lost volume.
 * A restore needs the list only from the hosts that it changes. This lets the user move a volume away from a node that hangs.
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
  // This answer does not matter for a single replica without backups.
  // There is no quorum to protect, and the check for lost data needs a backup.
  'dtr.replica': {
    needs: 'engine',
    matters: ({ topology }) => !!topology.backup || topology.dtr?.replicas.length !== 1,
  },
  'dtr.data': { needs: 'engine' },
  'inventory.loss': {},
  // No plan depends on this query. Only `runbook status` uses it, to check the images.
  'inventory.sample': { matters: () => false },
  'storage.images': { matters: isStorageReadable },
  'stack.nodes': { needs: 'leader', matters: ({ topology }) => listTrackedVolumes(topology).length > 0 },
  'volume.uses': { needs: 'leader' },
  'volume.copies': { needs: 'engine', matters: mayHideLostVolume },
  // We need this answer to count the voters of a user-defined service. Without it, the quorum would look smaller than it is.
  'os.machine': {
    matters: ({ topology, host }) => topology.services?.some(({ hosts }) => hosts.includes(host)) === true,
  },
  'service.data': {},
  'service.identity': {},
} satisfies { readonly [fact in FactName]?: GuardingFact }

/**
 * True if a failed query is worth reporting. A query that no safety check uses is reported only if it timed out.
 * Its other errors are handled later, by the steps that need the answer.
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
  // Treat the postconditions of irreversible steps as safety checks too.
  // If they go unanswered, such a step might run although its work is already done.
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

/** Warns about the queries that got no answer, with one warning per host. */
export function warnOfUnansweredQueries(unanswered: readonly UnansweredQuery[]): readonly Finding[] {
  return [...Map.groupBy(unanswered, ({ host }) => host)].map(([host, queries]) => {
    const names = [...new Set(queries.map(({ fact }) => fact))]
    const more = names.length > MAX_NAMED_QUERIES ? ' and others' : ''
    const message = `${host} was queried twice for ${names.slice(0, MAX_NAMED_QUERIES).join(', ')}${more}, and ${queries[0]?.reason}`
    return createFinding('RB1152', [], message, LOOK_AT_HOST)
  })
}
