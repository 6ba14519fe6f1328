import { accessSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { isAbsolute, join, relative, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { readSavedPlan } from '../plan/saved.ts'
import type { HostLease } from '../run/leaseState.ts'
import { readApprovalRules, RULES_FILE } from '../workflow/review/approvalRules.ts'
import { approvalsPath, countApprovals, describeUnapprovedPlan } from '../workflow/review/approvals.ts'
import { exits, Quit } from '../workflow/terminal/exit.ts'
import type { Io } from '../workflow/terminal/io.ts'
import type { Approval, StageResult, ChangeStages, ChangeRequest } from './change.ts'
import { type ChildResult, outputTail, spawnRunbook } from './child.ts'

/** The folder for a worker's files, relative to its working directory. */
export const TEAM_DIR = '.runbook/team'

/** How long to wait for hosts that another run has locked. */
const LOCK_WAIT_MS = 3_600_000
/** How long to wait for this change's own run, which may still be running after its worker died. */
const OWN_RUN_WAIT_MS = 86_400_000
/** Stop retrying after this many kills (for example by the out-of-memory killer), so that an operator investigates. */
const MAX_KILLS = 20
const RETRY_DELAY_MS = 3000

/**
 * Implements the stages by running runbook as a child process. Progress is recorded in the run's journal and on the
 * hosts, not in the database.
 * @param rulesFrom the Git branch or commit from which approvals.yml is read
 */
export function createChangeStages(io: Io, rulesFrom: string): ChangeStages {
  const folderOf = (id: string): string => ensureWorkflowFolder('changes', id, io.cwd)
  /** Writes the plan and its signatures to the files that `runbook apply` reads. */
  const write = (id: string, plan: string, received: readonly Approval[]): string => {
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
    async plan(id, request) {
      let file: string
      try {
        file = toPathArgument(request.file, io.cwd)
      } catch (error) {
        return quitToResult(error)
      }
      const path = join(folderOf(id), 'planned.json')
      rmSync(path, { force: true })
      const ended = await spawnRunbook(
        ['plan', file, ...planFlags(request), '--detailed-exitcode', `--out=${path}`],
        io.cwd,
      )
      const { code } = ended
      const said = outputTail(ended)
      if (code !== exits.changes) return { code, said }
      const plan = readFileSync(path, 'utf8')
      return { code, said, plan, digest: readSavedPlan(plan).digest }
    },
    missing(id, request, plan, received) {
      const path = write(id, plan, received)
      return Promise.resolve(checkApprovals(request, path, plan, rulesFrom, io))
    },
    async apply(id, request, plan, received) {
      const path = write(id, plan, received)
      const { digest } = readSavedPlan(plan)
      const ended = await runOrResume(
        {
          runsDir: join(folderOf(id), 'runs'),
          file: toPathArgument(request.file, io.cwd),
          digest,
          begin: ['apply', path, '--yes', `--approvals-from=${rulesFrom}`],
        },
        io,
      )
      return { code: ended.code, said: outputTail({ ...ended, out: dropPlanHeader(ended.out, digest) }) }
    },
  }
}

/**
 * Removes the plan that `apply` prints before running.
 * The plan ends by saying that nothing was changed, which would mislead after the run.
 */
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
  rulesFrom: string,
  io: Io,
): StageResult | null {
  try {
    const rules = readApprovalRules(rulesFrom, file, io)
    if (rules === undefined)
      return {
        code: exits.invalid,
        said: `nobody can approve a plan: ${rulesFrom} has no ${RULES_FILE} beside ${file} (docs/approvals.md shows one)`,
      }
    const saved = readSavedPlan(plan)
    const { unmet } = countApprovals(rules, path, saved, io, { requesters: [by] })
    return unmet.length === 0
      ? null
      : { code: exits.unanswered, said: `${describeUnapprovedPlan(saved, unmet)}\n` }
  } catch (error) {
    return quitToResult(error)
  }
}

/** Converts a user error into a stage result. Any other error is a bug and is rethrown. */
function quitToResult(error: unknown): StageResult {
  if (!(error instanceof Quit)) throw error
  return { code: exits[error.exit], said: `${error.message}\n` }
}

/**
 * Returns the file as a relative path argument. Rejects paths outside the worker's folder, because the path comes from
 * the database and is untrusted.
 */
export function toPathArgument(file: string, cwd: string): string {
  return `./${requirePathInside(file, cwd)}`
}

/** Returns the path relative to `cwd`. @throws Quit if the path is outside `cwd` */
export function requirePathInside(file: string, cwd: string): string {
  const inside = relative(cwd, resolve(cwd, file))
  if (inside.startsWith('..') || isAbsolute(inside))
    throw new Quit(
      'refused',
      `${file} is not in ${cwd}`,
      'a team worker only runs playbooks inside its working folder',
    )
  return inside
}

function planFlags({ prune, without, only }: ChangeRequest): readonly string[] {
  return [
    ...(prune === true ? ['--prune'] : []),
    ...(without === undefined ? [] : [`--without=${without}`]),
    ...(only === undefined ? [] : [`--only=${only}`]),
  ]
}

/** A runbook command that changes hosts and must be started at most once. */
interface ResumableCommand {
  /** A runs folder used only by this command, so any run found there belongs to the command. */
  readonly runsDir: string
  /** The playbook, needed to query the locks on its hosts. */
  readonly file: string
  /** The digest of the saved plan. Identifies the run in host locks if the run's folder is on another machine. */
  readonly digest?: string
  /** The runbook arguments that start the command. */
  readonly begin: readonly string[]
}

/**
 * Starts the command, or resumes its run if an earlier worker already started it. Retries if the child process is
 * killed or the hosts are locked.
 */
export async function runOrResume(work: ResumableCommand, io: Pick<Io, 'cwd'>): Promise<ChildResult> {
  const dir = `--runs-dir=${work.runsDir}`
  const startMs = performance.now()
  for (let kills = 0; ;) {
    const run = findNewestRun(work.runsDir)
    const host = run === undefined ? await findHostLockedByPlan(work, io.cwd) : undefined
    const isBegun = run !== undefined || host !== undefined
    const args = startOrResumeArgs(work, run, host)
    const ended = await spawnRunbook([...args, dir], io.cwd)
    const isAbandoned = args[0] === 'abandon' && ended.code === exits.ok
    const isWaiting =
      ended.code === exits.locked && performance.now() - startMs < (isBegun ? OWN_RUN_WAIT_MS : LOCK_WAIT_MS)
    if (ended.isKilled) kills += 1
    // The child process of a dead worker started the run first, so resume that run.
    if (ended.code === exits.stale && !isBegun && findNewestRun(work.runsDir)?.isBegun === true) continue
    if (isAbandoned || (ended.isKilled && kills < MAX_KILLS)) continue
    // Once the run has started, report a stale plan as a failure: replanning half-done work needs an operator.
    if (!isWaiting) return isBegun && ended.code === exits.stale ? { ...ended, code: exits.failed } : ended
    await sleep(RETRY_DELAY_MS)
  }
}

function startOrResumeArgs(
  work: ResumableCommand,
  run: RunFolder | undefined,
  host: string | undefined,
): readonly string[] {
  // A run that was killed before its first step may still lock hosts. Abandon that run, then start again.
  if (run !== undefined) return run.isBegun ? ['resume', run.id] : ['abandon', run.id, '--yes']
  return host === undefined ? work.begin : ['resume', `--from-host=${host}`, work.file]
}

interface RunFolder {
  readonly id: string
  readonly isBegun: boolean
}

/** Returns the newest run in the folder. A run without a journal has not started but may still lock hosts. */
function findNewestRun(runsDir: string): RunFolder | undefined {
  if (!existsSync(runsDir)) return undefined
  for (const id of readdirSync(runsDir).sort().reverse()) {
    if (existsSync(join(runsDir, id, 'journal.jsonl'))) return { id, isBegun: true }
    if (existsSync(join(runsDir, id, 'run.json'))) return { id, isBegun: false }
    // The run was killed while its folder was being created, before contacting any host.
    rmSync(join(runsDir, id), { recursive: true, force: true })
  }
  return undefined
}

/** Returns a host whose lock belongs to an active or interrupted run of this plan. */
async function findHostLockedByPlan(
  { digest, file }: ResumableCommand,
  cwd: string,
): Promise<string | undefined> {
  if (digest === undefined) return undefined
  const { out } = await spawnRunbook(['lock', 'status', file, '--json'], cwd)
  try {
    const { hosts } = JSON.parse(out) as { readonly hosts: readonly HostLease[] }
    return hosts.find(
      ({ state, holder }) => (state === 'held' || state === 'interrupted') && holder?.plan === digest,
    )?.host
  } catch {
    // The lock status is unavailable. `runbook apply` will report the reason.
    return undefined
  }
}
