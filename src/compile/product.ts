import type { Finding } from '../findings/finding.ts'
import type { Fact, Facts } from '../plan/fact.ts'
import type { KindDoc } from '../plan/kind.ts'
import type { Check, FactRef, ChangeHandler, Quorum, Step, StepId } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import type { Member } from './member.ts'
import type { DowntimeQuery, DataItem, ClientEndpoint } from './endpoint.ts'

/** The input for building a product's steps: the resolved playbook, and the facts read from the hosts. */
export interface Context {
  readonly topology: Topology
  readonly facts: Facts
  /** Steps of earlier products (such as Docker before UCP) that must finish before this product's steps start. */
  readonly after: readonly StepId[]
}

/** A pure function that plans all steps of a procedure. Steps that are already done are included, and skipped when the plan runs. */
export type StepPlanner = (context: Context) => readonly Step[]

export interface StatusRow {
  readonly item: string
  readonly host?: string
  readonly state: 'ok' | 'degraded' | 'absent' | 'unknown'
  readonly detail: string
  /** Expiry time of a certificate, a licence or vendor support, in RFC 3339 format. */
  readonly endsAt?: string
  /** Start of a certificate's validity, in RFC 3339 format. */
  readonly startsAt?: string
  /** Source of the end-of-support date: a URL or the playbook. */
  readonly source?: string
}

/** The health of an installed product (such as UCP or DTR), its versions, and the operations that its state allows. */
export interface ProductHealth {
  readonly product: string
  /** The overall state. 'lost': a cluster member reports that the quorum is lost. 'unknown': the state could not be read. */
  readonly state: 'healthy' | 'degraded' | 'lost' | 'absent' | 'unknown'
  /** The labels that `runbook status` prints for the product's state, such as 'healthy', 'lost majority' or 'not installed'. */
  readonly verdict: readonly string[]
  /** All running versions, oldest first. */
  readonly versions: readonly string[]
  readonly wanted: string
  readonly allows?: readonly string[]
}

/** The plugin interface through which runbook plans and checks one product, such as Docker, UCP or DTR. */
export interface Product {
  readonly name: string
  /** True if the playbook uses this product. */
  wanted(topology: Topology): boolean
  /**
   * True if the user's own steps install this product. By default, those steps then run before the product's built-in steps.
   * A step can choose another position with `before` or `after`.
   */
  readonly followsCustomSteps?: true
  readonly facts: readonly Fact[]
  /** Returns extra host queries that planning needs, beyond those in the steps' own checks. `facts`: the answers so far. */
  listPlanningQueries(topology: Topology, facts?: Facts): readonly FactRef[]
  /**
   * Returns extra host queries that depend on the whole plan, such as digests of the files that its steps will replace. Called
   * even if `--only` excludes this product.
   */
  readonly listQueriesAboutSteps?: (
    steps: readonly Step[],
    facts: Facts,
    topology: Topology,
  ) => readonly FactRef[]
  /**
   * Returns host queries that are used only to report errors and warnings, not to plan steps. They may go to hosts that have no
   * role in the playbook. Such hosts are allowed to be unreachable.
   */
  readonly listFindingQueries?: (topology: Topology, facts: Facts) => readonly FactRef[]
  readonly planners: { readonly converge: StepPlanner; readonly [name: string]: StepPlanner }
  /** Returns the groups that must keep a quorum, such as swarm managers. Includes members that the playbook does not list. */
  quorums(topology: Topology, facts: Facts): readonly Quorum[]
  /** Returns groups of redundant members that need no majority, such as load balancers. Drills check that all of them are up. */
  readonly listRedundantGroups?: (topology: Topology) => readonly Quorum[]
  /** Lists the product's service instances on each host, with the systemd units and packages that each instance needs. */
  readonly listMembers?: (topology: Topology, facts: Facts) => readonly Member[]
  /** Lists the endpoints that the product offers to clients. Used by `runbook status` and by a drill's default tests. */
  readonly serves?: (topology: Topology) => readonly ClientEndpoint[]
  /** Lists the data that the product stores, such as images. Used by `runbook status` and by backups. */
  readonly holds?: (topology: Topology) => readonly DataItem[]
  readonly listDowntimeQueries?: (topology: Topology, facts: Facts) => readonly DowntimeQuery[]
  /** Returns the checks that confirm that the product matches the playbook. Every plan queries the hosts for these checks. */
  healthy(topology: Topology): readonly Check[]
  /** Returns extra host queries for `runbook status`. Plans exclude them, because answers such as ages change over time. */
  readonly listStatusQueries?: (topology: Topology, facts: Facts) => readonly FactRef[]
  /**
   * Predicts the queries that `runbook status` will need if the cluster is healthy. They are sent early, together with the
   * planning queries, to save a round trip.
   */
  readonly listExpectedStatusQueries?: (topology: Topology) => readonly FactRef[]
  /** Validates the playbook without contacting any host (sizing, versions, names). */
  rules(topology: Topology): readonly Finding[]
  /** Reports problems found in host facts (too little memory, a foreign swarm, missing curl). */
  findings(topology: Topology, facts: Facts): readonly Finding[]
  /** A help text for each kind of step that the product creates. */
  readonly kinds: readonly KindDoc[]
  /** Inserts a playbook's user-defined steps between the steps of the built-in products. */
  readonly place?: (context: Context, products: readonly ProductSteps[]) => readonly Step[]
  /** Lists the `onChange` handlers that a step may trigger, but that `--only` has excluded from the run. */
  readonly listUnselectedHandlers?: (topology: Topology, facts: Facts) => readonly ChangeHandler[]
}

export interface ProductSteps extends Pick<Product, 'name' | 'followsCustomSteps'> {
  readonly steps: readonly Step[]
}

export function withPlanner(product: Product, converge: StepPlanner): Product {
  return { ...product, planners: { ...product.planners, converge } }
}

/** Wraps a product so that `adapt` can alter the playbook and the hosts' state before the product plans or checks anything. */
export function withInput(
  product: Product,
  adapt: (topology: Topology, facts: Facts) => [Topology, Facts],
): Product {
  return {
    ...withPlanner(product, context => {
      const [topology, facts] = adapt(context.topology, context.facts)
      return product.planners.converge({ ...context, topology, facts })
    }),
    quorums: (topology, facts) => product.quorums(...adapt(topology, facts)),
    findings: (topology, facts) => product.findings(...adapt(topology, facts)),
  }
}
