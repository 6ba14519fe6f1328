import { resolve } from 'node:path'
import { detectForge } from '../../adapters/forges/detect.ts'
import { CommandError, exits } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { applyForgeFlags, type ForgeFlags } from '../../workflow/reviews/namedForge.ts'
import {
  derivePlanOfRun,
  readRunsOnHosts,
  type RunCopy,
  storeDerivedRun,
} from '../../workflow/reviews/unfinishedRun.ts'
import { apply } from './apply.ts'
import { resume } from './resume.ts'
import type { PipelineArgs } from '../../workflow/reviews/review.ts'
import type { RunArgs } from '../../workflow/apply/planRequest.ts'
import { requireRunnable } from '../../workflow/apply/planAndRun.ts'
import { fetchTargetBranch } from '../../workflow/reviews/checkout.ts'
import { resolveCommit, isAncestor } from '../../workflow/approvals/git.ts'
import { publishStatus, keepCommandError } from '../../workflow/reviews/statusComment.ts'
import { readVerdictInTime } from '../../workflow/status/verdictAfterRun.ts'
import { loadValidPlaybook, loadPlaybookToApply, type ValidPlaybook } from '../../workflow/observe/load.ts'
import {
  describeJobEnding,
  publishOutcome,
  type JobEnding,
  wasReportedAsApplied,
} from '../../workflow/reviews/outcome.ts'
import { listRunIds, type StoredRun, loadRun } from '../../workflow/runs/runFolder.ts'
import { parseDurationFlag } from '../../adapters/terminal/seconds.ts'
import { nameEnvironment } from '../../adapters/terminal/inventoryFlag.ts'
import { savePlanWithSignatures } from '../../workflow/reviews/signatures.ts'
import { planAgainstHosts } from '../../workflow/apply/livePlan.ts'
import { findRequiredApprovals } from '../../workflow/approvals/approvals.ts'
import { requireReviewsOrSignatures } from '../../workflow/reviews/reviews.ts'

type CiApplyArgs = PipelineArgs & ForgeFlags & Omit<RunArgs, 'dryRun'>

const BEING_APPLIED = {
  headline: 'is being applied',
  details: [
    'If you still see this text after the job has ended, the job was killed. Run the job again to continue the run.',
  ],
}

/**
 * Runs in CI after a pull request is merged. Applies the merged commit if its plan matches the approved plan, or resumes an
 * unfinished run of that commit. Then posts the result to the pull request.
 */
export async function ciApply(typed: CiApplyArgs, jobIo: Io): Promise<number> {
  const args: CiApplyArgs = { ...typed, nesting: { isPipeline: true } }
  requireRunnable({ ...args, dryRun: false }, jobIo)
  const io = applyForgeFlags(args, jobIo)
  const file = nameEnvironment(args.file)
  const startMs = io.clock.now()
  const forge = detectForge(io)
  const target = fetchTargetBranch(io.cwd, args.approvalsFrom)
  const commit = resolveCommit(io.cwd, 'HEAD') ?? ''
  const warn = (error: unknown): undefined => {
    if (!(error instanceof CommandError)) throw error
    io.err(`warning: could not post to the pull request: ${error.message}\n`)
  }
  const pull = await forge.findPullRequest(commit, target.name).catch(warn)
  if (pull?.isMerged === false) {
    io.err(`nothing to apply yet: pull request ${pull.number} is not merged\n`)
    return exits.ok
  }
  if (!isAncestor(io.cwd, commit, target.tip))
    throw new CommandError(
      'refused',
      `commit ${commit.slice(0, 12)} is not part of ${args.approvalsFrom}`,
      'check out the merged commit, with the whole history of its branch; nothing was changed',
    )
  const merge = pull && { forge, pullNumber: pull.number, file, commit }
  if (merge && (await wasReportedAsApplied(merge).catch(warn))) {
    io.err(`nothing to do: pull request ${merge.pullNumber} was applied by an earlier job\n`)
    return exits.ok
  }
  if (merge) await publishStatus(forge, merge.pullNumber, file, BEING_APPLIED, false).catch(warn)

  const ending = await applyOrContinue(args, commit, io)
  const seconds = (io.clock.now() - startMs) / 1000
  const verdict = await readVerdictInTime(quiet => loadValidPlaybook(args.file, quiet), io)
  const outcome = describeJobEnding({ ...ending, seconds, verdict }, file, commit)
  const isApplied = ending.result === exits.ok || ending.result === exits.atRisk
  if (merge) await publishOutcome(merge, outcome, isApplied).catch(warn)
  io.err(`${file}: ${outcome.headline}\n`)
  const { result } = ending
  if (typeof result !== 'number')
    throw new CommandError(result.exit, result.message, result.help ?? outcome.next)
  if (outcome.next !== undefined) io.err(`next: ${outcome.next}\n`)
  return result
}

async function applyOrContinue(
  args: CiApplyArgs,
  commit: string,
  io: Io,
): Promise<Omit<JobEnding, 'seconds' | 'verdict'>> {
  const runsDir = resolve(io.cwd, args.runsDir)
  const earlierRuns = [...listRunIds(runsDir)]
  let continued: StoredRun | undefined
  const work = async (): Promise<number> => {
    const playbook = await loadPlaybookToApply(args.file, io, args.prune)
    const waitSeconds = parseDurationFlag(args.lockTimeout ?? '0s', '--lock-timeout')
    const { unfinished } = await readRunsOnHosts(playbook, waitSeconds, io)
    if (unfinished?.origin.reviewed?.commit !== commit) return applyNewPlan(args, playbook, commit, io)
    await prepareToContinue(args, playbook, unfinished, io)
    continued = loadRun(runsDir, unfinished.id)
    const { out: _, ...flags } = args
    return resume({ ...flags, run: unfinished.id, yes: true }, io).catch((error: unknown) => {
      if (!(error instanceof CommandError) || !['stale', 'refused'].includes(error.exit)) throw error
      // If the cause lasts, the new plan is refused for it in full.
      const cause = error.exit === 'refused' ? error.message.split('\n')[0] : error.message
      io.err(`run ${unfinished.id} cannot be continued, so the commit is planned again: ${cause}\n`)
      continued = undefined
      earlierRuns.push(unfinished.id)
      return applyNewPlan(args, playbook, commit, io)
    })
  }
  const result = await work().catch(keepCommandError)
  const id = continued?.at.id ?? listRunIds(runsDir).findLast(one => !earlierRuns.includes(one))
  const run = id === undefined ? undefined : loadRun(runsDir, id)
  const hasRun = run !== undefined && run.past.events.length > (continued?.past.events.length ?? 0)
  return { result, run: hasRun ? run : undefined, isContinued: continued !== undefined }
}

async function applyNewPlan(
  args: CiApplyArgs,
  playbook: ValidPlaybook,
  commit: string,
  io: Io,
): Promise<number> {
  savePlanWithSignatures(args.out, (await planAgainstHosts(playbook, args.runsDir, io, commit)).saved, io)
  const { forge: _forge, repo: _repo, ...flags } = args
  return apply({ ...flags, file: args.out, yes: true, dryRun: false, mergedCommit: commit }, io)
}

/**
 * Prepares to resume the unfinished run of an earlier CI job, by saving it locally. Throws unless the run's plan matches the
 * merged commit and is still approved.
 */
async function prepareToContinue(
  args: CiApplyArgs,
  playbook: ValidPlaybook,
  copy: RunCopy,
  io: Io,
): Promise<void> {
  const saved = derivePlanOfRun(playbook, copy)
  savePlanWithSignatures(args.out, saved, io)
  const required = findRequiredApprovals({ ...args, plan: args.out }, args.file, io)
  if (required) await requireReviewsOrSignatures(required, args.file, saved, io)
  storeDerivedRun(resolve(io.cwd, args.runsDir), playbook, copy, saved, args.approvalsFrom)
  io.err(`continuing run ${copy.id}, which an earlier job started for this commit\n`)
}
