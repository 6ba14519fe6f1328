import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { confirmPlan, describeIrreversible, requireClusterName } from '../../adapters/terminal/consent.ts'
import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand, formatFlagName } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { DEFAULT_PLAYBOOK } from '../../adapters/terminal/options.ts'
import { rememberSetValues } from '../../adapters/terminal/setValues.ts'
import { findClosestMatch } from '../../plan/nearest.ts'
import { products } from '../../procedures/catalog/products.ts'
import type { Recipe } from '../../procedures/recover/recipe.ts'
import {
  findRecipeByName,
  lacksManager,
  recipes,
  listRecoveryRecipesForTopology,
} from '../../procedures/recover/recipes.ts'
import { listLostHostsRemovedBySteps } from '../../procedures/removals.ts'
import type { PlanReport } from '../../views/planReport.ts'
import { renderRecipeList } from '../../views/recipes.ts'
import { renderShortStatus } from '../../views/statusScreen.ts'
import { planAndRun, requireRunnable } from '../../workflow/apply/planAndRun.ts'
import type { RunArgs, PlanRequest } from '../../workflow/apply/planRequest.ts'
import { requireApprovals } from '../../workflow/approvals/approvals.ts'
import { loadSavedPlan } from '../../workflow/plans/planFile.ts'
import { requireSamePlan } from '../../workflow/runs/stale.ts'
import { observeCluster } from '../../workflow/status/observeCluster.ts'
import { reportStatus } from '../../workflow/status/statusReport.ts'
import { readPlaybookWithoutUnappliedEdits } from '../../workflow/observe/appliedPlaybook.ts'
import { loadValidPlaybook, type ValidPlaybook } from '../../workflow/observe/load.ts'
import { readHosts, requireNoErrorFindings, requireReachable } from '../../workflow/observe/readHosts.ts'
import { createRemedyConsultant } from './consult.ts'
import { createDryRunReplanner } from './replan.ts'
import { restore } from './restore.ts'

export interface RecoverArgs extends RunArgs {
  /** Name of the recovery procedure to run, or a playbook path to list the available procedures instead. */
  readonly scenario: string
  readonly file?: string
  /** Comma-separated hosts and sites that are lost. */
  readonly without?: string
  /** The name of `without` that says what most recipes do with these hosts. */
  readonly giveUp?: string
  readonly yes: boolean
  /** The cluster's name, given to confirm irreversible steps without a prompt. */
  readonly yesName?: string
  readonly out?: string
  /** Saved plan that the current plan must still match. */
  readonly plan?: string
  readonly approvalsFrom?: string
}

/** Runs the named recovery procedure. If none is named, lists the procedures and marks those that fit the failure. */
export async function recover(typed: RecoverArgs, io: Io): Promise<number> {
  const without = [typed.without ?? [], typed.giveUp ?? []].flat().join()
  const args = normalizeRecipeAndFileArguments({ ...typed, ...(typed.giveUp && { without }) }, io)
  const recipe = findRecipeByName(args.scenario)
  if (args.file === undefined) {
    if (recipe === undefined) return listRecipes(args, io)
    throw new CommandError('usage', 'recover needs a playbook', `runbook recover ${recipe.name} FILE`)
  }
  if (recipe === undefined) {
    const names = recipes.map(({ name }) => name)
    const closestMatch = findClosestMatch(args.scenario, names)
    throw new CommandError(
      'usage',
      `there is no recipe '${args.scenario}'`,
      closestMatch === undefined ? `one of ${names.join(', ')}` : `did you mean ${closestMatch}?`,
    )
  }
  if (recipe.restores === true) return recoverFromBackup(recipe, args.file, args, io)
  return runRecipe(recipe, args.file, args, io)
}

/** Accepts `recover FILE RECIPE`, and a recipe alone for the default playbook. */
function normalizeRecipeAndFileArguments(args: RecoverArgs, io: Io): RecoverArgs {
  const { scenario: firstWord, file: secondWord } = args
  const isRecipe = (word: string): boolean => findRecipeByName(word) !== undefined
  if (secondWord === undefined) {
    const usesDefaultFile = isRecipe(firstWord) && existsSync(resolve(io.cwd, DEFAULT_PLAYBOOK))
    return usesDefaultFile ? { ...args, file: DEFAULT_PLAYBOOK } : args
  }
  const isFileFirst = !isRecipe(firstWord) && (isRecipe(secondWord) || /\.ya?ml$/.test(firstWord))
  return isFileFirst ? { ...args, file: firstWord, scenario: secondWord } : args
}

/** Checks that the cluster really is lost, then restores it from a backup. */
async function recoverFromBackup(recipe: Recipe, file: string, args: RecoverArgs, io: Io): Promise<number> {
  for (const flag of ['without', 'out', 'plan', 'approvalsFrom'] as const)
    if (args[flag] !== undefined)
      throw new CommandError(
        'usage',
        `${recipe.name} restores the whole cluster from a backup set, and takes no ${formatFlagName(flag)}`,
        formatCommand({ verb: 'recover', subject: recipe.name, file }),
      )
  const playbook = await loadValidPlaybook(file, io)
  const { observation, sessions } = await readHosts(playbook, recipe.products([]), 'look', io, {
    purpose: 'restore',
  })
  await sessions.closeAll()
  requireReachable(observation)
  requireNoErrorFindings(observation)
  return await restore(
    { ...args, file, ...(args.yes && args.yesName === undefined && { yesName: playbook.topology.name }) },
    io,
  )
}

/** Prints all recovery procedures and marks those that fit the cluster's state. Unreachable hosts count as lost. */
async function listRecipes({ scenario: file, without, output }: RecoverArgs, io: Io): Promise<number> {
  const written = await loadValidPlaybook(file, io, false, without)
  const playbook = { ...written, declaredLost: written.without }
  const hosts = await readHosts(playbook, products, 'look', io)
  const { observation } = hosts
  const readOnly = { ...playbook, topology: { ...playbook.topology, withoutPush: true as const } }
  const report = await observeCluster(readOnly, observation, hosts, io)
    .then(context => reportStatus(context, { tryNewPlan: createDryRunReplanner(io) }))
    .finally(() => hosts.sessions.closeAll())
  const recipeList = {
    name: playbook.topology.name,
    recipes: listRecoveryRecipesForTopology(playbook.topology),
    fits: report.recipes ?? [],
    silent: [...observation.unreachable.values()].map(({ host, message }) => ({ host, message })),
  }
  const { name, fits, silent: unreachable } = recipeList
  const names = recipeList.recipes.map(recipe => recipe.name)
  if (output === 'json')
    io.out(`${JSON.stringify({ format: 'runbook.recipes/1', name, recipes: names, fits, unreachable })}\n`)
  else io.out(renderRecipeList(recipeList, io.outStyle))
  const command = formatCommand({ verb: 'status', file })
  const screen = { command, verbose: true, mayWatch: io.interactive }
  const lines = renderShortStatus(report, screen, io.errStyle.columns)
  io.err(['', ...lines, ...(report.advice.length === 0 ? [`next: ${command}`] : []), ''].join('\n'))
  return exits.ok
}

/** Returns a playbook with a manager that is not lost, if the recipe needs one. An unapplied edit may have dropped the others. */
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

async function runRecipe(recipe: Recipe, file: string, args: RecoverArgs, io: Io): Promise<number> {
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
  rememberSetValues(resolve(io.cwd, file), file, saved?.set)
  const written = await loadValidPlaybook(file, io, false, without)
  const playbook = await requirePlaybookWithManager(recipe, written, io)
  // Hint for the user: lost hosts rejoin the cluster later, through a separate recovery procedure.
  const help = 'when the hosts are back, `runbook repair FILE` rejoins them'
  const request: PlanRequest = {
    playbook,
    products: recipe.products(playbook.without),
    by: { verb: 'recover', recipe: recipe.name },
    ...(saved?.hostKeys && { pins: saved.hostKeys }),
    consultRemedies: createRemedyConsultant(io),
    optionalHosts: playbook.without,
    excludedHostsHelp: help,
    ...(args.out !== undefined && { out: args.out }),
    compareWithSavedPlan(now) {
      if (saved !== undefined) requireSamePlan(saved, now)
    },
    requireApproval(report, now) {
      requireApprovals({ ...args, file }, file, now, io)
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
  const { code, steps } = await planAndRun(request, { ...args, onPlan }, io)
  const skipped = playbook.without.filter(host => !givenUp.includes(host))
  const flags = args.out === undefined ? { giveUp: givenUp, without: skipped } : { plan: args.out }
  if (args.dryRun && !io.isStage && code === exits.ok && (steps > 0 || args.out !== undefined))
    io.err(`next: ${formatCommand({ verb: 'recover', subject: recipe.name, file, flags })}\n`)
  return code
}
