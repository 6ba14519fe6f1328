import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import type { RunArgs } from '../../workflow/apply/planRequest.ts'
import { getRunAddress, hasPlaybookChanged, type TryNewPlan } from '../../workflow/runs/outdated.ts'
import { formatRunArgument, type StartedRun } from '../../workflow/runs/runFolder.ts'
import { getWithoutAndOnlyFlagValues } from '../../workflow/observe/onlyFlag.ts'
import { createReplanner, listRunsToReplace } from '../../workflow/apply/planAgain.ts'

type ReplanArgs = Omit<RunArgs, 'dryRun'> & {
  readonly replan?: boolean
  readonly dryRun?: boolean
  readonly savesAs?: string | undefined
}

export async function finishRunWithNewPlan(args: ReplanArgs, run: StartedRun, io: Io): Promise<number> {
  const { at, origin } = run
  const { replan: wasReplanFlagTyped, dryRun = false, ...flags } = args
  const runArgument = formatRunArgument(at, io.cwd)
  const mayRunUnattended = dryRun || origin.by?.verb === 'backup'
  const typedFlag = args.continuation ? ' --edited' : wasReplanFlagTyped ? ' --replan' : ''
  if (args.yes !== true && !io.interactive && !mayRunUnattended)
    throw new CommandError(
      'usage',
      'cannot ask for confirmation without a terminal, or while CI is set',
      `runbook resume ${runArgument}${typedFlag} --yes`,
    )
  return repeatCommandOfRun({ ...flags, dryRun }, run, io).catch((error: unknown) => {
    // A migration has `--back` for giving up, and a reset is left to its own advice. An edit can be corrected.
    const hasOwnAdvice =
      args.continuation !== undefined || origin.by?.verb === 'migrate' || origin.by?.verb === 'reset'
    if (!(error instanceof CommandError) || error.exit !== 'refused' || hasOwnAdvice) throw error
    const help = `nothing was changed. Abandon the run, which frees its hosts for the repair:\nnext: runbook abandon ${runArgument}`
    throw new CommandError('refused', error.message, help)
  })
}

export const createDryRunReplanner = (io: Io): TryNewPlan => createReplanner(repeatCommandOfRun, io)

async function repeatCommandOfRun(
  { yes = false, ...args }: RunArgs,
  run: StartedRun,
  io: Io,
): Promise<number> {
  const { plan, origin } = run
  const { by } = origin
  const continues = listRunsToReplace(run)
  const common = { ...args, file: getRunAddress(run, io.cwd).file, continues }
  const scopeFlags = getWithoutAndOnlyFlagValues(plan)
  // With `--yes`, do not ask the user to type the cluster's name again: they confirmed it when the run started.
  const confirmation = yes && { yesName: plan.name }
  switch (by?.verb) {
    case undefined: {
      const { apply } = await import('./apply.ts')
      const mayFail = origin.mayFail !== undefined && { mayFail: origin.mayFail }
      return apply(
        {
          continuation: plan.continues,
          ...common,
          yes,
          // An edit is judged as by `apply`.
          toleratesRisks: !(await hasPlaybookChanged(run, { ...io, err: () => undefined })),
          prune: origin.prune === true,
          ...mayFail,
          ...scopeFlags,
        },
        io,
      )
    }
    case 'recover': {
      const { runRecipe } = await import('../../workflow/repair/runRecipe.ts')
      return runRecipe(by.recipe, { ...common, yes, ...scopeFlags }, io)
    }
    case 'converge': {
      const { converge } = await import('../../workflow/repair/converge.ts')
      return converge({ ...common, yes, ...scopeFlags }, io)
    }
    case 'fetch':
      return (await import('./backup.ts')).backup({ ...common, what: 'fetch', yes, json: false }, io)
    case 'reset':
      return (await import('./reset.ts')).reset({ ...common, ...confirmation }, io)
    case 'collect':
      return (await import('./collect.ts')).collect({ ...common, yes, untagged: by.untagged === true }, io)
    case 'migrate': {
      const { migrate } = await import('./migrate.ts')
      const direction = { to: by.to, cutover: by.way === 'cutover', back: by.way === 'back' }
      const except = by.except !== undefined && { except: by.except }
      return migrate({ ...by.options, ...common, yes, json: false, ...direction, ...except }, io)
    }
    case 'restore': {
      const { restore } = await import('./restore.ts')
      const scope = {
        from: by.from,
        ...by.only,
        ...(by.only?.volumes.length && { volume: by.only.volumes.join() }),
      }
      return restore({ ...common, set: by.set, trustsArchives: common.dryRun, ...confirmation, ...scope }, io)
    }
    case 'backup': {
      if (by.trial) {
        const { trialRestoreBackupSet } = await import('./backupTrial.ts')
        const chosen = { volume: by.trial.join(), service: by.services?.join() ?? '' }
        return trialRestoreBackupSet({ ...common, set: by.set, ...chosen, yes }, io)
      }
      const { backup } = await import('./backup.ts')
      return backup({ ...common, what: 'create', set: by.set, yes, json: false }, io)
    }
  }
}
