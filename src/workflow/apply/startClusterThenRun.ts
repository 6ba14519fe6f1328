import { exits } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { findBalancersToStart } from '../../diagnosis/balancer.ts'
import type { RecoveryContext } from '../../diagnosis/recoveryContext.ts'
import { findEnginesToStart } from '../../diagnosis/sleepingCluster.ts'
import { loginLoss } from '../../procedures/recover/loginLoss.ts'
import { powerCut } from '../../procedures/recover/powerCut.ts'
import type { Recipe } from '../../procedures/recover/recipe.ts'
import type { Survey } from '../survey/survey.ts'
import { planAndRun, type PlanRequest, type RunArgs } from './planAndRun.ts'

/** Most plans that only start. Just running managers can tell whether the swarm counts on a stopped one that has left the playbook. */
const MOST_STARTS = 2

/** Returns the recipe that must start the cluster before the plan of `apply` can be trusted, if any. */
export function chooseStarter(look: RecoveryContext): Recipe | undefined {
  // DTR lists its replicas only after a login, which needs the balancer.
  const starters = [
    powerCut,
    ...(findBalancersToStart(look.topology, look.facts).length > 0 ? [loginLoss] : []),
  ]
  return starters.find(recipe => recipe.applies(look).length === 0)
}

/** Plans and runs a request, and returns the exit code. If the cluster is stopped, first runs a separate plan to start it. */
export async function startClusterThenRun(
  request: PlanRequest,
  args: RunArgs,
  io: Io,
  starts = 0,
): Promise<number> {
  const { topology, without: lost } = request.playbook
  const chosen: { starter?: Recipe | undefined } = {}
  const defer = (survey: Survey): boolean => {
    const mayStart =
      starts === 0 || (starts < MOST_STARTS && findEnginesToStart(topology, survey.facts).length > 0)
    chosen.starter = mayStart ? chooseStarter({ topology, facts: survey.facts, lost }) : undefined
    return chosen.starter !== undefined
  }
  const { code } = await planAndRun({ ...request, defer }, args, io)
  const { starter } = chosen
  if (!starter) return code
  io.err(
    `the cluster ${topology.name} is stopped. This plan only starts it; a second plan will then make the remaining changes.\n`,
  )
  const hasStartedMeanwhile = ({ facts }: Survey): boolean =>
    starter.applies({ topology, facts, lost }).length > 0
  const startup = await planAndRun(
    { ...request, purpose: 'start', products: starter.products(lost), defer: hasStartedMeanwhile },
    args,
    io,
  )
  if (startup.code !== exits.ok || args.dryRun) return startup.code
  return startClusterThenRun(request, args, io, starts + 1)
}
