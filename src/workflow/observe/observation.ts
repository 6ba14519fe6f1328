import type { ClusterRecord } from '../../diagnosis/record.ts'
import type { BackupSummary } from '../../adapters/stores/backupSets.ts'
import {
  compileSteps,
  completePlan,
  collectFindings,
  listFindingQueries,
  listRequiredFacts,
} from '../../compile/compile.ts'
import type { Product } from '../../compile/product.ts'
import type { DataState } from '../../diagnosis/diagnosis.ts'
import type { Finding } from '../../findings/finding.ts'
import type { LeaseStatus } from '../../hosts/agent/lease.ts'
import type { Unreachable } from '../../hosts/session.ts'
import { factKey, type Facts } from '../../plan/fact.ts'
import type { Digest, FactRef, HostName, Plan } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { LeaseSnapshot } from '../../run/lease.ts'
import { type Observed, readFactsFromHosts } from '../../run/observe.ts'
import type { Sessions, Runtime } from '../../run/runtime.ts'
import type { KnownImageLoss } from './knownLoss.ts'
import type { UnansweredQuery } from '../../diagnosis/unanswered.ts'
import { askAfterFirstRound, repeatFailedQueries } from './askTwice.ts'

/** A plan together with the hosts' answers (facts) that it was built from. */
export interface Observation {
  readonly plan: Plan
  readonly facts: Facts
  readonly refs: readonly FactRef[]
  readonly unreachable: ReadonlyMap<HostName, Unreachable>
  readonly unanswered?: readonly UnansweredQuery[]
  readonly findings: readonly Finding[]
  /** The answers to `Product.listFindingQueries`. */
  readonly findingFacts?: Facts
  /** Replaces the default help text of the warning that says which hosts the plan skips. */
  readonly excludedHostsHelp?: string | undefined
  /** The skipped hosts that the plan also removes from the cluster, because they were declared lost. */
  readonly givenUp?: readonly HostName[]
  /** The state of the hosts' locks at the time of the first query. */
  readonly before?: LeaseSnapshot
  /** The answers to the first batch of queries, including the extra queries that the caller passed as `prefetch`. */
  readonly firstRound?: Observed | undefined
  /** Data that is missing on the hosts, and that a backup has or might have. */
  readonly losses?: readonly DataLossReport[]
  readonly knownLoss?: KnownImageLoss
  /** The cluster description that the hosts store. The safety checks reuse it when they run again after locking. */
  readonly record?: ClusterRecord | undefined
}

/**
 * The answers to one batch of queries can lead to further queries. This limits the number of batches; a plan that needs more
 * indicates a bug. A long chain of queries is, for example:
 * 1. Which manager answers?
 * 2. Which node holds a volume?
 * 3. What does that node have?
 * 4. Which steps are already done?
 */
const MAX_ROUNDS = 6

interface ObserveOptions {
  /** Hosts that are not asked. */
  readonly without?: readonly HostName[] | undefined
  /** Extra queries to send with the first batch. Their answers are for the caller, and do not affect the plan. */
  readonly prefetch?: readonly FactRef[] | undefined
  /** An earlier observation of the same hosts. Its queries are not sent again. */
  readonly earlier?: Observation | undefined
}

/**
 * Queries the hosts and builds the plan. The answers may raise further queries, so this repeats until the plan needs nothing
 * more.
 */
export async function observeHosts(
  topology: Topology,
  playbook: Digest,
  products: readonly Product[],
  runtime: Runtime,
  sessions: Sessions,
  { without = [], prefetch = [], earlier }: ObserveOptions = {},
): Promise<Observation> {
  let facts: Facts = new Map()
  let firstRound = earlier?.firstRound
  const asked = new Map<string, FactRef>()
  const answered = new Set(earlier?.refs.map(factKey))
  const unreachable = new Map<HostName, Unreachable>(earlier?.unreachable)
  const failed = [...(earlier?.unanswered ?? [])]
  const leases = new Map<HostName, LeaseStatus>()
  const before: LeaseSnapshot = earlier?.before ?? { atMs: runtime.clock.now(), leases }
  const mayAsk = ({ host }: FactRef): boolean => !unreachable.has(host) && !without.includes(host)
  for (let round = 0; round < MAX_ROUNDS; round++) {
    const draft = compileSteps(topology, products, facts)
    const unread = listRequiredFacts(topology, products, draft, facts).filter(ref => !asked.has(factKey(ref)))
    if (unread.length === 0) {
      const plan = completePlan(draft, topology, playbook, products, facts)
      const forFindings = listFindingQueries(topology, products, facts).filter(
        ref => !asked.has(factKey(ref)) && mayAsk(ref),
      )
      const further =
        forFindings.length > 0 &&
        (await askAfterFirstRound(forFindings, { firstRound, unreachable }, facts, { runtime, sessions }))
      const allFacts = further ? new Map([...facts, ...further.facts]) : facts
      const findings = collectFindings(topology, products, allFacts)
      const refs = [...asked.values()]
      const unanswered = [
        ...failed.filter(query => asked.has(factKey(query))),
        ...(further ? further.unanswered : []),
      ]
      const observation = { plan, facts, refs, unreachable, unanswered, findings, before, firstRound }
      return further ? { ...observation, findingFacts: further.facts } : observation
    }
    for (const ref of unread) asked.set(factKey(ref), ref)
    const sentAlong =
      round === 0 ? [...prefetch, ...listExpectedFindingQueries(topology, products, unread)] : []
    const first = await readFactsFromHosts(
      [...unread, ...sentAlong].filter(ref => mayAsk(ref) && !answered.has(factKey(ref))),
      runtime,
      sessions,
      (host, lease) => {
        if (!leases.has(host)) leases.set(host, lease)
      },
    )
    firstRound ??= first
    const observed = await repeatFailedQueries(unread, first, earlier?.facts ?? facts, { runtime, sessions })
    failed.push(...observed.unanswered)
    facts = new Map([
      ...facts,
      ...[...(earlier?.facts ?? []), ...observed.facts].filter(([key]) => asked.has(key)),
    ])
    // Do not report an excluded host as unreachable. A query fails with that error when it needs a value from an excluded host.
    for (const [host, error] of observed.unreachable)
      if (!without.includes(host)) unreachable.set(host, error)
  }
  throw new Error(`planning did not finish after ${MAX_ROUNDS} rounds of queries to the hosts`)
}

/**
 * Lists the queries for warnings and errors that can be sent early, in the first batch.
 * Skips hosts that the plan itself does not query, since they may be unreachable.
 */
function listExpectedFindingQueries(
  topology: Topology,
  products: readonly Product[],
  ofPlan: readonly FactRef[],
): readonly FactRef[] {
  const hosts = new Set(ofPlan.map(({ host }) => host))
  return listFindingQueries(topology, products, new Map()).filter(({ host }) => hosts.has(host))
}

/**
 * Compiles a plan without contacting hosts or reading secrets. Hosts are assumed empty unless `knownFacts` says
 * otherwise.
 */
export function compilePlanOffline(
  topology: Topology,
  playbook: Digest,
  products: readonly Product[],
  knownFacts: Facts = new Map(),
): Observation {
  const planned = planForEmptyHosts(topology, playbook, products, knownFacts)
  return { ...planned, unreachable: new Map(), findings: collectFindings(topology, products) }
}

/**
 * Builds the plan as if nothing were installed on the hosts, and lists the plan's queries. Does not check for errors or warnings.
 */
export function planForEmptyHosts(
  topology: Topology,
  playbook: Digest,
  products: readonly Product[],
  knownFacts: Facts = new Map(),
): Pick<Observation, 'plan' | 'facts' | 'refs'> {
  let facts = knownFacts
  for (let round = 0; round < MAX_ROUNDS; round++) {
    const draft = compileSteps(topology, products, facts)
    const refs = listRequiredFacts(topology, products, draft)
    const unread = refs.filter(ref => !facts.has(factKey(ref)))
    if (unread.length === 0)
      return { plan: completePlan(draft, topology, playbook, products, facts), facts, refs }
    const extended = new Map(facts)
    for (const ref of unread) extended.set(factKey(ref), null)
    facts = extended
  }
  throw new Error(`planning did not finish after ${MAX_ROUNDS} rounds of queries to the hosts`)
}

/** Describes data that is missing on the hosts. `finding` is the error or warning that is shown to the user. */
export interface DataLossReport {
  readonly finding: Finding
  readonly data: DataState
  /** The backup from which the missing data can be restored. */
  readonly source?: BackupSummary
}
