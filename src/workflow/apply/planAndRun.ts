import { resolve } from 'node:path'
import { fetchSecrets } from '../../adapters/secrets/secrets.ts'
import { requireWorkingDecryptionKey } from '../../adapters/stores/tryIdentity.ts'
import { countPendingSteps } from '../../adapters/terminal/consent.ts'
import { exits, Quit, withPlaybookPath } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import type { OnFailure } from '../../adapters/terminal/options.ts'
import { parseDurationFlag } from '../../adapters/terminal/seconds.ts'
import { refusePullRequestTargetJob } from '../../adapters/terminal/trusted.ts'
import { withoutSecretFacts } from '../../compile/compile.ts'
import type { Product } from '../../compile/product.ts'
import { RETIRE_NODE } from '../../diagnosis/remedies.ts'
import type { PinnedHostKeys } from '../../hosts/login/pins.ts'
import { isPlaceholderCommand, PLACEHOLDER_TAG } from '../../plan/placeholder.ts'
import { quote } from '../../plan/quote.ts'
import { serializeSavedPlan, type SavedPlan } from '../../plan/saved.ts'
import { findBackupThatPlanReliesOn } from '../../procedures/backup/backupRequired.ts'
import { listPendingSteps } from '../../views/overview.ts'
import type { PlanReport } from '../../views/text.ts'
import { readCurrentFiles } from '../plans/currentFiles.ts'
import { getPlanReport, renderPlan, savePlanOrSnapshot, buildSavedPlan } from '../plans/planFile.ts'
import { concludeRun, suggestCommandInSummary } from '../runs/conclude.ts'
import { type DisplayFlags, renderPlanBeforeRun } from '../runs/display.ts'
import { readRecentDurations } from '../runs/durations.ts'
import {
  createFreezeExemption,
  listRunsLeftOnFormerHosts,
  releaseRun,
  requireUnlocked,
  requireUnlockedInLeaseSnapshot,
} from '../runs/lock.ts'
import {
  type ConsultRemedies,
  createClusterAdviser,
  createNextCommandSuggesterForFailedRun,
  listPinnedBranches,
} from '../runs/outdated.ts'
import { rollBackIfRequested } from '../runs/rollback.ts'
import {
  type StoredRun,
  loadRun,
  type PlanCommand,
  createRunFolder,
  type RunOrigin,
  formatRunArgument,
} from '../runs/runFolder.ts'
import { lockAndRun, listHostsToLock } from '../runs/runLocked.ts'
import { requireNoRunningCommands } from '../runs/runningCommands.ts'
import { planRecording } from '../runs/updateRecord.ts'
import type { Planned } from '../survey/appliedPlaybook.ts'
import { excludeUnneededUnreachable } from '../survey/excludeHosts.ts'
import { isLossNoted, noteLossUnlessOutdated } from '../survey/knownLoss.ts'
import type { ValidPlaybook } from '../survey/load.ts'
import { excludeTolerableUnreachable, listSkippedUnreachable } from '../survey/mayFail.ts'
import { formatOnlyFlagValueForHosts } from '../survey/onlyFlag.ts'
import {
  type HostsRead,
  readHosts,
  requireNoErrorFindings,
  requireReachable,
  type Purpose,
} from '../survey/readHosts.ts'
import type { Survey } from '../survey/survey.ts'
import { warnOfUnseenCluster } from '../survey/unseen.ts'
import { warnOfNewAnonymousVolumes } from './afterDeployment.ts'
import { planTowardRecord } from './towardRecord.ts'

/** Options shared by all commands that show a plan and run it. */
export interface RunArgs extends DisplayFlags {
  readonly dryRun: boolean
  readonly yes?: boolean
  readonly parallel: number
  /** Sends steps to a host one at a time instead of in batches. */
  readonly oneByOne?: boolean
  readonly runsDir: string
  /** How long to wait for hosts that another run holds. By default there is no wait. */
  readonly lockTimeout?: string
  /** The operator's reason for running despite a change freeze on the hosts. */
  readonly despiteFreeze?: string
  readonly onFailure?: OnFailure
  /** Ids of the interrupted runs that this run replaces. This run takes over their host locks. */
  readonly continues?: readonly string[]
  /** Called with the plan before it is judged. */
  readonly onPlan?: (report: PlanReport) => void
}

const GONE_HOST_HELP = `; if a host is gone for good, ${RETIRE_NODE}`

export interface PlanRequest {
  readonly consultRemedies?: ConsultRemedies
  readonly playbook: ValidPlaybook
  readonly products: readonly Product[]
  /** The command that requested the plan, stored so that a resume can plan again. Undefined means `runbook apply`. */
  readonly by?: PlanCommand
  /** Default: the verb of `by`. */
  readonly purpose?: Purpose
  readonly pins?: PinnedHostKeys
  /** Hosts that are allowed to be unreachable. If undefined, every host must respond. */
  readonly optionalHosts?: readonly string[]
  /** If true, unreachable hosts are skipped, provided that no step needs them. */
  readonly skipsUnneededHosts?: true
  readonly excludedHostsHelp?: Survey['excludedHostsHelp']
  /** Returns text to print before the plan. */
  readonly introduce?: (report: PlanReport) => string
  readonly brief?: boolean
  /** Treat an interrupted run as failed, so that `--on-failure rollback` applies to it too. */
  readonly rollsBackIfInterrupted?: true
  /**
   * Called before the plan is shown. If it returns true, the plan is neither shown nor run, so that the caller can run
   * another plan first.
   */
  readonly defer?: (seen: Survey) => boolean
  readonly out?: string
  /** Compares the new plan with a previously saved plan, and throws if they differ. Also called in a dry run. */
  readonly compare?: (current: SavedPlan, show: (text: string) => void) => void
  /** Asks for the plan's approval, and throws if it is not given. */
  readonly requireApproval: (report: PlanReport, current: SavedPlan) => Promise<void> | void
}

/** Refuses to begin with a wrong `--parallel`, or in a CI job that must not change hosts. */
export function requireRunnable({ dryRun, parallel }: RunArgs, io: Io): void {
  if (!Number.isInteger(parallel) || parallel < 1)
    throw new Quit('usage', '--parallel takes a whole number of 1 or more')
  if (!dryRun) refusePullRequestTargetJob(io.env)
}

function hasLockTimeout({ lockTimeout }: RunArgs): boolean {
  return lockTimeout !== undefined && parseDurationFlag(lockTimeout, '--lock-timeout') > 0
}

/**
 * Builds a plan, shows it, asks for approval and runs it. Used by every command that changes hosts.
 * @returns the exit code, and the number of steps that were due to run
 */
export async function planAndRun(
  typed: PlanRequest,
  args: RunArgs,
  io: Io,
): Promise<{ readonly code: number; readonly steps: number }> {
  const { playbook, hosts } = await readRequiredHosts(typed, args, io)
  const request = { ...typed, playbook }
  try {
    if (request.defer?.(hosts.seen) === true) return { code: exits.ok, steps: 0 }
    const { saved, report } = await buildLivePlan(request, hosts, args, io)
    if (request.introduce) choosePlanStream(args, io)(request.introduce(report))
    if (args.dryRun && args.output === 'json') io.out(await renderPlan(saved, 'json', io.outPaint))
    else
      choosePlanStream(args, io)(renderPlanBeforeRun(report, { ...args, brief: request.brief === true }, io))
    io.simulation?.onPlan(report)
    args.onPlan?.(report)
    if (request.out !== undefined) savePlanOrSnapshot(request.out, serializeSavedPlan(saved), io)
    await requirePlanWithoutErrors(request, hosts, args)
    request.compare?.(saved, choosePlanStream(args, io))
    await requireReadableBackups(request.playbook, hosts, report, args, io)
    if (args.dryRun) return { code: exits.ok, steps: countPendingSteps(report) }
    requireNoPlaceholders(report)
    requireUnlockedBeforePrompt(request, hosts.seen, report, args, io)
    if (request.playbook.topology.bundle)
      await (await import('../bundle/verify.ts')).verifyBundleFiles(request.playbook, report, io)
    await requireBackupThatPlanReliesOn(request.playbook, hosts.seen, io)
    requireClusterSeen(report, request.playbook.file)
    await request.requireApproval(report, saved)
    const code = await runPlan(request, hosts, report, args, io)
    return {
      code: reportSkippedHosts(request, hosts, code, io),
      steps: countPendingSteps(report),
    }
  } catch (error) {
    throw withPlaybookPath(error, request.playbook.file)
  } finally {
    await hosts.sessions.closeAll()
  }
}

const getPurpose = ({ purpose, by }: PlanRequest): Purpose => purpose ?? by?.verb ?? 'apply'

/** Reads the hosts. Throws if a required host is unreachable or is still running a command of an interrupted run. */
async function readRequiredHosts(request: PlanRequest, args: RunArgs, io: Io): Promise<Planned> {
  const { optionalHosts, pins, excludedHostsHelp } = request
  const purpose = getPurpose(request)
  const options = { purpose, pins, excludedHostsHelp }
  const read = async (playbook: ValidPlaybook): Promise<Planned> => ({
    playbook,
    hosts: await readHosts(playbook, request.products, args.dryRun ? 'look' : 'change', io, options),
  })
  const { playbook, hosts } = await planTowardRecord(await read(request.playbook), purpose, read)
  try {
    const seen =
      request.skipsUnneededHosts === true
        ? excludeUnneededUnreachable(hosts.seen)
        : excludeTolerableUnreachable(hosts.seen)
    const [replacedId] = args.continues ?? []
    if (replacedId !== undefined)
      await requireNoRunningCommands(loadRun(resolve(io.cwd, args.runsDir), replacedId), hosts.sessions)
    if (optionalHosts) requireReachable(seen, [...optionalHosts, ...listSkippedUnreachable(seen)], playbook)
    else requireReachable(seen, seen.plan.without?.hosts, undefined, GONE_HOST_HELP)
    return {
      playbook,
      hosts: { ...hosts, seen: purpose === 'apply' ? warnOfUnseenCluster(seen, playbook) : seen },
    }
  } catch (error) {
    await hosts.sessions.closeAll()
    throw error
  }
}

async function buildLivePlan(
  { playbook }: PlanRequest,
  hosts: HostsRead,
  { runsDir, dryRun, yes }: RunArgs,
  io: Io,
) {
  const { seen: survey, world, sessions, hostKeys } = hosts
  const currentFiles = await readCurrentFiles(survey, world, sessions)
  const now = new Date(io.clock.now()).toISOString()
  const durations = readRecentDurations(resolve(io.cwd, runsDir))
  const saved = buildSavedPlan(playbook, survey, 'live', {
    present: currentFiles,
    at: now,
    hostKeys,
    paces: durations,
  })
  const report = getPlanReport(saved)
  // A script is only warned of an unseen cluster, and gets the steps: each checks its goal again before it acts.
  const { unseen: _, ...reportWithSteps } = report
  const isScripted = !dryRun && (yes === true || !io.interactive)
  return { saved, report: isScripted ? reportWithSteps : report }
}

/** Returns stderr if stdout is reserved for JSON, and stdout otherwise. */
function choosePlanStream({ output }: RunArgs, io: Io): (text: string) => void {
  return output === 'json' ? io.err : io.out
}

/**
 * Throws if the plan has errors. If another run has locked the hosts, throws an error about that lock instead, because that
 * run's unfinished changes are the likely cause.
 */
async function requirePlanWithoutErrors(
  request: PlanRequest,
  hosts: HostsRead,
  args: RunArgs,
): Promise<void> {
  const { seen: survey, sessions } = hosts
  try {
    requireNoErrorFindings(survey)
  } catch (error) {
    const mayIgnoreFreeze = createFreezeExemption({ ...args, backup: request.by?.verb === 'backup' })
    if (!args.dryRun)
      await requireUnlocked(
        listHostsToLock(survey.plan),
        sessions,
        listRunsToTakeOver(request, survey, args),
        mayIgnoreFreeze,
      )
    throw error
  }
}

function requireClusterSeen(report: PlanReport, file: string): void {
  if (!report.unseen) return
  const help = `nothing was changed\nnext: ${formatCommand({ verb: 'status', file })}`
  throw new Quit('unreachable', 'no plan is run for a cluster that could not be seen', help)
}

/** Throws if the plan makes an encrypted backup that the playbook's decryption key could not decrypt. */
async function requireReadableBackups(
  { topology, folder }: ValidPlaybook,
  { world }: HostsRead,
  report: PlanReport,
  { dryRun }: RunArgs,
  io: Io,
): Promise<void> {
  const age = topology.backup?.store.age
  const makesBackup = listPendingSteps(report).some(({ kind }) => kind === 'backup.verify')
  if (age === undefined || !makesBackup) return
  try {
    const secret = dryRun ? await fetchSecrets([age.identity.secret], { env: io.env, folder }) : world.secret
    await requireWorkingDecryptionKey(age, secret)
  } catch (error) {
    // A dry run must work even if the decryption key is not on this machine, so a missing secret is only a warning.
    if (!dryRun || !(error instanceof Quit) || error.exit !== 'unanswered') throw error
    io.err(
      `the decryption key ${age.identity.secret} cannot be read on this machine, so decrypting backups was not tested\n`,
    )
  }
}

/** Throws if the run would come to a task that an import has not converted, and fail there with its work half done. */
function requireNoPlaceholders(report: PlanReport): void {
  const [first] = listPendingSteps(report).filter(({ run }) =>
    run.some(op => 'exec' in op && isPlaceholderCommand(op.exec.argv)),
  )
  if (first === undefined) return
  throw new Quit(
    'invalid',
    `the plan has tasks that were not translated from Ansible, first '${first.title}'; nothing was done`,
    `write these steps anew (RB0965), or leave them out with --skip-tags ${PLACEHOLDER_TAG}`,
  )
}

/** Fails before a person is asked to approve a plan whose hosts are locked. */
function requireUnlockedBeforePrompt(
  request: PlanRequest,
  survey: Survey,
  report: PlanReport,
  args: RunArgs,
  io: Io,
): void {
  const { plan, before } = survey
  const willPrompt = io.interactive && countPendingSteps(report) > 0
  if (!willPrompt || before === undefined || hasLockTimeout(args)) return
  const mayIgnoreFreeze = createFreezeExemption({ ...args, backup: request.by?.verb === 'backup' })
  const takenOver = listRunsToTakeOver(request, survey, args)
  requireUnlockedInLeaseSnapshot(listHostsToLock(plan), before, takenOver, mayIgnoreFreeze)
}

function listRunsToTakeOver({ playbook }: PlanRequest, { before }: Survey, { continues = [] }: RunArgs) {
  return [...continues, ...listRunsLeftOnFormerHosts(playbook.topology, before)]
}

async function requireBackupThatPlanReliesOn(
  playbook: ValidPlaybook,
  { findings }: Survey,
  io: Io,
): Promise<void> {
  const set = findBackupThatPlanReliesOn(playbook.topology, findings)
  if (set !== undefined) await (await import('../backups/backups.ts')).requireBackupInStore(set, playbook, io)
}

function createRun(
  { playbook, products, by: command }: PlanRequest,
  { seen, world, hostKeys }: HostsRead,
  { plan }: PlanReport,
  args: RunArgs,
  io: Io,
): Pick<StoredRun, 'at' | 'plan' | 'origin'> {
  const origin: RunOrigin = {
    format: 'runbook.run/1',
    playbook: playbook.path,
    named: playbook.file,
    ssh: { ...playbook.topology.ssh, pins: hostKeys },
    ...(playbook.topology.prune && { prune: playbook.topology.prune }),
    ...(playbook.topology.mayFail !== undefined && { mayFail: playbook.topology.mayFail }),
    ...(playbook.set.length > 0 && { set: playbook.set }),
    ...(command && { by: command }),
    ...(args.continues && { winds: args.continues }),
  }
  // Store the playbook's digest and git commits, so that `runbook resume` can detect later edits. Skip this for a migration,
  // because it has two playbooks.
  const inputs =
    command?.verb === 'migrate'
      ? undefined
      : { playbook: playbook.digest, branches: listPinnedBranches(seen.refs, seen.facts) }
  const facts = command === undefined ? withoutSecretFacts(products, seen.facts) : undefined
  const runFolder = createRunFolder(
    resolve(io.cwd, args.runsDir),
    plan,
    origin,
    world.clock.now(),
    inputs,
    facts,
  )
  return { at: runFolder, plan, origin }
}

/**
 * Releases the hosts that the replaced run has locked and the new plan does not take over, such as one that has left the
 * playbook. This comes before the new run, because `status` would not see such a lock after that run was killed.
 */
async function releaseHostsLeftBehind(
  { plan }: PlanReport,
  { continues, runsDir }: RunArgs,
  io: Io,
): Promise<void> {
  const [replacedId] = continues ?? []
  if (replacedId === undefined) return
  const replaced = loadRun(resolve(io.cwd, runsDir), replacedId)
  const takenOver = listHostsToLock(plan)
  const leftBehind = listHostsToLock(replaced.plan).filter(host => !takenOver.includes(host))
  if (leftBehind.length > 0) await releaseRun(replaced, 'replaced', io, leftBehind)
}

/** Creates the run, executes it under the lock, and rolls back after a failure if requested. Returns the exit code. */
async function runPlan(
  request: PlanRequest,
  hosts: HostsRead,
  report: PlanReport,
  args: RunArgs,
  io: Io,
): Promise<number> {
  const { playbook, products, rollsBackIfInterrupted } = request
  const { seen, world, sessions } = hosts
  await releaseHostsLeftBehind(report, args, io)
  const { at, plan, origin } = createRun(request, hosts, report, args, io)
  const job = {
    plan,
    at,
    observed: { facts: seen.facts, refs: seen.refs, ...(seen.before && { before: seen.before }) },
    world,
    sessions,
    output: args.output,
    verbose: args.verbose === true,
    report,
    parallel: args.parallel,
    ...(args.oneByOne && { oneByOne: true }),
    next: {
      done: suggestCommandInSummary(origin, plan),
      resume: `runbook resume ${formatRunArgument(at, io.cwd)}`,
      failed: createNextCommandSuggesterForFailedRun({ at, plan, origin }, io.cwd),
      remedy: createClusterAdviser({ at, plan, origin }, request.consultRemedies),
    },
    recording: planRecording(playbook, getPurpose(request), seen, at.id, io),
    async beforeSteps() {
      const { knownLoss } = seen
      if (!knownLoss) return
      // A run without changes holds no lock, so it leaves missing copies of the note to the next one.
      if (countPendingSteps(report) === 0 && isLossNoted(playbook.topology, knownLoss)) return
      await noteLossUnlessOutdated(playbook.topology, knownLoss, hosts, io)
    },
    io,
  }
  const code = await lockAndRun(playbook, report, { ...args, products }, job)
  if (code === exits.ok) await warnOfNewAnonymousVolumes(playbook, plan, hosts, io)
  if (code === exits.ok) await concludeRun({ at, origin, plan }, io)
  const rollbackArgs = { ...args, runsDir: resolve(io.cwd, args.runsDir) }
  const isStopped =
    rollsBackIfInterrupted === true && (code === exits.interrupted || code === exits.terminated)
  if (!isStopped) return rollBackIfRequested(code, args.onFailure, at.id, rollbackArgs, io)
  await rollBackIfRequested(exits.failed, args.onFailure, at.id, rollbackArgs, io)
  return code
}

function reportSkippedHosts(request: PlanRequest, hosts: HostsRead, exitCode: number, io: Io): number {
  const skippedHosts = request.skipsUnneededHosts === true ? [] : listSkippedUnreachable(hosts.seen)
  if (exitCode !== exits.ok || skippedHosts.length === 0) return exitCode
  const isApply = request.by === undefined
  const onlyFlag = quote(formatOnlyFlagValueForHosts(skippedHosts, request.playbook.topology))
  const onlyHint = isApply ? `, or for them alone with --only ${onlyFlag}` : ''
  io.err(
    `${skippedHosts.join(', ')} did not answer, and nothing was done there: run the same command again later${onlyHint}\n`,
  )
  return exits.failed
}
