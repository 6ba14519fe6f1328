import { confirmPlan, describeIrreversible, requireClusterName } from '../../adapters/terminal/consent.ts'
import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { findClosestMatch } from '../../plan/nearest.ts'
import type { Recipe } from '../../procedures/recover/recipe.ts'
import { findRecipeByName, lacksManager, recipes } from '../../procedures/recover/recipes.ts'
import { listLostHostsRemovedBySteps } from '../../procedures/removals.ts'
import type { PlanReport } from '../../views/planReport.ts'
import { planAndRun, requireRunnable } from '../apply/planAndRun.ts'
import type { RunArgs, PlanRequest } from '../apply/planRequest.ts'
import { requireApprovals, type ApprovalArgs } from '../approvals/approvals.ts'
import { loadSavedPlan } from '../plans/planFile.ts'
import { rememberFlagsOfPlan, requireSamePlan } from '../runs/stale.ts'
import { readPlaybookWithoutUnappliedEdits } from '../observe/appliedPlaybook.ts'
import { loadValidPlaybook, type ValidPlaybook } from '../observe/load.ts'
import { buildRecoverCommand } from '../planning/commands.ts'
import { parseWithoutFlag } from '../observe/excludeHosts.ts'
import { requireNamedSurvivor } from './consent.ts'

export interface RecipeArgs extends RunArgs, ApprovalArgs {
  /** Comma-separated hosts and sites that the recovery must do without. */
  readonly without?: string
  /** The hosts in `without` that are just skipped, and must remain cluster members. */
  readonly onlySkips?: string | undefined
  /** The host whose DTR replica is kept. */
  readonly survivor?: string | undefined
  readonly yes: boolean
  /** The cluster's name, given to confirm irreversible steps without a prompt. */
  readonly yesName?: string
  readonly out?: string
  /** Saved plan that the current plan must still match. */
  readonly plan?: string
}

function requireRecipe(name: string): Recipe {
  const recipe = findRecipeByName(name)
  if (recipe) return recipe
  const names = recipes.map(one => one.name)
  const closestMatch = findClosestMatch(name, names)
  const help = closestMatch === undefined ? `one of ${names.join(', ')}` : `did you mean ${closestMatch}?`
  throw new CommandError('usage', `there is no recovery called '${name}'`, help)
}

/** Plans and runs the recovery procedure with this name. Procedures that just restore a backup are handled elsewhere. */
export async function runRecipe(name: string, args: RecipeArgs, io: Io): Promise<number> {
  const [recipe, { file, survivor }] = [requireRecipe(name), args]
  if (!args.dryRun && !args.yes && args.yesName === undefined && !io.interactive) {
    throw new CommandError(
      'usage',
      'the recovery needs confirmation, but stdin or stderr is not a terminal, or CI is set',
      `${formatCommand({ verb: 'recover', subject: recipe.name, file })} --yes, or --dry-run to see the plan`,
    )
  }
  requireRunnable(args, io)
  const saved = args.plan === undefined ? undefined : loadSavedPlan(args.plan, io)
  const without = args.without ?? saved?.plan.without?.hosts.join(',')
  rememberFlagsOfPlan(saved, file, io)
  const written = await loadValidPlaybook(args, io, false, without)
  const playbook = await requirePlaybookWithManager(recipe, written, io)
  const request: PlanRequest = {
    playbook,
    command: buildRecoverCommand(recipe, playbook.without, survivor),
    ...(saved?.hostKeys && { pins: saved.hostKeys }),
    ...(args.out !== undefined && { out: args.out }),
    compareWithSavedPlan(now) {
      if (saved !== undefined) requireSamePlan(saved, now)
    },
    async requireApproval(report, now) {
      requireSkippedHostsStay()
      if (!args.stage)
        await requireNamedSurvivor(report, io, host => {
          const flags = { giveUp: givenUp, without: listSkipped(), survivor: host, yes: args.yes }
          return formatCommand({ verb: 'recover', subject: recipe.name, file, flags })
        })
      requireApprovals(args, file, now, io)
      if (args.yesName !== undefined)
        return requireClusterName(report, describeIrreversible(report), args, io)
      return args.yes ? undefined : confirmPlan(report, io)
    },
  }
  let givenUp: readonly string[] = []
  const onPlan = (report: PlanReport): void => {
    givenUp = listLostHostsRemovedBySteps(
      report.plan.steps,
      playbook.without,
      playbook.topology,
      report.facts,
    )
    args.onPlan?.(report)
  }
  const listSkipped = () => playbook.without.filter(host => !givenUp.includes(host))
  function requireSkippedHostsStay(): void {
    const removed = parseWithoutFlag(args.onlySkips, written.topology).filter(host => givenUp.includes(host))
    if (removed.length === 0) return
    const command = formatCommand({
      verb: 'recover',
      subject: recipe.name,
      file,
      flags: { giveUp: givenUp, without: listSkipped(), survivor },
    })
    throw new CommandError(
      'refused',
      `${recipe.name} would remove ${removed.join(', ')} from the cluster, and --without only skips hosts`,
      `nothing was changed. For hosts that are gone for good:\nnext: ${command}`,
    )
  }
  const { code, steps } = await planAndRun(request, { ...args, onPlan }, io)
  const flags = args.out === undefined ? { giveUp: givenUp, without: listSkipped() } : { plan: args.out }
  const isOwnDryRun = args.dryRun && !args.stage && !args.continues
  if (isOwnDryRun && code === exits.ok && (steps > 0 || args.out !== undefined))
    io.err(
      `next: ${formatCommand({ verb: 'recover', subject: recipe.name, file, flags: { ...flags, survivor } })}\n`,
    )
  return code
}

/**
 * Returns a playbook that has the swarm manager that a recovery needs.
 * If all managers in the current playbook are lost, the last applied playbook may still list a working manager.
 */
async function requirePlaybookWithManager(
  recipe: Recipe,
  current: ValidPlaybook,
  io: Io,
): Promise<ValidPlaybook> {
  const { file, without: lost } = current
  if (!lacksManager(recipe, { topology: current.topology, lost })) return current
  const lastApplied = await readPlaybookWithoutUnappliedEdits(
    current,
    io,
    Object.keys(current.topology.hosts),
  )
  if (!lacksManager(recipe, { topology: lastApplied.topology, lost })) return lastApplied
  throw new CommandError(
    'refused',
    `${recipe.name} needs a swarm manager, and --without leaves out all managers of the playbook`,
    `bring a manager back. If all are gone for good, put new machines in their place and run ${formatCommand({ verb: 'status', file })}`,
  )
}
