// `ci review`: plans the result of a pull request's merge, and says whether `ci apply` would accept that plan.
import type { Forge, PullRequest } from '../../adapters/forges/forge.ts'
import { CommandError, type ExitName } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { nameEnvironment } from '../../adapters/terminal/inventoryFlag.ts'
import { listPendingSteps } from '../../views/overview.ts'
import { formatLease } from '../runs/lock.ts'
import { serializeWork } from '../../plan/pendingWork.ts'
import type { SavedPlan } from '../../plan/saved.ts'
import type { Step } from '../../plan/step.ts'
import { escapeMarkdown, renderInlineCode, renderOmittedCount } from '../../views/markdownText.ts'
import {
  type Statement,
  keepCommandError,
  renderReason,
  renderStatement,
  renderCommit,
  renderStepTitle,
} from './statusComment.ts'
import { readRunsOnHosts, type RunsOnHosts } from './unfinishedRun.ts'
import { type TargetBranch, keepingCheckout, checkOutMergeResult, checkOut } from './checkout.ts'
import { getPlanReport } from '../plans/planFile.ts'
import { savePlanWithSignatures } from './signatures.ts'
import {
  readApprovalRules,
  hasAnyGitHostingAccount,
  type ApprovalRules,
  RULES_FILE,
} from '../approvals/approvalRules.ts'
import {
  renderPlanWarnings,
  formatMarkerPrefix,
  renderApprovableComment,
  renderPlainComment,
  keepCommentCurrent,
  nameSubjectOfPlan,
} from './comment.ts'
import { loadPlaybookToApply } from '../observe/load.ts'
import { resolveCommit } from '../approvals/git.ts'
import { planAgainstHosts } from '../apply/livePlan.ts'
import { requireNoErrorFindings } from '../observe/readHosts.ts'
import { requireRunnablePlan } from '../apply/planGuards.ts'
import { requireReviewsOrSignatures } from './reviews.ts'
import { isWaitOnlyStep } from '../../run/waitFor.ts'
import { isPartOfProcedure } from '../../plan/only.ts'

export interface PipelineArgs {
  readonly file: string
  readonly approvalsFrom: string
  readonly prune?: boolean
  /** Where the plan is saved. */
  readonly out: string
  readonly runsDir: string
}

export interface OpenPullRequest {
  readonly forge: Forge
  readonly pull: PullRequest
  readonly target: TargetBranch
  /** True for a commit in a merge queue. Its plan is checked, but the plan comment that the reviewers saw is left unchanged. */
  readonly isQueued?: boolean
}

export interface ReviewVerdict extends Statement {
  /** The exit code that `ci apply` would refuse the plan with. Undefined if it would accept the plan. */
  readonly refusal?: ExitName
  /** Undefined if no plan could be made. */
  readonly saved?: SavedPlan
  /** Why no plan could be made. */
  readonly error?: CommandError
}

const MAX_LISTED_STEPS = 20

const listWork = (saved: SavedPlan): readonly Step[] => listPendingSteps(getPlanReport(saved))

/**
 * Plans the playbook as it will be after the pull request is merged, and posts the plan as a comment.
 * Returns whether the plan would be applied. Restores the original git checkout afterwards.
 */
export function reviewPullRequest(args: PipelineArgs, open: OpenPullRequest, io: Io): Promise<ReviewVerdict> {
  return keepingCheckout(io.cwd, async () => {
    const planned = await planMergeResult(args, open, io).catch(keepCommandError)
    if (planned instanceof CommandError) return withdrawPlan(args, open, planned)
    const { saved, runs } = planned
    savePlanWithSignatures(args.out, saved, io)
    const mergedRules = readApprovalRules('HEAD', args.file, io)
    const mayBeApproved =
      !planned.refusal && mergedRules !== undefined && hasAnyGitHostingAccount(mergedRules)
    if (!open.isQueued) await publishPlan(open, saved, mayBeApproved)
    const verdict = planned.refusal ?? (await judgePlan(args, open, { saved, runs, mergedRules }, io))
    const leftOver = await listStepsDueOnTarget(args, open.target, saved, io)
    const notes = [
      describeLeftOverSteps(leftOver, open.target),
      describeUnfinishedRun(runs),
      renderPlanWarnings(saved).trim(),
    ]
    return { ...verdict, saved, details: [...verdict.details, ...notes.filter(note => note !== '')] }
  })
}

async function planMergeResult({ file, prune, runsDir }: PipelineArgs, { target }: OpenPullRequest, io: Io) {
  checkOutMergeResult(io.cwd, target)
  const playbook = await loadPlaybookToApply(file, io, prune)
  const { saved, observation } = await planAgainstHosts(playbook, runsDir, io, resolveCommit(io.cwd, 'HEAD'))
  const runs = await readRunsOnHosts(playbook, 0, io)
  try {
    requireNoErrorFindings(observation)
    requireRunnablePlan(getPlanReport(saved), file)
    return { saved, runs, refusal: undefined }
  } catch (error) {
    const refusal = refuse('the plan is refused', keepCommandError(error), 'Correct the playbook, and push.')
    return { saved, runs, refusal }
  }
}

function refuse(reason: string, error: CommandError, next: string): ReviewVerdict {
  return {
    refusal: error.exit,
    headline: `will not be applied: ${reason}`,
    details: [renderReason(error), next],
  }
}

/**
 * Handles a pull request whose plan could not be made.
 * If the playbook is invalid, the plan from an earlier push is withdrawn. After any other error, it stays valid.
 */
async function withdrawPlan(
  { file }: PipelineArgs,
  { forge, pull, isQueued }: OpenPullRequest,
  error: CommandError,
): Promise<ReviewVerdict> {
  const isFaultOfPush = error.exit === 'invalid'
  const marker = formatMarkerPrefix(forge, 'plan', nameEnvironment(file))
  const existing = isFaultOfPush && !isQueued ? await forge.find(marker, pull.number) : undefined
  if (existing) {
    const [firstLine = ''] = existing.body.split(/\r?\n/)
    const withdrawn = { headline: 'no plan', details: ['The plan of an earlier push is withdrawn.'] }
    await forge.update(
      existing,
      renderStatement(forge, firstLine, nameEnvironment(file), withdrawn),
      pull.number,
    )
  }
  const next = isFaultOfPush ? 'Correct that, and push.' : 'Run the job again when that is repaired.'
  const verdict = refuse('no plan could be made', error, `The job's log has the details. ${next}`)
  return { ...verdict, error }
}

function publishPlan(
  { forge, pull }: OpenPullRequest,
  saved: SavedPlan,
  mayBeApproved: boolean,
): Promise<void> {
  const hasWork = listWork(saved).length > 0
  const body =
    hasWork && mayBeApproved
      ? renderApprovableComment(forge, saved)
      : renderPlainComment(forge, saved, { playbook: saved.playbook })
  const marker = formatMarkerPrefix(forge, 'plan', nameSubjectOfPlan(saved))
  return keepCommentCurrent(forge, { marker, body, isWorthPosting: hasWork }, pull.number)
}

interface ValidPlan {
  readonly saved: SavedPlan
  readonly runs: RunsOnHosts
  readonly mergedRules: ApprovalRules | undefined
}

/** Predicts whether `runbook ci apply` would run this plan. Missing approvals or a locked host would prevent that. */
async function judgePlan(
  { file, approvalsFrom: branch, out }: PipelineArgs,
  { pull, target }: OpenPullRequest,
  { saved, runs: { lock }, mergedRules }: ValidPlan,
  io: Io,
): Promise<ReviewVerdict> {
  const lacksRules = (where: string, next: string): ReviewVerdict => {
    const headline = `will not be applied: ${where} has no ${RULES_FILE} beside the playbook`
    return { refusal: 'unanswered', headline, details: [next] }
  }
  if (!mergedRules) return lacksRules('the merge', `Add one, in a pull request that changes nothing else.`)
  if (listWork(saved).length === 0)
    return { headline: 'nothing to apply, since the hosts already match', details: [] }
  const rules = readApprovalRules(branch, file, io)
  if (!rules) return lacksRules(target.name, 'Merge it first, in a pull request that changes nothing else.')
  if (lock)
    return refuse(
      'the hosts are locked',
      new CommandError('locked', formatLease(lock)),
      'Run this job again when they are free.',
    )
  try {
    const required = { rules, branch, planFile: out }
    const approvers = await requireReviewsOrSignatures(required, file, saved, io, { pull, mergedRules })
    const approval = approvers.length > 0 ? `approved by ${approvers.join(', ')}` : 'no approval is missing'
    const condition = `This holds unless ${escapeMarkdown(target.name)} or the hosts change before the merge.`
    return { headline: `will be applied after the merge: ${approval}`, details: [condition] }
  } catch (error) {
    if (!(error instanceof CommandError) || error.exit !== 'unanswered') throw error
    const [, tally] = /^ +(\w+: \d+ of \d+ \(.*?\))/m.exec(error.message) ?? []
    const next =
      'Read the plan and approve this pull request. If this check does not update afterwards, run its job again.'
    return tally === undefined
      ? refuse(
          'reviews cannot count as approvals',
          error,
          `${escapeMarkdown(error.help?.replace(/; nothing was changed$/, '') ?? '')}.`,
        )
      : {
          refusal: 'unanswered',
          headline: `waits for approvals: ${tally}`,
          details: [renderReason(error), next],
        }
  }
}

/** Lists the steps that were already pending before this pull request. Empty if the target branch cannot be planned. */
async function listStepsDueOnTarget(
  { file, prune, runsDir }: PipelineArgs,
  { tip }: TargetBranch,
  saved: SavedPlan,
  io: Io,
) {
  const steps = listWork(saved).filter(step => !isPartOfProcedure(saved.plan, step))
  if (steps.length === 0) return []
  checkOut(io.cwd, tip)
  const quiet = { ...io, err: () => undefined }
  const planTarget = async () =>
    planAgainstHosts(await loadPlaybookToApply(file, quiet, prune), runsDir, quiet)
  const planned = await planTarget().catch(keepCommandError)
  if (planned instanceof CommandError) return []
  const dueWork = new Set(listWork(planned.saved).map(step => serializeWork(step, planned.saved.plan)))
  return steps.filter(step => dueWork.has(serializeWork(step, saved.plan)) && !isWaitOnlyStep(step))
}

function describeLeftOverSteps(steps: readonly Step[], { name }: TargetBranch): string {
  if (steps.length === 0) return ''
  const items = steps.slice(0, MAX_LISTED_STEPS).map(step => `- ${renderStepTitle(step)}`)
  return [
    `**Not from this pull request:** ${escapeMarkdown(name)} already needs these steps, because an earlier merge was not applied or the hosts have drifted. Approving the plan approves them too.`,
    '',
    ...items,
    ...renderOmittedCount(steps.length - items.length),
  ].join('\n')
}

function describeUnfinishedRun({ unfinished }: RunsOnHosts): string {
  if (!unfinished) return ''
  const { commit } = unfinished.origin.reviewed ?? {}
  const way =
    commit === undefined
      ? `${renderInlineCode('runbook status')} shows how to continue`
      : `Running the job of commit ${renderCommit(commit)} again continues the run`
  return `**Run ${renderInlineCode(unfinished.id)} has not finished.** ${way}.`
}
