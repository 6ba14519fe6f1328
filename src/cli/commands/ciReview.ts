import { detectForge, getPushedCommit } from '../../adapters/forges/detect.ts'
import { NotAllowed } from '../../adapters/forges/forge.ts'
import { isMergeQueueJob } from '../../adapters/forges/github.ts'
import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { nameEnvironment } from '../../adapters/terminal/inventoryFlag.ts'
import { applyForgeFlags, type ForgeFlags } from '../../workflow/reviews/namedForge.ts'
import { type PipelineArgs, reviewPullRequest } from '../../workflow/reviews/review.ts'
import { fetchTargetBranch } from '../../workflow/reviews/checkout.ts'
import { resolveCommit } from '../../workflow/approvals/git.ts'
import { renderPlan } from '../../workflow/plans/planFile.ts'
import { writeJobSummary } from './ci.ts'
import { renderCommit, publishStatus } from '../../workflow/reviews/statusComment.ts'
import { escapeMarkdown } from '../../views/markdownText.ts'

const REFUSED_IN_QUEUE =
  'This result comes from the merge queue, whose plan includes the pull requests ahead of this one. After they have been applied, update this branch and add it to the queue again.'

/**
 * Plans, against the real hosts, what merging a pull request would change. Posts the plan to the pull request, along with a
 * status check that says whether the plan will be applied after the merge.
 */
export async function ciReview(args: PipelineArgs & ForgeFlags, jobIo: Io): Promise<number> {
  if (args.forge !== undefined && args.pr === undefined)
    throw new CommandError(
      'usage',
      'ci review --forge needs the number of the pull request',
      'add --pr NUMBER',
    )
  const io = applyForgeFlags(args, jobIo)
  const forge = detectForge(io)
  const target = fetchTargetBranch(io.cwd, args.approvalsFrom)
  const head = getPushedCommit(io.env) ?? resolveCommit(io.cwd, 'HEAD') ?? ''
  const pull = await forge.findPullRequest(head, target.name)
  // Stop if this commit is no longer the head of an open pull request. Otherwise a slow CI job for an older push could overwrite
  // the results that the job for a newer push has posted.
  if (pull === undefined || pull.isMerged) {
    io.err(
      `nothing to review: commit ${head.slice(0, 12)} is not the latest commit of an open pull request into ${target.name}\n`,
    )
    return exits.ok
  }
  const environment = nameEnvironment(args.file)
  const isQueued = isMergeQueueJob(io.env)
  const verdict = await reviewPullRequest(args, { forge, pull, target, isQueued }, io)
  const { headline, refusal, saved, error } = verdict
  if (saved) io.out(await renderPlan(saved, 'text', io.outStyle))
  if (saved && io.env['GITHUB_STEP_SUMMARY']) writeJobSummary({}, saved, io)
  const details = [
    ...(isQueued && refusal ? [REFUSED_IN_QUEUE] : []),
    ...verdict.details,
    `Commit ${renderCommit(head)}, merged with ${escapeMarkdown(target.name)} at ${renderCommit(target.tip)}.`,
  ]
  await publishStatus(forge, pull.number, environment, { headline, details }, verdict.details.length > 0)
  const state = refusal ? 'failure' : 'success'
  const check = {
    name: `runbook review ${environment}`,
    state,
    title: headline,
    summary: details.join('\n\n'),
    annotations: [],
  } as const
  const isPosted = await forge.check(check).then(
    () => true,
    (problem: unknown) => {
      if (!(problem instanceof NotAllowed)) throw problem
      io.err(
        `could not post a status check to the pull request, so only this job's exit code shows whether the review passed: ${problem.message}\n`,
      )
      return false
    },
  )
  io.err(`${environment}: ${headline}\n`)
  if (error) throw error
  // Do not fail the CI job just because the plan is waiting, for example for approvals. Our status check already shows that. A
  // failed job would stay visible on the pull request, even after a later job has succeeded.
  const isLeftToCheck = isPosted && (refusal === 'unanswered' || refusal === 'locked')
  return refusal === undefined || isLeftToCheck ? exits.ok : exits[refusal]
}
