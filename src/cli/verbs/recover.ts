import { resolve } from 'node:path'
import { products } from '../../catalog/index.ts'
import { fitting, recipeNamed, recipes, recipesFor } from '../../catalog/recover/index.ts'
import type { Recipe } from '../../catalog/recover/recipe.ts'
import { quote } from '../../plan/quote.ts'
import { nearest } from '../../plan/nearest.ts'
import { recipeList } from '../../views/recipes.ts'
import { planAndRun, requireValidArgs, type RunArgs } from '../../workflow/planAndRun.ts'
import { loadValidPlaybook } from '../../workflow/reach/load.ts'
import { readHosts, requireAllowed, requireReachable } from '../../workflow/reach/readHosts.ts'
import { requireApprovals } from '../../workflow/review/approvals.ts'
import { readSaved } from '../../workflow/review/planFile.ts'
import { requireSamePlan } from '../../workflow/review/stale.ts'
import { consent, countIrreversible, requireName } from '../../workflow/terminal/consent.ts'
import { exits, Quit } from '../../workflow/terminal/exit.ts'
import { rememberValues } from '../../workflow/terminal/givenValues.ts'
import type { Io } from '../../workflow/terminal/io.ts'
import { said } from '../said.ts'
import { restore } from './restore.ts'

export interface RecoverArgs extends RunArgs {
  /** The name of a recipe; or the playbook, to see which recipe fits. */
  readonly scenario: string
  readonly file?: string
  /** Hosts and sites that are gone, separated by commas. */
  readonly without?: string
  readonly yes: boolean
  /** The name of the cluster: a yes that also covers steps which nothing undoes. */
  readonly yesName?: string
  /** Save the plan there. */
  readonly out?: string
  /** Only if the plan is still this saved one. */
  readonly plan?: string
  readonly approvalsFrom?: string
}

/** Brings back what is lost, by the recipe that is named; without one it lists them and marks the one that the hosts point to. */
export async function recover(args: RecoverArgs, io: Io): Promise<number> {
  const recipe = recipeNamed(args.scenario)
  if (args.file === undefined) {
    if (recipe === undefined) return list(args.scenario, args.without, io)
    throw new Quit('usage', 'recover needs a playbook', `runbook recover ${recipe.name} FILE`)
  }
  if (recipe === undefined) {
    const names = recipes.map(({ name }) => name)
    const near = nearest(args.scenario, names)
    throw new Quit(
      'usage',
      `there is no recipe '${args.scenario}'`,
      near === undefined ? `one of ${names.join(', ')}` : `did you mean ${near}?`,
    )
  }
  if (recipe.restores === true) return fromBackup(recipe, args.file, args, io)
  return follow(recipe, args.file, args, io)
}

/** What is lost whole comes out of a backup: that it is lost is looked at first, then `restore` has it. */
async function fromBackup(recipe: Recipe, file: string, args: RecoverArgs, io: Io): Promise<number> {
  for (const flag of ['without', 'out', 'plan', 'approvalsFrom'] as const)
    if (args[flag] !== undefined)
      throw new Quit(
        'usage',
        `${recipe.name} restores the whole cluster from a backup set, and takes no --${flag === 'approvalsFrom' ? 'approvals-from' : flag}`,
        `runbook recover ${recipe.name} ${quote(file)}`,
      )
  const playbook = await loadValidPlaybook(file, io)
  const { seen, sessions } = await readHosts(playbook, recipe.products([]), 'look', io)
  await sessions.closeAll()
  requireReachable(seen)
  requireAllowed({ findings: seen.findings.filter(({ code }) => code !== 'RB0866') })
  return await restore(
    { ...args, file, ...(args.yes && args.yesName === undefined && { yesName: playbook.topology.name }) },
    io,
  )
}

/** Only reads. What cannot be asked is taken for lost here, since that is what its hosts would be given up for. */
async function list(file: string, without: string | undefined, io: Io): Promise<number> {
  const playbook = await loadValidPlaybook(file, io, false, without)
  const { seen, sessions } = await readHosts(playbook, products, 'look', io)
  await sessions.closeAll()
  const silent = [...seen.unreachable.values()].map(({ host, message }) => ({ host, message }))
  const lost = [...new Set([...playbook.without, ...silent.map(({ host }) => host)])].sort()
  const scene = { topology: playbook.topology, facts: seen.facts, lost }
  const { recipe, next } = seen.restorable ?? {}
  const fits = recipe === undefined ? fitting(scene) : [{ name: recipe }]
  io.out(
    recipeList(
      {
        name: playbook.topology.name,
        recipes: recipesFor(playbook.topology).map(({ name, title, when, ladder }) => ({
          name,
          title,
          when,
          ladder,
        })),
        fits: fits.map(({ name }) => name),
        silent,
      },
      io.outPaint,
    ),
  )
  if (next !== undefined) {
    io.err(`next: ${next}\n`)
    return exits.ok
  }
  const gone = lost.length === 0 ? '' : ` --without ${lost.join(',')}`
  for (const { name } of fits) io.err(`next: runbook recover ${name} ${quote(file)}${gone} --dry-run\n`)
  if (fits.length === 0) io.err(`next: runbook status ${quote(file)}\n`)
  return exits.ok
}

async function follow(recipe: Recipe, file: string, args: RecoverArgs, io: Io): Promise<number> {
  if (!args.dryRun && !args.yes && args.yesName === undefined && !io.interactive) {
    throw new Quit(
      'usage',
      'nobody is there to say yes: stdin or stderr is no terminal, or CI is set',
      `runbook recover ${recipe.name} ${quote(file)} --yes, or --dry-run to see the plan`,
    )
  }
  requireValidArgs(args, io)
  const saved = args.plan === undefined ? undefined : readSaved(args.plan, io)
  const without = args.without ?? saved?.plan.without?.hosts.join(',')
  rememberValues(resolve(io.cwd, file), file, saved?.set)
  const playbook = await loadValidPlaybook(file, io, false, without)
  // What was given up comes back by a recipe of its own, not by the same command again.
  const help = 'when they are back: runbook recover FILE says by which recipe they return'
  const { code } = await planAndRun(
    {
      playbook,
      of: recipe.products(playbook.without),
      by: { verb: 'recover', recipe: recipe.name },
      ...(saved?.hostKeys && { pins: saved.hostKeys }),
      maySilent: playbook.without,
      worded: finding => (finding.code === 'RB0860' ? { ...finding, help } : finding),
      ...(args.out !== undefined && { out: args.out }),
      compare(now) {
        if (saved !== undefined) requireSamePlan(saved, now)
      },
      agree(report, now) {
        requireApprovals({ ...args, file }, file, now, io)
        // A saved plan and a run that is resumed were both looked at before.
        const isReviewed = saved !== undefined || args.continues !== undefined
        if (args.yes && isReviewed) return undefined
        const final = countIrreversible(report)
        if (args.yesName !== undefined || (args.yes && final > 0))
          return requireName(report, `Nothing undoes ${final} of these steps`, args, io)
        return args.yes ? undefined : consent(report, io)
      },
    },
    args,
    io,
  )
  const rest = args.out === undefined ? said(args) : ` --plan ${quote(args.out)}`
  if (args.dryRun && code === exits.ok) io.err(`next: runbook recover ${recipe.name} ${quote(file)}${rest}\n`)
  return code
}
