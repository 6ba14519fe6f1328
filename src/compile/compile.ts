import { type Finding, withoutErrorsCausedByOtherErrors } from '../findings/finding.ts'
import { digest } from '../plan/canonical.ts'
import { filterStepsKeepingDependencies } from '../plan/dependencies.ts'
import { factKey, type Facts } from '../plan/fact.ts'
import { MAJORITY_LOSS_CODE } from '../plan/majority.ts'
import { comesFromPlaybook, selectsUntaggedBuiltInSteps } from '../plan/only.ts'
import { sortByDependencies } from '../plan/order.ts'
import { listPlanQueries, uniqueQueries } from '../plan/refs.ts'
import { withIrreversibleRiskIfDeleting } from '../plan/reversible.ts'
import type { Digest, FactRef, Plan, Step, StepId } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import { downgradeAcceptedFindings, findAcceptance } from './accept.ts'
import type { Product, ProductSteps } from './product.ts'
import { withConfirmationFirst } from '../plan/questions.ts'

/** Compiles a playbook and host facts into a plan. The same input always gives the same bytes. */
export function compilePlan(
  topology: Topology,
  playbook: Digest,
  products: readonly Product[],
  facts: Facts,
): Plan {
  return completePlan(compileSteps(topology, products, facts), topology, playbook, products, facts)
}

/** The steps and quorums of a plan, which are enough to tell what the hosts must be queried for. */
type PlanDraft = Pick<Plan, 'steps' | 'quorums'>

export function compileSteps(topology: Topology, products: readonly Product[], facts: Facts): PlanDraft {
  const activeProducts = selectProducts(topology, products)
  const stepsByProduct = buildProductSteps(topology, products, facts)
  const customStepsProduct = activeProducts.find(product => product.place)
  const steps =
    customStepsProduct?.place?.({ topology, facts, after: [] }, stepsByProduct) ??
    stepsByProduct.flatMap(product => product.steps)
  const acceptedMajorityLoss = findAcceptance(topology, MAJORITY_LOSS_CODE)
  const quorums = activeProducts
    .flatMap(product => product.quorums(topology, facts))
    .map(quorum =>
      acceptedMajorityLoss === undefined ? quorum : { ...quorum, mayBreak: acceptedMajorityLoss.reason },
    )
  const ordered = sortByDependencies(steps)
  const { only } = topology
  const selected = selectsUntaggedBuiltInSteps(only)
    ? ordered
    : filterStepsKeepingDependencies(ordered, comesFromPlaybook)
  return { quorums, steps: selected.map(withIrreversibleRiskIfDeleting).map(withConfirmationFirst) }
}

/**
 * Turns a draft into a full plan by adding the host list and the digests of the playbook and the hosts' state. Planning
 * alternates between building steps and querying hosts, and only the last round needs a full plan.
 */
export function completePlan(
  draft: PlanDraft,
  topology: Topology,
  playbook: Digest,
  products: readonly Product[],
  facts: Facts,
): Plan {
  const { name, inventory, only, continues, procedure, inputs } = topology
  const hosts = { ...topology.hosts, ...topology.leaving }
  const customStepsProduct = selectProducts(topology, products).find(product => product.place)
  return {
    format: 'runbook.plan/1',
    name,
    ...(inventory !== undefined && { inventory }),
    from: { playbook, facts: digest(Object.fromEntries(selectFactsForReview(products, draft, facts))) },
    hosts: Object.fromEntries(Object.entries(hosts).sort(([a], [b]) => (a < b ? -1 : 1))),
    ...draft,
    ...(continues && { continues }),
    ...(procedure && { procedure }),
    ...(inputs && { inputs }),
    ...(only && {
      only: {
        chosen: only.chosen,
        hosts: only.hosts,
        follow: customStepsProduct?.listUnselectedHandlers?.(topology, facts) ?? [],
        ...(only.leftOut && { leftOut: only.leftOut }),
      },
    }),
  }
}

function selectProducts(topology: Topology, products: readonly Product[]): readonly Product[] {
  const selectedNames = topology.only?.products
  const wantedProducts = products.filter(product => product.wanted(topology))
  return selectedNames ? wantedProducts.filter(({ name }) => selectedNames.includes(name)) : wantedProducts
}

/**
 * Returns the query results that are stored in a saved plan and covered by its digest. Anything that could reveal the content of
 * a file on a host is removed.
 */
export function selectFactsForReview(
  products: readonly Product[],
  { steps }: PlanDraft,
  facts: Facts,
): Facts {
  const concealing = new Map(
    products
      .flatMap(product => product.facts.filter(fact => 'conceal' in fact))
      .map(fact => [fact.name, fact]),
  )
  const checks = steps.flatMap(step => [...step.goal, ...(step.onlyFor ?? [])])
  const checksByKey = Map.groupBy(
    checks.filter(({ fact }) => concealing.has(fact)),
    factKey,
  )
  const selected = new Map(withoutVolatileOrSecretFacts(products, facts))
  for (const [key, answer] of selected) {
    const fact = concealing.get(key.slice(0, key.indexOf('@')))
    if (!fact?.conceal || answer === null) continue
    const expected = (checksByKey.get(key) ?? []).map(({ is }) => is)
    selected.set(key, fact.conceal(answer, expected))
  }
  return selected
}

/** Leaves out secrets, and values that change on their own (such as the time). */
export function withoutVolatileOrSecretFacts(products: readonly Product[], facts: Facts): Facts {
  const unstableFacts = products
    .flatMap(product => product.facts)
    .filter(fact => fact.volatile ?? fact.secret)
  const unstableNames = new Set(unstableFacts.map(fact => fact.name))
  const getFactName = (key: string): string => key.slice(0, key.indexOf('@'))
  const stableKeys = [...facts.keys()].filter(key => !unstableNames.has(getFactName(key)))
  return new Map(stableKeys.map(key => [key, facts.get(key) ?? null]))
}

/**
 * Removes the secrets from the hosts' query results, so that the results can be stored. Values that change by themselves, such as
 * free disk space, are kept: the plan's digest ignores them, but its steps may depend on them.
 */
export function withoutSecretFacts(products: readonly Product[], facts: Facts): Facts {
  const secretNames = new Set(
    products.flatMap(product => product.facts.filter(fact => fact.secret).map(fact => fact.name)),
  )
  return new Map([...facts].filter(([key]) => !secretNames.has(key.slice(0, key.indexOf('@')))))
}

export function buildProductSteps(
  topology: Topology,
  products: readonly Product[],
  facts: Facts,
): readonly ProductSteps[] {
  const allSteps: Step[] = []
  let after: readonly StepId[] = []
  return selectProducts(topology, products).map(product => {
    const productSteps = product.planners.converge({ topology, facts, after })
    allSteps.push(...productSteps)
    // Products run in sequence: the next product depends on the final steps of all earlier products.
    const dependencyIds = new Set(allSteps.flatMap(step => step.needs))
    after = allSteps.filter(step => !dependencyIds.has(step.id)).map(step => step.id)
    const { name, followsCustomSteps } = product
    return { name, steps: productSteps, ...(followsCustomSteps && { followsCustomSteps }) }
  })
}

/** Lists all host facts that planning needs: those for building the steps, for the steps' checks and for the health checks. */
export function listRequiredFacts(
  topology: Topology,
  products: readonly Product[],
  plan: PlanDraft,
  facts?: Facts,
): readonly FactRef[] {
  const wantedProducts = selectProducts(topology, products)
  const planningQueries = wantedProducts.flatMap(product => product.listPlanningQueries(topology, facts))
  const healthChecks = wantedProducts.flatMap(product => product.healthy(topology))
  const aboutSteps =
    facts && products.flatMap(one => one.listQueriesAboutSteps?.(plan.steps, facts, topology) ?? [])
  const queries = uniqueQueries([
    ...planningQueries,
    ...(aboutSteps ?? []),
    ...listPlanQueries(plan),
    ...healthChecks,
  ])
  // Skip queries to hosts that the playbook does not list.
  // The first draft of a restore plan uses the host that made the backup, and that host may have been removed since.
  return queries.filter(({ host }) => host in topology.hosts || topology.leaving?.[host])
}

export function listFindingQueries(
  topology: Topology,
  products: readonly Product[],
  facts: Facts,
): readonly FactRef[] {
  return selectProducts(topology, products).flatMap(
    product => product.listFindingQueries?.(topology, facts) ?? [],
  )
}

export function collectFindings(
  topology: Topology,
  products: readonly Product[],
  facts?: Facts,
): readonly Finding[] {
  const findings = selectProducts(topology, products).flatMap(product => [
    ...product.rules(topology),
    ...(facts ? product.findings(topology, facts) : checkWithoutAnswers(product, topology)),
  ])
  return withoutErrorsCausedByOtherErrors(downgradeAcceptedFindings(topology, findings))
}

/**
 * Runs a product's host checks without any data from the hosts, and returns only the warnings. Errors and notes are dropped,
 * because they may be caused by the missing data.
 */
function checkWithoutAnswers(product: Product, topology: Topology): readonly Finding[] {
  return product.findings(topology, new Map()).filter(({ severity }) => severity === 'warning')
}
