import { confirmPlan, requireTypedPlanConfirmation } from '../../adapters/terminal/consent.ts'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import type { SavedPlan } from '../../plan/saved.ts'
import type { PlanReport } from '../../views/planReport.ts'
import { planAndRun, requireRunnable } from '../../workflow/apply/planAndRun.ts'
import type { PlanRequest, RunArgs } from '../../workflow/apply/planRequest.ts'
import { reportingRisks } from '../../workflow/apply/reportRisks.ts'
import { applyCommand } from '../../workflow/planning/planFor.ts'
import { listRequiredApprovals } from '../../workflow/approvals/approvals.ts'
import {
  rememberFlagsOfPlan,
  resolveApplyInput,
  requireSamePlan,
  describePlanChanges,
} from '../../workflow/runs/stale.ts'
import { loadValidPlaybook, loadPlaybookToApply } from '../../workflow/observe/load.ts'
import { applyMayFailFlag } from '../../workflow/observe/mayFail.ts'
import { getWithoutAndOnlyFlagValues } from '../../workflow/observe/onlyFlag.ts'
import type { ForgeFlags } from '../../workflow/reviews/namedForge.ts'
import { type PlanScopeFlags, mergeSelectionFlags, pickScopeFlags } from './nextFlags.ts'

export interface ApplyArgs extends RunArgs, PlanScopeFlags, ForgeFlags {
  readonly file: string
  readonly yes: boolean
  readonly plan?: string
  /** If the saved plan is out of date, `apply` shows the difference and offers to run a new plan instead. */
  readonly replan?: boolean
  /** Prints only the plan's summary instead of every step. */
  readonly brief?: boolean
  /** The file in which to save the new plan. Set by `runbook resume --edited` and `runbook resume --replan`. */
  readonly savesAs?: string | undefined
  /**
   * True to downgrade playbook errors about risks to warnings. Used to roll back a stack, and to finish an interrupted run whose
   * playbook is unchanged.
   */
  readonly toleratesRisks?: boolean
}

/** Plans and applies a playbook, then repeats the plan's warnings about risks. With `toleratesRisks`, the caller must print them. */
export function apply(args: ApplyArgs, io: Io): Promise<number> {
  return args.toleratesRisks ? planAndApply(args, io) : reportingRisks('the apply', args, io, planAndApply)
}

async function planAndApply(typed: ApplyArgs, io: Io): Promise<number> {
  const args = mergeSelectionFlags(typed, io.cwd)
  if (!args.dryRun && !args.yes && !io.interactive) {
    throw new CommandError(
      'usage',
      'cannot ask for confirmation without a terminal, or while CI is set',
      `${formatCommand({ verb: 'apply', file: args.file, flags: pickScopeFlags(args) })} --yes, or --dry-run to see the plan`,
    )
  }
  requireRunnable(args, io)
  const namesForge = (args.forge ?? args.repo ?? args.pr ?? args.commit) !== undefined
  const forgeIo = namesForge
    ? (await import('../../workflow/reviews/namedForge.ts')).applyForgeFlags(args, io)
    : io
  const { playbook, saved } = resolveApplyInput(args, io)
  if (saved?.plan.continues && !args.continuation) {
    const { run } = saved.plan.continues
    const flags = { edited: true, plan: args.plan ?? args.file }
    const next = formatCommand({ verb: 'resume', subject: run, flags })
    throw new CommandError('usage', `this plan continues run ${run}, so \`apply\` cannot run it`, next)
  }
  const prune = args.prune === true || saved?.prune === true
  const savedScope = saved && getWithoutAndOnlyFlagValues(saved.plan)
  const [without, only] = [args.without ?? savedScope?.without, args.only ?? savedScope?.only]
  rememberFlagsOfPlan(saved, playbook, io, args.file)
  const load = args.toleratesRisks ? loadValidPlaybook : loadPlaybookToApply
  const loaded = await load(playbook, io, prune, without, only)
  const resumed = { isResumed: true as const, ...(args.continuation && { continues: args.continuation }) }
  const topology = args.continues ? { ...loaded.topology, ...resumed } : loaded.topology
  // Use the same swarm manager as the saved plan did. Managers that the saved plan excluded go last, even if they are available
  // again.
  const rank = (host: string) => Number(saved?.plan.without?.hosts.includes(host) === true)
  const spareManagers = loaded.spareManagers?.toSorted((a, b) => rank(a) - rank(b)) ?? []
  const validPlaybook = applyMayFailFlag(
    { ...loaded, topology, spareManagers },
    args.mayFail ?? saved?.mayFail,
  )
  // The hosts must present the SSH host keys recorded in the saved plan, unless `--replan` was given.
  const pins = args.replan === true ? undefined : saved?.hostKeys
  const style = args.output === 'json' ? io.errStyle : io.outStyle
  const isReplanned = (currentPlan: SavedPlan): boolean =>
    saved !== undefined && args.replan === true && saved.digest !== currentPlan.digest
  // If the cluster is stopped, `apply` normally starts it first. With a saved plan or `--only`, it does not, because the
  // user has chosen exactly which steps to run.
  const startsCluster = () => (saved ?? only ?? args.continuation) === undefined
  const request: PlanRequest = {
    playbook: validPlaybook,
    command: { ...applyCommand, startsCluster },
    ...(pins && { pins }),
    ...(args.brief !== undefined && { brief: args.brief }),
    ...(args.savesAs !== undefined && { out: args.savesAs }),
    async afterApproval(planned) {
      if (planned.hosts.observation.losses?.length)
        await (await import('../../workflow/apply/fetchBackups.ts')).requireNoBackupInRepository(planned)
    },
    compareWithSavedPlan(currentPlan, show) {
      if (saved === undefined) return
      if (isReplanned(currentPlan)) show(describePlanChanges(saved, currentPlan, style))
      else requireSamePlan(saved, currentPlan)
    },
    async requireApproval(report, currentPlan) {
      for (const required of listRequiredApprovals(args, playbook, io)) {
        const { requireReviewsOrSignatures } = await import('../../workflow/reviews/reviews.ts')
        await requireReviewsOrSignatures(required, playbook, currentPlan, forgeIo)
      }
      if (isReplanned(currentPlan)) return confirmChangedPlan(report, io)
      return args.yes ? undefined : confirmPlan(report, io)
    },
  }
  return (await planAndRun(request, args, io)).code
}

/** Asks the user to confirm a plan that differs from the saved one, even if `--yes` was given. */
async function confirmChangedPlan(report: PlanReport, io: Io): Promise<void> {
  if (!io.interactive) {
    throw new CommandError(
      'unanswered',
      'the current plan differs from the saved one, and there is no terminal to confirm it on',
      'make a new plan and have it reviewed; nothing was changed',
    )
  }
  const { name } = report.plan
  const question = `\nApply this plan in place of the saved one? Type ${name}: `
  await requireTypedPlanConfirmation(name, question, report, io)
}
