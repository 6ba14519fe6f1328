/**
 * The steps that users write under `steps:` in a playbook. Read in this order:
 * 1. `stepKind.ts` defines what a kind of step provides. `sysctl.ts` is a short example, and `kindTable.ts` lists all kinds.
 * 2. `expand.ts` turns each playbook entry into one step per host and loop item.
 * 3. `place.ts` orders those steps among the built-in steps, and `oneAtATime.ts` restarts cluster members one at a time.
 *    `hostOrder.ts` decides where hosts wait for each other.
 * 4. `rules.ts` reports errors in the playbook, and `caveats.ts` predicts problems that the steps will cause on the hosts.
 */
import { buildProductSteps } from '../../compile/compile.ts'
import { emptyProduct } from '../../compile/idle.ts'
import type { Product, ProductSteps } from '../../compile/product.ts'
import { type Finding, means } from '../../findings/finding.ts'
import { machineQuery } from '../../os/facts.ts'
import type { Facts } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'
import { playbookStepFacts, playbookStepKindDocs } from '../../steps/kinds/kindTable.ts'
import { hasStepTools } from '../../steps/language/interpreters.ts'
import type { RankHosts } from './batches.ts'
import { listQueriesForStepWarnings, reportCaveats } from './caveats.ts'
import { listSourceHosts } from './copyOrder.ts'
import { decidedFact, listQueriesNeededToBuildSteps, expandSteps } from './expand.ts'
import { addWaitsAcrossHosts } from './hostOrder.ts'
import { linkRuntimeFacts } from './knownAfter.ts'
import { markStartOfNewUnitAsMaybeNeeded } from './newUnits.ts'
import { takeMembersDownOneAtATime } from './oneAtATime.ts'
import { moveMembershipStepsBeforeStarts } from './openings.ts'
import {
  listPendingHandlerQueries,
  listQueriesForRenamedHandlers,
  withStepsForOrphanedMarkers,
  reportOrphanedMarkers,
} from './orphanedMarkers.ts'
import { insertPlaybookSteps, type Placement } from './place.ts'
import { withoutNeedlessQuestions } from './questions.ts'
import { buildRevocationSteps, checkWhatLoginStillNeeds, listRevocationQueries } from './revoke.ts'
import { checkStepsAgainstFacts, validatePlaybookSteps } from './rules.ts'
import { listOutageQueries } from './swarmServices.ts'
import { rankForRollingRestartLowestFirst } from './turns.ts'
import { listHandlersExcludedByOnlyFlag } from './unselectedHandlers.ts'
import { refuseOutagesInLoops } from './runtimeLoops.ts'

/**
 * Wraps the user's `steps:` in the `Product` interface, through which the planner also gets the steps that install Docker or UCP.
 * Await `loadStepTools()` before using the result.
 */
export function createPlaybookStepsProduct(products: readonly Product[]): Product {
  const placeSteps = (topology: Topology, facts: Facts): GuardedPlacement =>
    insertUserStepsAmongBuiltInSteps(topology, facts, buildProductSteps(topology, products, facts), products)
  return {
    ...emptyProduct,
    name: 'steps',
    wanted: topology => (topology.steps ?? []).length > 0,
    facts: [...playbookStepFacts, decidedFact],
    listPlanningQueries: (topology, facts = new Map()) => [
      ...listQueriesNeededToBuildSteps(topology),
      ...listPendingHandlerQueries(topology),
      ...listQueriesForRenamedHandlers(topology, facts),
      ...listRevocationQueries(topology, facts),
      ...listSourceHosts(expandSteps(topology, facts).selectedEntries).map(machineQuery),
      ...listQueriesForStepWarnings(topology),
      ...listOutageQueries(topology, expandSteps(topology, facts).selectedEntries),
    ],
    rules: topology => [
      ...validatePlaybookSteps(topology),
      ...(hasStepTools() ? checkStepOrderIfPlannable(topology, placeSteps) : []),
    ],
    findings(topology, facts) {
      const placement = placeSteps(topology, facts)
      return [
        ...checkStepsAgainstFacts(topology, facts),
        ...(topology.only === undefined ? reportOrphanedMarkers(topology, facts) : []),
        ...checkWhatLoginStillNeeds(topology, facts),
        ...selectHostDependentFindings(placement),
        ...reportCaveats(topology, facts, placement.steps),
      ]
    },
    kinds: playbookStepKindDocs,
    place({ topology, facts }, stepsByProduct) {
      const builtIn = stepsByProduct.filter(({ name }) => name !== 'steps')
      const { steps } = insertUserStepsAmongBuiltInSteps(topology, facts, builtIn, products)
      // Clean up after steps that were deleted from the playbook. Skip that with `--only`, where unselected steps would look
      // deleted.
      const all =
        topology.only === undefined
          ? [
              ...withStepsForOrphanedMarkers(steps, topology, facts),
              ...buildRevocationSteps(topology, facts, steps),
            ]
          : steps
      return withoutNeedlessQuestions(all, topology, facts)
    },
    listUnselectedHandlers: listHandlersExcludedByOnlyFlag,
  }
}

type GuardedPlacement = Placement & { readonly ofPlan: readonly Finding[] }

function insertUserStepsAmongBuiltInSteps(
  topology: Topology,
  facts: Facts,
  stepsByProduct: readonly ProductSteps[],
  products: readonly Product[],
): GuardedPlacement {
  const { selectedEntries: expanded, lastHosts } = expandSteps(topology, facts)
  const listStepKinds = (): ReadonlySet<string> => listBuiltInStepKinds(topology, products)
  const members = products.flatMap(
    one => (one.followsCustomSteps && one.listMembers?.(topology, facts)) ?? [],
  )
  const rank: RankHosts = (hosts, group) => {
    const byMembers = rankForRollingRestartLowestFirst(members.filter(({ host }) => hosts.includes(host)))
    // A host that is already down (negative rank) goes first, even if the playbook's `last` option says that it should go last.
    const isLast = byMembers >= 0 && lastHosts?.get(group)?.some(host => hosts.includes(host))
    return isLast ? members.length + 1 : byMembers
  }
  const { steps, findings, stretches } = insertPlaybookSteps(stepsByProduct, expanded, listStepKinds, rank)
  const reordered = moveMembershipStepsBeforeStarts(steps, expanded, members, topology, facts)
  const linked = linkRuntimeFacts(reordered, expanded, stepsByProduct, topology, listStepKinds)
  const guarded = takeMembersDownOneAtATime(linked.steps, expanded, topology, facts, products, members)
  const ordered = addWaitsAcrossHosts(guarded.steps, stretches, members.length > 0)
  return {
    steps: ordered.steps.map(step => markStartOfNewUnitAsMaybeNeeded(step, topology, facts)),
    findings: [...findings, ...linked.findings],
    ofPlan: [
      ...guarded.findings,
      ...refuseOutagesInLoops(guarded.steps, expanded),
      ...ordered.findings,
      ...(linked.skipped ?? []),
    ],
  }
}

/** Selects the errors and warnings that depend on the hosts' state. All others were reported when the playbook was validated. */
function selectHostDependentFindings({ findings, ofPlan }: GuardedPlacement): readonly Finding[] {
  return [...findings.filter(finding => means(finding, 'skippedStep')), ...ofPlan]
}

function listBuiltInStepKinds(topology: Topology, products: readonly Product[]): ReadonlySet<string> {
  return new Set(
    buildProductSteps(topology, products, new Map()).flatMap(({ steps }) => steps.map(({ kind }) => kind)),
  )
}

function checkStepOrderIfPlannable(
  topology: Topology,
  placeSteps: (topology: Topology, facts: Facts) => Placement,
): readonly Finding[] {
  try {
    return placeSteps(topology, new Map()).findings
  } catch {
    // Planning can throw if the playbook has other errors. Other validation rules report those.
    return []
  }
}
