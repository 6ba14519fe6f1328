import { exits } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { findEnginesToStart } from '../../diagnosis/sleepingCluster.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { Recipe } from '../../procedures/recover/recipe.ts'
import {
  chooseRecipeToStartStoppedCluster,
  isRecipeApplicable,
} from '../../procedures/recover/startStoppedCluster.ts'
import type { Observation } from '../observe/observation.ts'
import { planAndRun } from './planAndRun.ts'
import type { PlanRequest, RunArgs } from './planRequest.ts'

/**
 * Most plans that only start. Just running managers can tell whether the swarm counts on a stopped one that has left the
 * playbook, and just a swarm with a leader tells on which nodes its volumes lie.
 */
const MAX_START_PLANS = 3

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
  if (!args.nesting?.isBrief)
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
  const heading = args.stage && {
    introduce: () => 'Next plan of this stage, now that what was stopped runs:\n',
  }
  return startClusterThenRun({ ...request, ...heading }, args, io, starts + 1)
}
