import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { exits, CommandError, DefaultFileMissing } from '../../adapters/terminal/exit.ts'
import { formatCommand, formatFlagName } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { DEFAULT_PLAYBOOK } from '../../adapters/terminal/options.ts'
import { products } from '../../procedures/catalog/products.ts'
import type { Recipe } from '../../procedures/recover/recipe.ts'
import { findRecipeByName, listRecoveryRecipesForTopology } from '../../procedures/recover/recipes.ts'
import { renderRecipeList } from '../../views/recipes.ts'
import { renderShortStatus } from '../../views/statusScreen.ts'
import { observeCluster } from '../../workflow/status/observeCluster.ts'
import { reportStatus } from '../../workflow/status/statusReport.ts'
import { loadValidPlaybook } from '../../workflow/observe/load.ts'
import { readHosts, requireNoErrorFindings, requireReachable } from '../../workflow/observe/readHosts.ts'
import { restore } from './restore.ts'
import { type RecipeArgs, runRecipe } from '../../workflow/repair/runRecipe.ts'
import { reportingRisks } from '../../workflow/apply/reportRisks.ts'

export interface RecoverArgs extends Omit<RecipeArgs, 'file'> {
  /** Name of the recovery procedure to run, or a playbook path to list the available procedures instead. */
  readonly scenario: string
  readonly file?: string
  /**
   * Comma-separated hosts to declare lost. They are skipped as with `--without`, and the recovery may remove them from the
   * cluster.
   */
  readonly giveUp?: string
}

/** Runs the named recovery procedure. If none is named, lists the procedures and marks those that fit the failure. */
export async function recover(typed: RecoverArgs, io: Io): Promise<number> {
  const without = [typed.without ?? [], typed.giveUp ?? []].flat().join()
  const args = normalizeRecipeAndFileArguments(
    { ...typed, onlySkips: typed.without, ...(typed.giveUp && { without }) },
    io,
  )
  const recipe = findRecipeByName(args.scenario)
  if (args.file === undefined) {
    if (recipe === undefined) return listRecipes(args, io)
    const help = `runbook recover ${recipe.name} FILE`
    throw new DefaultFileMissing(DEFAULT_PLAYBOOK, 'usage', 'recover needs a playbook', help)
  }
  if (recipe?.restores) return recoverFromBackup(recipe, args.file, args, io)
  return reportingRisks('the recovery', { ...args, file: args.file }, io, one =>
    runRecipe(one.scenario, one, io),
  )
}

/**
 * The usual form is `runbook recover PROCEDURE FILE`. We also accept the two arguments in reverse order, and a procedure name
 * without a file, which then means the default playbook.
 */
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
        `${recipe.name} restores the whole cluster from a backup, and takes no ${formatFlagName(flag)}`,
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
  await using hosts = await readHosts(playbook, products, 'look', io)
  const { observation } = hosts
  const readOnly = { ...playbook, topology: { ...playbook.topology, withoutPush: true as const } }
  const report = await reportStatus(await observeCluster(readOnly, observation, hosts, io))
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
