import { dirname, resolve } from 'node:path'
import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import type { SavedPlan } from '../../plan/saved.ts'
import { listPendingSteps } from '../../views/overview.ts'
import {
  type ApprovalRules,
  findPeopleByAccount,
  hasAnyGitHostingAccount,
  readApprovalRules,
  RULES_FILE,
} from '../approvals/approvalRules.ts'
import {
  countApprovals,
  Unapproved,
  type RequiredApprovals,
  requireSignatures,
} from '../approvals/approvals.ts'
import { nameChangedPlaybookFiles } from '../approvals/changedFiles.ts'
import {
  isAncestor,
  tryGitCommand,
  requireGitOutput,
  resolveCommit,
  findBranchName,
} from '../approvals/git.ts'
import { getPlanReport } from '../plans/planFile.ts'
import { nameSubjectOfPlan, formatHiddenCommentMarker, isCommentOfPlan, readApprovalLine } from './comment.ts'
import {
  type ExistingComment,
  type Forge,
  isSameCommit,
  Unanswered,
  type PullRequest,
  type Review,
  type ReviewingForge,
} from '../../adapters/forges/forge.ts'
import { detectForge } from '../../adapters/forges/detect.ts'

interface ReviewedChange {
  readonly forgeName: ReviewingForge
  readonly pull: PullRequest
  /** Other versions of approvals.yml, from the pull request's base commit onwards, keyed by commit hash. */
  readonly earlierRules: ReadonlyMap<string, ApprovalRules>
  readonly comment: ExistingComment | undefined
  /** The latest commit of the target branch. Undefined if the checkout does not have that commit. */
  readonly tip: string | undefined
  /** The reason why all reviews are ignored, if any: the comment shows another plan, or the branch has newer playbook changes. */
  readonly problem: string | undefined
}

/** A pull request that is not merged yet. It is checked in a git checkout that has the result of merging it. */
export interface OpenChange {
  readonly pull: PullRequest
  /** The rules that the branch will have after the merge. */
  readonly mergedRules: ApprovalRules
}

/**
 * Checks that a plan has enough approvals. Both signatures and reviews of the current commit's pull request count.
 * @returns the people who have approved the plan in a pull request's job
 * @throws CommandError 'unanswered' with the reason for each review that does not count
 */
export async function requireReviewsOrSignatures(
  required: RequiredApprovals,
  playbook: string,
  saved: SavedPlan,
  io: Io,
  open?: OpenChange,
): Promise<readonly string[]> {
  if (listPendingSteps(getPlanReport(saved)).length === 0) return []
  const change = await readReviewedChange(required, playbook, saved, io, open?.pull).catch(
    (error: unknown) => {
      // A team that approves only with SSH signatures needs no pull request reviews, so ignore a rejected request for them.
      if (
        !(error instanceof CommandError) ||
        error.exit !== 'unreachable' ||
        error instanceof Unanswered ||
        hasAnyGitHostingAccount(required.rules)
      )
        throw error
      return { noReviews: error.message }
    },
  )
  if ('noReviews' in change) {
    if (hasAnyGitHostingAccount(required.rules))
      io.err(
        `pull request reviews cannot count as approvals here, so the plan needs signatures: ${change.noReviews}\n`,
      )
    requireSignatures(required, saved, io)
    await warnIfBranchHasMovedOn(required.branch, undefined, playbook, saved, io)
    return []
  }
  // Check the reviews against both the current and the earlier approval rules. This stops a pull request from getting
  // itself approved by weakening the rules.
  const versions = [...change.earlierRules, [required.branch, required.rules] as const]
  if (open) versions.push(['this pull request', open.mergedRules])
  let approvedBy: readonly string[] = []
  for (const [source, rules] of versions) {
    const { reviewers, ignored } = judgeReviews(change, rules)
    const requesters = findPeopleByAccount(rules, change.forgeName, change.pull.author.names)
    const { approvers, unmet } = countApprovals(rules, required.planFile, saved, io, {
      reviewers,
      requesters,
    })
    const where = `pull request ${change.pull.number}, ${RULES_FILE} of ${source}`
    if (unmet.length > 0)
      throw new Unapproved(
        saved,
        [...unmet, `${where}:`, ...ignored.map(reason => `  ${reason}`)],
        `have the current plan reviewed in a pull request, or signed: runbook approve ${required.planFile ?? 'PLAN'}; nothing was changed`,
      )
    if (rules !== required.rules) continue
    approvedBy = approvers
    warnIfReviewerOwnsCiToken(change, rules, reviewers, io)
    if (approvers.length > 0)
      io.err(`plan ${saved.digest.slice(0, 12)} is approved by ${approvers.join(', ')} (${where})\n`)
  }
  await warnIfBranchHasMovedOn(required.branch, change.tip, playbook, saved, io)
  return approvedBy
}

/**
 * Warns if the target branch has newer commits that change the playbook, since this plan might undo them.
 * This is not an error, because signatures and the reviews of an open pull request remain valid in that case.
 */
async function warnIfBranchHasMovedOn(
  branch: string,
  tip: string | undefined,
  playbook: string,
  saved: SavedPlan,
  io: Io,
): Promise<void> {
  const path = resolve(io.cwd, playbook)
  const last = tip ?? resolveCommit(dirname(path), branch) ?? ''
  const common = tryGitCommand(dirname(path), ['merge-base', 'HEAD', last])?.trim()
  const changed = common && (await nameChangedPlaybookFiles(path, saved, common, last))
  if (changed)
    io.err(
      `warning: ${branch} has changed ${changed} since this checkout, so this plan may undo a later change\n`,
    )
}

function warnIfReviewerOwnsCiToken(
  { forgeName, comment }: ReviewedChange,
  rules: ApprovalRules,
  reviewers: readonly string[],
  io: Io,
): void {
  const owner = findPeopleByAccount(rules, forgeName, comment?.author.names ?? []).find(person =>
    reviewers.includes(person),
  )
  if (owner !== undefined)
    io.err(
      `warning: the token of the CI jobs belongs to ${owner}, whose review counts. Anybody who can run a job can approve as ${owner}: give the jobs the token of an account that ${RULES_FILE} does not name\n`,
    )
}

/** Reads the pull request and its reviews, or returns the reason why there are none to read. */
async function readReviewedChange(
  { rules, branch }: RequiredApprovals,
  playbook: string,
  saved: SavedPlan,
  io: Io,
  openPull: PullRequest | undefined,
): Promise<ReviewedChange | { readonly noReviews: string }> {
  let forge: Forge
  try {
    forge = detectForge(io)
  } catch (error) {
    if (!(error instanceof CommandError)) throw error
    return { noReviews: error.message }
  }
  const folder = resolve(io.cwd, dirname(playbook))
  const commit = resolveCommit(folder, 'HEAD') ?? ''
  const target = findBranchName(folder, branch)
  if (target === undefined) return { noReviews: `--approvals-from names ${branch}, which is not a branch` }
  const pull = openPull ?? (await forge.findPullRequest(commit, target))
  if (pull === undefined)
    return { noReviews: `commit ${commit.slice(0, 12)} comes from no pull request into ${target}` }
  if (!hasAnyGitHostingAccount(rules) && resolveCommit(folder, pull.base) === undefined)
    return { noReviews: 'the checkout is shallow' }
  const lastCommit = (await askBranchTip(forge, target, io)) || branch
  const tip = resolveCommit(folder, lastCommit)
  const earlierRules = readEarlierRules(pull, commit, branch, tip ?? branch, playbook, io)
  const comment = [rules, ...earlierRules.values()].some(hasAnyGitHostingAccount)
    ? await forge.find(formatHiddenCommentMarker(forge, saved), pull.number)
    : undefined
  const outdated = pull.isMerged
    ? await explainWhyJobIsOutdated(target, lastCommit, resolve(io.cwd, playbook), saved)
    : undefined
  const problem = outdated ?? explainWhyCommentIsNotThisPlan(forge, comment, pull, saved)
  return { forgeName: forge.name, pull, earlierRules, comment, tip, problem }
}

/**
 * Asks the code hosting service for the branch's latest commit. Returns '' if the request is refused.
 * The local branch cannot tell, because actions/checkout resets it to the old commit when a job is rerun.
 */
async function askBranchTip(forge: Forge, branch: string, io: Io): Promise<string> {
  try {
    return await forge.readBranchTip(branch)
  } catch (error) {
    if (!(error instanceof CommandError) || error instanceof Unanswered) throw error
    io.err(
      `warning: later changes of ${branch} are seen only as far as this checkout has them: ${error.message}\n`,
    )
    return ''
  }
}

/**
 * Detects that the playbook has changed on the branch since this CI job's commit, and returns a message if so.
 * Without this check, rerunning an old job could reapply a change that has since been reverted.
 */
async function explainWhyJobIsOutdated(
  branch: string,
  lastCommit: string,
  playbookPath: string,
  saved: SavedPlan,
): Promise<string | undefined> {
  const [commit = '', tip] = ['HEAD', lastCommit].map(name => resolveCommit(dirname(playbookPath), name))
  if (tip === undefined)
    return `${branch} is at commit ${lastCommit.slice(0, 12)} now, which this checkout lacks: fetch ${branch}, or run the job again`
  const changed = await nameChangedPlaybookFiles(playbookPath, saved, commit, tip)
  return (
    changed &&
    `${branch} has changed ${changed} since commit ${commit.slice(0, 12)}: apply its last commit, ${tip.slice(0, 12)}`
  )
}

/**
 * Reads the versions of the approval rules from before the pull request was merged.
 * @throws CommandError if the checkout lacks the history, or if the pull request itself added the rules
 */
function readEarlierRules(
  pull: PullRequest,
  commit: string,
  branch: string,
  tip: string,
  playbook: string,
  io: Io,
): ReviewedChange['earlierRules'] {
  const folder = resolve(io.cwd, dirname(playbook))
  const base = resolveCommit(folder, pull.base)
  if (base === undefined || isAncestor(folder, commit, base))
    throw new CommandError(
      'unanswered',
      `the rules from before pull request ${pull.number} cannot be read: its base '${pull.base}' is not an earlier commit of this checkout`,
      'check out the whole history (fetch-depth: 0, GIT_DEPTH: 0, or git fetch --unshallow); nothing was changed',
    )
  const listRuleChanges = ['rev-list', '--first-parent', '--reverse', `${base}..${tip}`, '--', RULES_FILE]
  const laterCommits = requireGitOutput(folder, listRuleChanges)
  const commits = [base, ...(laterCommits.match(/\w+/g) ?? [])]
  // Skip the newest commit if the local branch is at that commit, since the caller has already read its rules.
  if (resolveCommit(folder, branch) === resolveCommit(folder, tip)) commits.pop()
  return new Map(
    commits.map(version => {
      const rules = readApprovalRules(version, playbook, io)
      if (rules !== undefined) return [version.slice(0, 12), rules]
      throw new CommandError(
        'unanswered',
        `commit ${version.slice(0, 12)}, from before pull request ${pull.number} was merged, has no ${RULES_FILE} beside ${playbook}`,
        `merge ${RULES_FILE} first, and the change in a later pull request; nothing was changed`,
      )
    }),
  )
}

function explainWhyCommentIsNotThisPlan(
  forge: Forge,
  comment: ExistingComment | undefined,
  { head }: PullRequest,
  saved: SavedPlan,
): string | undefined {
  if (comment === undefined)
    return `there is no comment of this token's account with a plan of ${nameSubjectOfPlan(saved)}`
  const claimed = readApprovalLine(comment.body)
  if (claimed === undefined)
    return 'the plan in the comment cannot be approved: it must be made from the real hosts, not with --offline, and have no errors'
  if (claimed.commit !== undefined && !isSameCommit(claimed.commit, head))
    return `the comment shows the plan of commit ${claimed.commit}, but the last push was ${head.slice(0, 12)}`
  if (claimed.digest !== saved.digest)
    return `the comment shows plan ${claimed.digest.slice(0, 12)}: the hosts or the playbook have changed since`
  if (!isCommentOfPlan(forge, comment.body, saved, claimed.commit && head))
    return 'the text of the comment is not that of this plan: it was edited, or written by another version of runbook'
  return undefined
}

function judgeReviews(
  change: ReviewedChange,
  rules: ApprovalRules,
): { readonly reviewers: readonly string[]; readonly ignored: readonly string[] } {
  const { forgeName, pull } = change
  if (!hasAnyGitHostingAccount(rules))
    return {
      reviewers: [],
      ignored: ['the approval rules name no Git hosting accounts, so only signatures count'],
    }
  if (change.problem !== undefined) return { reviewers: [], ignored: [`no review counts: ${change.problem}`] }
  const reviewers: string[] = []
  const ignored: string[] = []
  for (const review of pull.reviews) {
    const people = findPeopleByAccount(rules, forgeName, review.reviewer.names)
    const problem =
      people.length === 0
        ? `the rules do not name this ${forgeName} account`
        : findReasonToIgnoreReview(review, change, rules)
    if (problem === undefined) reviewers.push(...people)
    else
      ignored.push(
        `the review of ${people[0] ?? review.reviewer.names[0] ?? 'a deleted account'} does not count: ${problem}`,
      )
  }
  return { reviewers, ignored: ignored.length > 0 ? ignored : ['there is no other approving review'] }
}

function findReasonToIgnoreReview(
  { reviewer, atMs: reviewedMs, commit }: Review,
  { pull, comment }: ReviewedChange,
  { selfApproval }: ApprovalRules,
): string | undefined {
  if (!reviewer.isPerson) return 'the account is a bot or a group'
  if (selfApproval !== true && reviewer.names.some(name => pull.author.names.includes(name)))
    return 'this is the author of the pull request'
  const planCommentEditedMs = comment?.editedMs ?? NaN
  if (Number.isNaN(reviewedMs) || Number.isNaN(planCommentEditedMs))
    return 'the hosting service does not report the time of the review or of the comment'
  // A review must be for the latest commit only if the plan comment names a commit.
  // For other comments, it is enough that the review is newer than the comment's last edit.
  const isBoundToCommit = readApprovalLine(comment?.body ?? '')?.commit !== undefined
  if (isBoundToCommit && !isSameCommit(commit, pull.head))
    return `it was given for commit ${commit.slice(0, 12) || 'unknown'}, but the last push was ${pull.head.slice(0, 12)}`
  return reviewedMs <= planCommentEditedMs ? 'it was given before the comment was last changed' : undefined
}
