import { appendFileSync, existsSync, readFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { digest } from '../../plan/canonical.ts'
import { tryDecodeText } from '../../plan/encoding.ts'
import { isRehearsalClean } from '../../plan/rehearsed.ts'
import { reachesRisk } from '../../plan/risk.ts'
import type { SavedPlan } from '../../plan/saved.ts'
import type { StepId } from '../../plan/step.ts'
import { type Annotation, buildAnnotations } from '../../views/annotation.ts'
import { markPreexistingFindings } from '../../views/findings.ts'
import { formatPlanTitle } from '../../views/impact.ts'
import { renderMarkdownWithinBudget, type MarkdownOptions } from '../../views/markdown.ts'
import { listPendingSteps } from '../../views/overview.ts'
import { countStepsByForecast } from '../../views/text.ts'
import {
  hasAnyGitHostingAccount,
  parseApprovalRules,
  RULES_FILE,
} from '../../workflow/approvals/approvalRules.ts'
import { loadSavedPlan, getPlanReport } from '../../workflow/plans/planFile.ts'
import {
  formatHiddenCommentMarker,
  hasWarnings,
  isCommentOfPlan,
  readApprovalLine,
  renderApprovableComment,
  renderWarningsComment,
  postCommentWithoutDuplicate,
  keepCommentCurrent,
  nameSubjectOfPlan,
  renderPlainComment,
} from '../../workflow/reviews/comment.ts'
import { type Forge, isSameCommit, NotAllowed, type CheckResult } from '../../adapters/forges/forge.ts'
import { isMergeQueueJob } from '../../adapters/forges/github.ts'
import { applyForgeFlags, type ForgeFlags } from '../../workflow/reviews/namedForge.ts'
import {
  getPushedCommit,
  detectForge,
  isGiteaJob,
  isPullRequestFromFork,
} from '../../adapters/forges/detect.ts'
import { isPartOfProcedure } from '../../plan/only.ts'

export interface CiArgs extends ForgeFlags {
  readonly what: 'comment' | 'summary' | 'check'
  readonly plan: string
  /** Saved plan of the previous push, for comparison. */
  readonly previous?: string
  /** Saved plan of the pull request's base branch. Steps already pending there are reported as drift. */
  readonly base?: string
  readonly failOn?: 'error' | 'irreversible' | 'interrupts' | 'changes'
  /** URL of the full plan, shown when the plan has to be truncated. */
  readonly link?: string
}

type ComparisonFlags = Pick<CiArgs, 'previous' | 'base' | 'link'>

/** Size limit for the job summary. GitHub discards summaries larger than 1 MiB. */
const SUMMARY_BYTES = 900 * 1024
/** GitHub rejects check summaries above 65,535 bytes, although its documentation says characters. */
const CHECK_BYTES = 60_000
const MAX_ANNOTATIONS = 10

/** Publishes a saved plan as a pull request comment, job summary or check. Contacts no host. */
export async function ci(args: CiArgs, jobIo: Io): Promise<number> {
  const io = applyForgeFlags(args, jobIo)
  if (args.forge !== undefined && args.pr === undefined && args.what !== 'summary')
    throw new CommandError(
      'usage',
      `ci ${args.what} --forge needs the number of the pull request`,
      'add --pr NUMBER',
    )
  const loadedPlan = loadSavedPlan(args.plan, io)
  const baseFindings =
    args.base === undefined ? [] : loadSavedPlan(args.base, io).findings.map(({ finding }) => finding)
  const saved = { ...loadedPlan, findings: markPreexistingFindings(loadedPlan.findings, baseFindings) }
  if (args.what === 'comment') return publishCommentIfPermitted(args, saved, io)
  if (args.what === 'summary') return writeJobSummary(args, saved, io)
  return publishCheck(args, saved, io)
}

async function publishCommentIfPermitted(args: CiArgs, saved: SavedPlan, io: Io): Promise<number> {
  try {
    return await upsertComment(args, saved, io)
  } catch (error) {
    if (!(error instanceof NotAllowed)) throw error
    const isTokenMissing = error.exit === 'usage'
    // A missing API token is an error, except in pull requests from forks, whose CI jobs never get one.
    if (isTokenMissing && !isPullRequestFromFork(io.env)) throw error
    reportMissingPermission('comment', error, io)
    return exits.ok
  }
}

async function upsertComment(args: CiArgs, saved: SavedPlan, io: Io): Promise<number> {
  if (isMergeQueueJob(io.env)) {
    io.err(
      'no comment was posted: this job runs in a merge queue, and the plan is already on the pull request\n',
    )
    return exits.ok
  }
  const forge = detectForge(io)
  const marker = formatHiddenCommentMarker(forge, saved)
  const existingComment = await forge.find(marker)
  const { run, depend } = countStepsByForecast(getPlanReport(saved).forecasts)
  // A new warning deserves a comment even if the plan has no changes. To know that a warning is new, we need a comparison with
  // the base branch.
  const isCompared = saved.edit !== undefined || args.base !== undefined
  const causesWarning =
    isCompared && saved.findings.some(({ finding, inherited }) => finding.severity !== 'note' && !inherited)
  if (run + depend === 0 && !causesWarning && existingComment === undefined) {
    io.err('the plan has no changes, so no comment was posted to the pull request\n')
    return exits.ok
  }
  const body = renderComment(args, saved, forge, existingComment?.body ?? '', io)
  if (existingComment?.body.trim() === body.trim())
    io.err(`the comment at ${forge.name} is already up to date\n`)
  else if (existingComment === undefined) await postCommentWithoutDuplicate(forge, marker, body)
  else await forge.update(existingComment, body)
  io.err(`${existingComment === undefined ? 'commented' : 'updated the comment'} at ${forge.name}\n`)
  const approval = readApprovalLine(body)
  if (approval?.digest === saved.digest && approval.commit !== undefined)
    await upsertWarningsComment(forge, saved, approval.commit)
  return exits.ok
}

async function upsertWarningsComment(forge: Forge, saved: SavedPlan, commit: string): Promise<void> {
  const marker = formatHiddenCommentMarker(forge, saved, 'warnings')
  const body = renderWarningsComment(forge, saved, commit)
  await keepCommentCurrent(forge, { marker, body, isWorthPosting: hasWarnings(saved) })
}

/**
 * Renders the pull request comment. If the plan is unchanged, returns the comment's current text. This avoids an edit,
 * because runbook ignores approvals that are older than the comment's last edit.
 */
function renderComment(
  args: CiArgs,
  savedPlan: SavedPlan,
  forge: Forge,
  currentText: string,
  io: Io,
): string {
  const commit = getPushedCommit(io.env)
  if (commit !== undefined && canApprovePlanByPullRequestReview(savedPlan, io))
    return isCommentOfPlan(forge, currentText, savedPlan, commit)
      ? currentText
      : renderApprovableComment(forge, savedPlan, commit)
  // Reviewers cannot approve a plan that was made offline. So it must not replace an approvable plan for the same commit.
  const approvable = readApprovalLine(currentText)
  const isCurrent =
    approvable && (approvable.commit === undefined || isSameCommit(approvable.commit, commit ?? ''))
  if (savedPlan.level !== 'live' && isCurrent) return currentText
  return renderPlainComment(forge, savedPlan, buildMarkdownOptions(args, savedPlan, io))
}

/**
 * True if reviewers could approve this plan by approving the pull request. This only selects the format of the pull request
 * comment, and does not authorize anything.
 */
function canApprovePlanByPullRequestReview(saved: SavedPlan, io: Io): boolean {
  const file = join(dirname(saved.playbook), RULES_FILE)
  const path = resolve(io.cwd, file)
  const readRules = (): string => {
    const text = tryDecodeText(readFileSync(path), file)
    if (typeof text === 'string') return text
    throw new CommandError('invalid', text.message, 'save it as UTF-8')
  }
  return (
    saved.level === 'live' &&
    !hasPlanOrRehearsalErrors(saved) &&
    listPendingSteps(getPlanReport(saved)).length > 0 &&
    existsSync(path) &&
    hasAnyGitHostingAccount(parseApprovalRules(readRules(), file))
  )
}

function hasPlanOrRehearsalErrors({ findings, rehearsed: rehearsal }: SavedPlan): boolean {
  return (
    findings.some(({ finding }) => finding.severity === 'error') ||
    (rehearsal !== undefined && !isRehearsalClean(rehearsal))
  )
}

function reportMissingPermission(postKind: string, { message }: NotAllowed, io: Io): void {
  const text = `no ${postKind} was written, because this CI job lacks permission: ${message}`
  if (io.env['GITHUB_ACTIONS'] === 'true') writeNotice(text, io)
  else io.err(`${text}\n`)
}

export function writeJobSummary(args: ComparisonFlags, saved: SavedPlan, io: Io): number {
  const report = getPlanReport(saved)
  const options = { ...buildMarkdownOptions(args, saved, io), detail: 'commands' as const }
  const text = renderMarkdownWithinBudget(report, options, SUMMARY_BYTES, countBytes)
  const path = io.env['GITHUB_STEP_SUMMARY']
  if (path === undefined || path === '') io.out(text)
  else {
    try {
      appendFileSync(resolve(io.cwd, path), text)
    } catch (error) {
      throw new CommandError('usage', `the job summary cannot be written: ${(error as Error).message}`)
    }
    writeAnnotations(buildAnnotations(report, saved.playbook, saved.places), io)
  }
  return exits.ok
}

async function publishCheck(args: CiArgs, saved: SavedPlan, io: Io): Promise<number> {
  const report = getPlanReport(saved)
  const pendingSteps = listPendingSteps(report)
  const meetsFailThreshold = {
    error: false,
    irreversible: pendingSteps.some(step => reachesRisk(step, 'irreversible', report.describer)),
    interrupts: pendingSteps.some(step => reachesRisk(step, 'interrupts', report.describer)),
    changes: pendingSteps.length > 0,
  }[args.failOn ?? 'error']
  const passingState = pendingSteps.length === 0 ? 'neutral' : 'success'
  const state = hasPlanOrRehearsalErrors(saved) || meetsFailThreshold ? 'failure' : passingState
  const title = formatPlanTitle(report)
  const options = buildMarkdownOptions(args, saved, io)
  const verdict: CheckResult = {
    name: `runbook ${nameSubjectOfPlan(saved)}`,
    state,
    title,
    summary: renderMarkdownWithinBudget(report, options, CHECK_BYTES, countBytes),
    annotations: buildAnnotations(report, saved.playbook, saved.places).slice(0, MAX_ANNOTATIONS),
  }
  try {
    await detectForge(io).check(verdict)
  } catch (error) {
    if (!(error instanceof NotAllowed)) throw error
    reportMissingPermission('check', error, io)
  }
  io.err(`${state}: ${title}\n`)
  return state === 'failure' ? exits.refused : exits.ok
}

function buildMarkdownOptions(args: ComparisonFlags, saved: SavedPlan, io: Io): MarkdownOptions {
  const previous = args.previous === undefined ? undefined : loadSavedPlan(args.previous, io)
  const base = args.base === undefined ? undefined : loadSavedPlan(args.base, io)
  const commit = getPushedCommit(io.env)
  const link = args.link ?? findJobSummaryUrl(io.env)
  return {
    playbook: saved.playbook,
    ...(commit !== undefined && { commit }),
    ...(saved.level === 'live' && saved.seen !== undefined && { seenAt: saved.seen.at }),
    ...(previous !== undefined && { previous: previous.plan }),
    ...(base !== undefined && { drift: findStepsAlsoPendingOnBaseBranch(saved, base) }),
    ...(link !== undefined && { link }),
  }
}

/** Returns the URL of the GitHub Actions run, whose page shows the job summary with the full plan. Gitea shows none. */
function findJobSummaryUrl(env: Io['env']): string | undefined {
  const { GITHUB_SERVER_URL: server, GITHUB_REPOSITORY: repository, GITHUB_RUN_ID: run } = env
  return server && repository && run && !isGiteaJob(env)
    ? `${server}/${repository}/actions/runs/${run}`
    : undefined
}

/** Returns the steps that are also pending on the base branch, meaning that the pull request did not cause them. */
function findStepsAlsoPendingOnBaseBranch(saved: SavedPlan, base: SavedPlan): readonly StepId[] {
  const baseDigests = new Map(listPendingSteps(getPlanReport(base)).map(step => [step.id, digest(step)]))
  return listPendingSteps(getPlanReport(saved))
    .filter(step => baseDigests.get(step.id) === digest(step) && !isPartOfProcedure(saved.plan, step))
    .map(step => step.id)
}

/** GitHub shows only ten annotations, so the rest are counted in a notice. */
function writeAnnotations(entries: readonly Annotation[], io: Io): void {
  for (const { severity, file, line, column, code, message } of entries.slice(0, MAX_ANNOTATIONS))
    io.annotate?.({
      level: severity === 'note' ? 'notice' : severity,
      properties: { file, line, col: column, title: code },
      message,
    })
  if (entries.length > MAX_ANNOTATIONS)
    writeNotice(`${entries.length - MAX_ANNOTATIONS} more in the job summary`, io)
}

function writeNotice(message: string, io: Io): void {
  io.annotate?.({ level: 'notice', properties: { title: 'runbook' }, message })
}

const countBytes = (text: string): number => Buffer.byteLength(text)
