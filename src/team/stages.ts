import { accessSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { isAbsolute, join, relative, resolve, sep } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { exits, CommandError } from '../adapters/terminal/exit.ts'
import type { Io } from '../adapters/terminal/io.ts'
import { readSavedPlan, type SavedPlan } from '../plan/saved.ts'
import { undefinedOnError } from '../plan/undefinedOnError.ts'
import type { HostLease } from '../run/leaseState.ts'
import { readApprovalRules, RULES_FILE } from '../workflow/approvals/approvalRules.ts'
import { approvalsPath, countApprovals, describeUnapprovedPlan } from '../workflow/approvals/approvals.ts'
import type { Approval, StageResult, ChangeStages, ChangeRequest } from './change.ts'
import { type ChildResult, formatOutputTail } from '../adapters/terminal/childProcess.ts'
import { spawnRunbookRetryingReadOnly } from './child.ts'
import { readHeadCommit } from '../workflow/observe/headCommit.ts'
import { isAncestor } from '../workflow/approvals/git.ts'

export const TEAM_DIR = '.runbook/team'

const LOCK_WAIT_MS = 3_600_000
/** How long a worker that takes over a change request waits for the previous worker's host locks to be released. */
const OWN_RUN_WAIT_MS = 86_400_000
/** How often to restart a runbook process that keeps getting killed, for example for lack of memory. */
const MAX_KILLS = 20
const RETRY_DELAY_MS = 3000

/** Implements the stages of a change request (plan, check approvals, apply) by running runbook as a child process. */
export function createChangeStages(io: Io, rulesBranch: string): ChangeStages {
  const folderOf = (id: string): string => ensureWorkflowFolder('changes', id, io.cwd)
  /** Writes the plan and its signatures to the files that `runbook apply` reads. */
  const writePlanAndApprovals = (id: string, plan: string, received: readonly Approval[]): string => {
    const { digest } = readSavedPlan(plan)
    const path = join(folderOf(id), 'plan.json')
    writeFileSync(path, plan, { mode: 0o600 })
    const approvals = received
      .filter(approval => approval.digest === digest)
      .map(({ by, signature }) => ({ by, signature }))
    writeFileSync(
      approvalsPath(path),
      `${JSON.stringify({ format: 'runbook.approvals/1', digest, approvals })}\n`,
    )
    return path
  }
  return {
    async plan(id, request, round) {
      let target: Target
      try {
        target = toTarget(request, io.cwd)
      } catch (error) {
        return errorToResult(error)
      }
      const path = join(folderOf(id), 'planned.json')
      rmSync(path, { force: true })
      const result = await spawnRunbookRetryingReadOnly(
        ['plan', ...target, ...buildPlanFlags(request), '--detailed-exitcode', `--out=${path}`],
        io.cwd,
      )
      const { code } = result
      if (!existsSync(path)) return { code, said: formatOutputTail(result) }
      const plan = readFileSync(path, 'utf8')
      // Compare with the requester's playbook only for the first plan. A later plan is based on the current hosts and playbook,
      // and has to be approved again anyway.
      const other =
        round === 0 ? compareWithRequestedVersion(request, readSavedPlan(plan), io.cwd) : undefined
      if (other && !other.isLater) return { code: exits.stale, said: other.text }
      const output = `${other?.text ?? ''}${formatOutputTail(result)}`
      if (code !== exits.changes) return { code, said: output }
      return { code, said: output, plan, digest: readSavedPlan(plan).digest }
    },
    missing(id, request, plan, received) {
      const path = writePlanAndApprovals(id, plan, received)
      return Promise.resolve(checkApprovals(request, path, plan, rulesBranch, io))
    },
    async apply(id, request, plan, received) {
      const path = writePlanAndApprovals(id, plan, received)
      const { digest } = readSavedPlan(plan)
      const runsDir = join(folderOf(id), 'runs')
      const target = toTarget(request, io.cwd)
      const startArgs = ['apply', path, '--yes', `--approvals-from=${rulesBranch}`]
      const result = await runOrResume({ runsDir, target, digest, startArgs }, io)
      return {
        // The exit code 'at risk' from a resumed run still means that the change was applied. Scheduled checks report the risk.
        code: result.code === exits.atRisk ? exits.ok : result.code,
        said: formatOutputTail({ ...result, out: dropPlanHeader(result.out, digest) }),
      }
    },
  }
}

/**
 * Checks whether the worker's copy of the playbook differs from the requester's copy, and returns a message if so. `isLater` is
 * true if the worker is on a later commit, which therefore includes the requested change.
 */
function compareWithRequestedVersion(
  { file, commit, playbookDigest }: ChangeRequest,
  { plan }: SavedPlan,
  cwd: string,
) {
  if (commit === undefined || playbookDigest === plan.from.playbook) return undefined
  const head = readHeadCommit(cwd)?.id
  const [requested, own] = [commit.slice(0, 12), head?.slice(0, 12)]
  if (head !== undefined && head !== commit && isAncestor(cwd, commit, head))
    return {
      isLater: true,
      text: `${file} has changed since commit ${requested}; this is the plan of the later commit ${own}\n`,
    }
  const help =
    head === commit
      ? "your checkout or the worker's has an uncommitted edit"
      : `this worker is at ${own ?? 'no commit'}; push the requested commit, and pull in ${hostname()}:${cwd}`
  const text = `the worker's ${file} differs from the version requested at commit ${requested}: ${help}. Then request the change again; nothing was changed\n`
  return { isLater: false, text }
}

/** Removes the plan summary from the output of `runbook apply`, because that output is always shown next to the plan itself. */
function dropPlanHeader(out: string, digest: string): string {
  return out.replace(new RegExp(`^(?:.*\\n)*?plan ${digest.slice(0, 12)}, .*\\n`), '')
}

/** Creates the folder of one workflow. The id comes from the database, so it is sanitized against path traversal. */
export function ensureWorkflowFolder(kind: 'changes' | 'schedules', id: string, cwd: string): string {
  const folder = join(cwd, TEAM_DIR, kind, id.replaceAll(/[^\w-]/g, '-'))
  // Fail if the worker's folder is gone, instead of creating it again without its playbooks.
  accessSync(cwd)
  mkdirSync(folder, { recursive: true, mode: 0o700 })
  return folder
}

function checkApprovals(
  { file, by }: ChangeRequest,
  path: string,
  plan: string,
  rulesBranch: string,
  io: Io,
): StageResult | null {
  try {
    const rules = readApprovalRules(rulesBranch, file, io)
    if (rules === undefined)
      return {
        code: exits.invalid,
        said: `nobody can approve a plan: ${rulesBranch} has no ${RULES_FILE} beside ${file} (docs/approvals.md shows one)`,
      }
    const saved = readSavedPlan(plan)
    const { unmet } = countApprovals(rules, path, saved, io, { requesters: [by] })
    return unmet.length === 0
      ? null
      : { code: exits.unanswered, said: `${describeUnapprovedPlan(saved, unmet)}\n` }
  } catch (error) {
    return errorToResult(error)
  }
}

/** Converts a user error into the failed result of a change request's stage. Any other error is a bug and is rethrown. */
function errorToResult(error: unknown): StageResult {
  if (!(error instanceof CommandError)) throw error
  return { code: exits[error.exit], said: `${error.message}\n` }
}

/** Command-line arguments: the path of a playbook or drill file, optionally followed by `-i` and an inventory file. */
export type Target = readonly [file: string] | readonly [file: string, '-i', inventory: string]

/** Rejects playbook paths outside the worker's folder, because they come from the database and are untrusted. */
export function toTarget(
  { file, inventory }: Pick<ChangeRequest, 'file' | 'inventory'>,
  cwd: string,
): Target {
  const toArgument = (name: string): string => `./${toRelativePathInsideFolder(name, cwd)}`
  return inventory === undefined ? [toArgument(file)] : [toArgument(file), '-i', toArgument(inventory)]
}

export function toRelativePathInsideFolder(file: string, cwd: string): string {
  const relativePath = relative(cwd, resolve(cwd, file))
  if (relativePath.split(sep)[0] === '..' || isAbsolute(relativePath))
    throw new CommandError(
      'refused',
      `${file} is not in ${cwd}`,
      'a team worker only runs playbooks inside its working folder',
    )
  return relativePath
}

function buildPlanFlags({ prune, without, only }: ChangeRequest): readonly string[] {
  return [
    ...(prune === true ? ['--prune'] : []),
    ...(without === undefined ? [] : [`--without=${without}`]),
    ...(only === undefined ? [] : [`--only=${only}`]),
  ]
}

/** A runbook command that changes hosts and must be started at most once. */
interface ResumableCommand {
  /** Folder for this command's run journals. It is not shared, so any journal in it comes from an earlier attempt. */
  readonly runsDir: string
  readonly target: Target
  /** Hash of the saved plan. If a host's lock contains the same hash, another machine has already started this plan. */
  readonly digest?: string
  readonly startArgs: readonly string[]
}

/**
 * Runs a runbook command, or resumes it if another worker had already started it. Retries if the process is killed or
 * the hosts are locked.
 */
export async function runOrResume(command: ResumableCommand, io: Pick<Io, 'cwd'>): Promise<ChildResult> {
  const dir = `--runs-dir=${command.runsDir}`
  const startMs = performance.now()
  for (let kills = 0; ;) {
    const run = findNewestRunDeletingIncomplete(command.runsDir)
    const { host, failure } = run === undefined ? await findHostLockedByPlan(command, io.cwd) : {}
    if (failure !== undefined) return failure
    const isBegun = run !== undefined || host !== undefined
    const args = buildStartResumeOrAbandonArgs(command, run, host)
    const result = await spawnRunbookRetryingReadOnly([...args, dir], io.cwd)
    if (result.isKilled) kills += 1
    const isPlanStale = result.code === exits.stale
    // The plan may be stale because the child process of a crashed worker has just started this run. Loop again to resume it.
    if (isPlanStale && !isBegun && findNewestRunDeletingIncomplete(command.runsDir)?.isBegun) continue
    const wasEmptyRunAbandoned = args[0] === 'abandon' && result.code === exits.ok
    if (wasEmptyRunAbandoned || (result.isKilled && kills < MAX_KILLS)) continue
    // The exit code 'stale' (plan is outdated) makes the worker plan again automatically. That is unsafe once a run has
    // begun to change hosts, so report 'failed' instead.
    if (isPlanStale && isBegun) return { ...result, code: exits.failed }
    const maxLockWaitMs = isBegun ? OWN_RUN_WAIT_MS : LOCK_WAIT_MS
    if (result.code !== exits.locked || performance.now() - startMs >= maxLockWaitMs) return result
    await sleep(RETRY_DELAY_MS)
  }
}

function buildStartResumeOrAbandonArgs(
  command: ResumableCommand,
  run: RunFolder | undefined,
  lockedHost: string | undefined,
): readonly string[] {
  // Resume an earlier run. If it was killed before its first step, abandon it instead, to release its host locks.
  if (run !== undefined) return run.isBegun ? ['resume', run.id] : ['abandon', run.id, '--yes']
  return lockedHost === undefined
    ? command.startArgs
    : ['resume', `--from-host=${lockedHost}`, ...command.target]
}

interface RunFolder {
  readonly id: string
  readonly isBegun: boolean
}

/** Returns the newest run in the folder, and deletes any newer run folders that were never completely created. */
function findNewestRunDeletingIncomplete(runsDir: string): RunFolder | undefined {
  if (!existsSync(runsDir)) return undefined
  for (const id of readdirSync(runsDir).sort().reverse()) {
    if (existsSync(join(runsDir, id, 'journal.jsonl'))) return { id, isBegun: true }
    if (existsSync(join(runsDir, id, 'run.json'))) return { id, isBegun: false }
    // Delete the incomplete run folder. This is safe, because its run was killed before it contacted any host.
    rmSync(join(runsDir, id), { recursive: true, force: true })
  }
  return undefined
}

/**
 * Finds a host that is locked by a run of this plan, which means that the run has already begun somewhere. Returns
 * `failure` if the locks cannot be read, in which case the run must not be started.
 */
async function findHostLockedByPlan(
  { digest, target }: ResumableCommand,
  cwd: string,
): Promise<{ readonly host?: string | undefined; readonly failure?: ChildResult }> {
  if (digest === undefined) return {}
  const status = await spawnRunbookRetryingReadOnly(['lock', 'status', ...target, '--json'], cwd)
  const leases = parseLockStatus(status.out)
  if (leases.length === 0 && status.code !== exits.ok) return { failure: { ...status, out: '' } }
  const locked = leases.find(
    ({ state, holder }) => (state === 'held' || state === 'interrupted') && holder?.plan === digest,
  )
  return { host: locked?.host }
}

function parseLockStatus(json: string): readonly HostLease[] {
  return undefinedOnError(() => (JSON.parse(json) as { readonly hosts: readonly HostLease[] }).hosts) ?? []
}
