import { dirname } from 'node:path'
import { CommandError, exits } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import type { NewPlan } from '../../diagnosis/restOfRun.ts'
import { means } from '../../findings/finding.ts'
import { Unreachable } from '../../hosts/session.ts'
import type { PlanReport } from '../../views/planReport.ts'
import type { RunArgs } from '../../workflow/apply/planRequest.ts'
import { getRunAddress, type TryNewPlan } from '../../workflow/runs/outdated.ts'
import { formatRunArgument, listReplacedRunIds, type StartedRun } from '../../workflow/runs/runFolder.ts'
import { getWithoutAndOnlyFlagValues } from '../../workflow/observe/onlyFlag.ts'

type ReplanArgs = Omit<RunArgs, 'dryRun'> & { readonly replan?: boolean }

export async function finishRunWithNewPlan(args: ReplanArgs, run: StartedRun, io: Io): Promise<number> {
  const { at, origin } = run
  const { replan: wasReplanFlagTyped, ...flags } = args
  const runArgument = formatRunArgument(at, io.cwd)
  const mayRunUnattended = origin.by?.verb === 'backup'
  if (args.yes !== true && !io.interactive && !mayRunUnattended)
    throw new CommandError(
      'usage',
      'cannot ask for confirmation without a terminal, or while CI is set',
      `runbook resume ${runArgument}${wasReplanFlagTyped ? ' --replan' : ''} --yes`,
    )
  return repeatCommandOfRun({ ...flags, dryRun: false }, run, io).catch((error: unknown) => {
    // A migration has `--back` for giving up, and a reset is left to its own advice.
    const hasOwnAdvice = origin.by?.verb === 'migrate' || origin.by?.verb === 'reset'
    if (!(error instanceof CommandError) || error.exit !== 'refused' || hasOwnAdvice) throw error
    const help = `nothing was changed. Abandon the run, which frees its hosts for the repair:\nnext: runbook abandon ${runArgument}`
    throw new CommandError('refused', error.message, help)
  })
}

export function createDryRunReplanner(io: Io): TryNewPlan {
  const mute = (): void => undefined
  const { simulation } = io
  const silent: Io = {
    ...{ ...io, out: mute, err: mute, page: mute, annotate: mute },
    ...(simulation && { simulation: { ...simulation, onPlan: mute } }),
  }
  return async run => {
    let newPlan: NewPlan | undefined
    const onPlan = ({ plan, facts, findings }: PlanReport): void => {
      const errors = findings.map(({ finding }) => finding).filter(({ severity }) => severity === 'error')
      // The run had its backup when it began, and its own changes outdate that.
      const error = errors.find(finding => !means(finding, 'backupRequired'))
      newPlan = { plan, facts, refusal: error?.message }
    }
    const runsDir = dirname(run.at.folder)
    const args = { dryRun: true, output: 'plain', parallel: 1, runsDir, onPlan } as const
    const isAccepted = await repeatCommandOfRun(args, run, silent).then(
      code => code === exits.ok,
      (error: unknown) => {
        if (error instanceof Unreachable) return false
        if (!(error instanceof CommandError)) throw error
        return error.exit === 'unanswered' ? undefined : false
      },
    )
    return { isAccepted, newPlan }
  }
}

async function repeatCommandOfRun(
  { yes = false, ...args }: RunArgs,
  run: StartedRun,
  io: Io,
): Promise<number> {
  const { at, plan, origin } = run
  const { by } = origin
  const continues = [at.id, ...listReplacedRunIds(origin)]
  const common = { ...args, file: getRunAddress(run, io.cwd).file, continues }
  const scopeFlags = getWithoutAndOnlyFlagValues(plan)
  // With `--yes`, do not ask the user to type the cluster's name again: they confirmed it when the run started.
  const confirmation = yes && { yesName: plan.name }
  switch (by?.verb) {
    case undefined: {
      const { apply } = await import('./apply.ts')
      const mayFail = origin.mayFail !== undefined && { mayFail: origin.mayFail }
      return apply({ ...common, yes, prune: origin.prune === true, ...mayFail, ...scopeFlags }, io)
    }
    case 'recover': {
      const { recover } = await import('./recover.ts')
      return recover({ ...common, scenario: by.recipe, yes, ...scopeFlags }, io)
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
