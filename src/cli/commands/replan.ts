import { CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import type { RunArgs } from '../../workflow/apply/planRequest.ts'
import { listApprovalBranches, Unapproved } from '../../workflow/approvals/approvals.ts'
import { getRunAddress, hasPlaybookChanged } from '../../workflow/runs/outdated.ts'
import {
  formatRunArgument,
  getVerb,
  listReplacedRunIds,
  type StartedRun,
} from '../../workflow/runs/runFolder.ts'
import { getWithoutAndOnlyFlagValues } from '../../workflow/observe/onlyFlag.ts'

type ReplanArgs = Omit<RunArgs, 'dryRun'> & {
  readonly replan?: boolean
  readonly dryRun?: boolean
  readonly out?: string
  readonly plan?: string
  readonly assume?: string
}

/** The commands whose plans can be saved and signed. */
const APPROVED_VERBS = ['apply', 'recover', 'converge']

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
  if ((args.out ?? args.plan) !== undefined && !APPROVED_VERBS.includes(getVerb(origin)))
    throw new CommandError(
      'usage',
      `the plan of a ${getVerb(origin)} cannot be saved`,
      'leave out --out and --plan',
    )
  if (!dryRun) requireKnownRules(args, run, io)
  return repeatCommandOfRun({ ...flags, dryRun }, run, io).catch((error: unknown) => {
    if (error instanceof Unapproved)
      throw new CommandError(error.exit, error.message, adviseOnSigning(args, run, io))
    // If the new plan is refused, suggest abandoning the run. Three cases have a better way out: a migration can be reversed, a
    // reset prints its own advice, and after `--edited` the user can correct the playbook.
    const hasOwnAdvice =
      args.continuation !== undefined || origin.by?.verb === 'migrate' || origin.by?.verb === 'reset'
    if (!(error instanceof CommandError) || error.exit !== 'refused' || hasOwnAdvice) throw error
    const help = `nothing was changed. Abandon the run, which frees its hosts for the repair:\nnext: runbook abandon ${runArgument}`
    throw new CommandError('refused', error.message, help)
  })
}

/**
 * Throws if we cannot tell which Git branch has the approval rules for this run. Older versions of `runbook ci apply` did not
 * store the branch, so the user has to name it.
 */
function requireKnownRules(args: ReplanArgs, { at, origin }: StartedRun, io: Io): void {
  if (!origin.reviewed || origin.approvalBranches || listApprovalBranches(args, io).length > 0) return
  throw new CommandError(
    'unanswered',
    `run ${at.id} began under approval rules, but did not record their branch`,
    'name that branch, as in --approvals-from origin/main; nothing was changed',
  )
}

function adviseOnSigning(args: ReplanArgs, run: StartedRun, io: Io): string {
  const { continuation, approvalsFrom, assume, plan = 'rest.json' } = args
  const { id, runsDir } = getRunAddress(run, io.cwd)
  const newPlan = continuation
    ? { edited: true, startAt: continuation.repeatsFrom, assume }
    : { replan: true }
  const formatResume = (flags: object): string =>
    formatCommand({ verb: 'resume', subject: id, flags: { runsDir, ...newPlan, approvalsFrom, ...flags } })
  return [
    'nothing was changed. Save the plan for the rest of the run, have each missing approver sign it, and continue:',
    formatResume({ dryRun: true, out: plan }),
    `${formatCommand({ verb: 'approve', subject: plan })} --as NAME`,
    formatResume({ plan }),
  ].join('\n  ')
}

async function repeatCommandOfRun(
  { yes = false, ...args }: RunArgs & Pick<ReplanArgs, 'out'>,
  run: StartedRun,
  io: Io,
): Promise<number> {
  const { plan, origin } = run
  const { by } = origin
  const continues = [run.at.id, ...listReplacedRunIds(origin)]
  const common = {
    ...args,
    file: getRunAddress(run, io.cwd).file,
    continues,
    approvalBranches: origin.approvalBranches,
  }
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
          savesAs: args.out,
          yes,
          // If the playbook was edited since the run started, validate it as strictly as `runbook apply` would.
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
      return (await import('./backup.ts')).backup({ ...common, what: 'fetch', yes }, io)
    case 'reset':
      return (await import('./reset.ts')).reset({ ...common, ...confirmation }, io)
    case 'collect':
      return (await import('./collect.ts')).collect({ ...common, yes, untagged: by.untagged === true }, io)
    case 'migrate': {
      const { migrateImages } = await import('./migrate.ts')
      return migrateImages({ ...by.options, ...common, yes, json: false, to: by.to, way: by.way }, io)
    }
    case 'restore': {
      const { restore } = await import('./restore.ts')
      const scope = {
        from: by.from,
        ...by.only,
        ...(by.only?.volumes.length && { volume: by.only.volumes.join() }),
      }
      return restore({ ...common, set: by.set, ...confirmation, ...scope }, io)
    }
    case 'backup': {
      if (by.trial) {
        const { trialRestoreBackupSet } = await import('./backupTrial.ts')
        const chosen = { volume: by.trial.join(), service: by.services?.join() ?? '' }
        return trialRestoreBackupSet({ ...common, set: by.set, ...chosen, yes }, io)
      }
      const { backup } = await import('./backup.ts')
      return backup({ ...common, what: 'create', set: by.set, yes }, io)
    }
  }
}
