import { exits } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import type { Product } from '../../compile/product.ts'
import { findBalancersToStart } from '../../diagnosis/balancer.ts'
import { listLaggingDtrWorkersToStartLast } from '../../diagnosis/givenUpAtRest.ts'
import type { RecoveryContext } from '../../diagnosis/recoveryContext.ts'
import { findEnginesToStart } from '../../diagnosis/sleepingCluster.ts'
import { filterStepsKeepingDependencies } from '../../plan/dependencies.ts'
import { sortByDependencies } from '../../plan/order.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { products } from '../../procedures/catalog/products.ts'
import { findReachable } from '../../procedures/customSteps/place.ts'
import { loginLoss as startBalancersRecipe } from '../../procedures/recover/loginLoss.ts'
import { powerCut as startEnginesRecipe } from '../../procedures/recover/powerCut.ts'
import type { Recipe } from '../../procedures/recover/recipe.ts'
import { listStepEntries } from '../../steps/entries.ts'
import type { Observation } from '../observe/observation.ts'
import { planAndRun } from './planAndRun.ts'
import type { PlanRequest, RunArgs } from './planRequest.ts'

/**
 * Most plans that only start. Just running managers can tell whether the swarm counts on a stopped one that has left the
 * playbook, and just a swarm with a leader tells on which nodes its volumes lie.
 */
const MAX_START_PLANS = 3

/**
 * Brings back those of the playbook's custom steps that come before the start of an engine on their host, since it may not start
 * without them. All others, and their findings, wait for the second plan: only a running cluster shows whom they interrupt.
 */
function withCustomStepsBeforeEngineStart(product: Product): Product {
  const applyProduct = products.find(other => other.name === product.name) ?? product
  const { place } = applyProduct
  if (place === undefined) return product
  return {
    ...product,
    wanted: ({ steps = [] }) => listStepEntries(steps).some(({ spec }) => spec.before !== undefined),
    listPlanningQueries: topology => applyProduct.listPlanningQueries(topology),
    place(context, stepsByProduct) {
      const steps = sortByDependencies(place(context, stepsByProduct))
      const builtInIds = new Set(stepsByProduct.flatMap(one => one.steps.map(({ id }) => id)))
      const engineStarts = steps.filter(({ kind }) => kind === 'docker.start')
      const needs = new Map(steps.map(step => [step.id, step.needs]))
      const engineStartIds = engineStarts.map(({ id }) => id)
      const prerequisiteIds = findReachable(engineStartIds, id => needs.get(id) ?? [])
      return filterStepsKeepingDependencies(
        steps,
        ({ id, host }) =>
          builtInIds.has(id) || (prerequisiteIds.has(id) && engineStarts.some(start => start.host === host)),
      )
    },
  }
}

/** Returns the recipe that must start the cluster before the plan of `apply` can be trusted, if any. */
export function chooseRecipeToStartStoppedCluster(context: RecoveryContext): Recipe | undefined {
  const { topology, facts } = context
  // DTR lists its replicas only after a login, which needs the balancer.
  const isBalancerStopped = findBalancersToStart(topology, facts).length > 0
  const candidates = isBalancerStopped ? [startEnginesRecipe, startBalancersRecipe] : [startEnginesRecipe]
  const recipe = candidates.find(candidate => isRecipeApplicable(candidate, context))
  // The next plan starts these hosts, unless DTR turns out to have dropped their replicas.
  const hostsToStartLater = listLaggingDtrWorkersToStartLast(topology, facts)
  return recipe && withPrerequisitesOfEngines(withoutStarting(hostsToStartLater, recipe))
}

function withoutStarting(hosts: readonly HostName[], recipe: Recipe): Recipe {
  return { ...recipe, products: hostsToSkip => recipe.products([...hostsToSkip, ...hosts]) }
}

function withPrerequisitesOfEngines(recipe: Recipe): Recipe {
  return { ...recipe, products: skipped => recipe.products(skipped).map(withCustomStepsBeforeEngineStart) }
}

function isRecipeApplicable({ applies: listObjections }: Recipe, context: RecoveryContext): boolean {
  return listObjections(context).length === 0
}

/** Plans and runs a request, and returns the exit code. If the cluster is stopped, first runs a separate plan to start it. */
export async function startClusterThenRun(
  request: PlanRequest,
  args: RunArgs,
  io: Io,
  starts = 0,
): Promise<number> {
  const { without: lost } = request.playbook
  const chosen: { startRecipe?: Recipe | undefined } = {}
  const defer = (observation: Observation, topology: Topology): boolean => {
    const mayStart =
      starts === 0 || (starts < MAX_START_PLANS && findEnginesToStart(topology, observation.facts).length > 0)
    chosen.startRecipe = mayStart
      ? chooseRecipeToStartStoppedCluster({ topology, facts: observation.facts, lost })
      : undefined
    // Errors that show only once the cluster has started may need another stage, so a repair diagnoses it again.
    const isRefused = observation.findings.some(({ severity }) => severity === 'error')
    return chosen.startRecipe !== undefined || (args.stage !== undefined && starts > 0 && isRefused)
  }
  const { code } = await planAndRun({ ...request, defer }, args, io)
  const { startRecipe } = chosen
  if (!startRecipe) return code
  if (!io.isBrief)
    io.err(
      `the cluster ${request.playbook.topology.name} is stopped, or a part of it. This plan only starts that; a second plan will then make the remaining changes.\n`,
    )
  const hasStartedMeanwhile = ({ facts }: Observation, topology: Topology): boolean =>
    !isRecipeApplicable(startRecipe, { topology, facts, lost })
  const startup = await planAndRun(
    { ...request, purpose: 'start', products: startRecipe.products(lost), defer: hasStartedMeanwhile },
    args,
    io,
  )
  if (startup.code !== exits.ok || args.dryRun) return startup.code
  const heading = io.isStage && {
    introduce: () => 'Next plan of this stage, now that what was stopped runs:\n',
  }
  return startClusterThenRun({ ...request, ...heading }, args, io, starts + 1)
}
