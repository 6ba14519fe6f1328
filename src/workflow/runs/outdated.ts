import { dirname, resolve } from 'node:path'
import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { RUNS_DIR } from '../../adapters/terminal/options.ts'
import { packageVersion } from '../../adapters/terminal/package.ts'
import type { NewPlan } from '../../diagnosis/restOfRun.ts'
import type { RunAddress } from '../../diagnosis/run.ts'
import type { AdvisedCommand } from '../../plan/advisedCommand.ts'
import { isPlaybookAction } from '../../plan/effects.ts'
import { factKey, type Facts, isFact } from '../../plan/fact.ts'
import { wouldAssertFailAgain } from '../../plan/failedAssert.ts'
import { isUndo } from '../../plan/reversible.ts'
import type { FactRef, Step } from '../../plan/step.ts'
import { powerCut } from '../../procedures/recover/powerCut.ts'
import { isCommandOp } from '../../products/stacks/commandOps.ts'
import type { Run } from '../../run/fold.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import { isWaitOnlyStep } from '../../run/waitFor.ts'
import type { Sessions, Runtime } from '../../run/runtime.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import type { RunReport } from '../../views/summary.ts'
import { loadValidPlaybook, type ValidPlaybook } from '../observe/load.ts'
import { getWithoutAndOnlyFlagValues } from '../observe/onlyFlag.ts'
import {
  mayHaveStepsStillRunning,
  listFinishedChanges,
  listStepsNotToBeginAgain,
  listFailedMeasurements,
  wouldApplyRepeatWork,
} from './openCommands.ts'
import { isRollbackAdvised } from './rollbackAdvice.ts'
import type { PlanInputs, PlanWithOrigin, StartedRun } from './runFolder.ts'
import { adviseIfServiceLoadFailed, adviseIfVolumeRestoreFailed } from './failedLoad.ts'
import { listBadSnapshots } from '../backups/badSnapshots.ts'

/** Lists the git branches that the plan uses, each with the commit that it pointed to at planning time. */
export function listPinnedBranches(refs: readonly FactRef[], facts: Facts): PlanInputs['branches'] {
  return refs.flatMap(ref => {
    const commit = isFact(ref.fact, 'step.branch') ? getBranchCommit(ref, facts) : undefined
    return commit === undefined ? [] : [{ ref, commit }]
  })
}

function getBranchCommit(ref: FactRef, facts: Facts): string | undefined {
  return (facts.get(factKey(ref)) as { readonly commit: string } | null | undefined)?.commit
}

/** Loads a run's playbook, or returns undefined if it is now missing or invalid. A resume or rollback works without it. */
export async function tryLoadPlaybookOfRun(run: PlanWithOrigin, io: Io): Promise<ValidPlaybook | undefined> {
  const { without } = getWithoutAndOnlyFlagValues(run.plan)
  const quietIo = { ...io, err: () => undefined }
  const prune = false
  try {
    return await loadValidPlaybook(run.origin.playbook, quietIo, prune, without)
  } catch (error) {
    if (error instanceof CommandError) return undefined
    throw error
  }
}

/**
 * True if the run restores another environment's backup, creating a copy of that cluster. The checks of `runbook status` are
 * skipped after such a run, because their test requests to the stacks would go to the original cluster.
 */
export const isRunOfCopy = ({ origin: { by } }: PlanWithOrigin): boolean =>
  by?.verb === 'restore' && by.from !== undefined

/** True if the playbook or a file that it names has changed since planning. Warns if the playbook cannot be loaded. */
export async function hasPlaybookChanged({ origin }: StartedRun, io: Io): Promise<boolean> {
  // Another version of runbook may compute a different digest for the same playbook.
  if (origin.inputs === undefined || origin.tool !== packageVersion()) return false
  try {
    const current = await loadValidPlaybook(origin.playbook, { ...io, err: () => undefined })
    return current.digest !== origin.inputs.playbook
  } catch (error) {
    if (!(error instanceof CommandError) || error.exit !== 'invalid') throw error
    io.err(
      `the playbook ${origin.named} is now missing or invalid; the run continues with its original plan\n`,
    )
    return false
  }
}

/** Returns one sentence for each pinned git branch that now points to a different commit. */
export async function findMovedBranches(
  { origin }: StartedRun,
  runtime: Runtime,
  sessions: Sessions,
): Promise<readonly string[]> {
  const pinned = origin.inputs?.branches ?? []
  const queries = pinned.map(({ ref }) => ref)
  const { facts } = await readFactsFromHosts(queries, runtime, sessions)
  const sentences = pinned.flatMap(({ ref, commit }) => {
    const current = getBranchCommit(ref, facts)
    if (!current || current === commit) return []
    const { branch, url } = ref.args as { readonly branch: string; readonly url: string }
    return sanitizeOutput(
      `branch ${branch} of ${url} has moved from ${commit.slice(0, 12)} to ${current.slice(0, 12)}`,
    )
  })
  return [...new Set(sentences)]
}

export interface PlanTrial {
  /** True if the new plan would be accepted; undefined if that is unknown. */
  readonly isAccepted: boolean | undefined
  /** Undefined if the command ended before it had a plan. */
  readonly newPlan: NewPlan | undefined
}

/** Plans a run's command again from the hosts' current state, without executing the new plan. */
export type TryNewPlan = (run: StartedRun) => Promise<PlanTrial>

/**
 * Diagnoses the cluster after a failed run, and returns lines that say what is wrong and how to fix it.
 * Returns undefined if there is no better advice than what the run would suggest anyway.
 * @param mayResume true if the run would otherwise suggest `runbook resume`
 */
export type ConsultRemedies = (run: StartedRun, mayResume?: true) => Promise<readonly string[] | undefined>

export function describeEdit({ origin, at }: StartedRun): string {
  return `${origin.named}, or a file that it names, has changed since run ${at.id} began`
}

export function getRunAddress({ at, origin: { named, playbook } }: StartedRun, cwd: string): RunAddress {
  const runsDir = dirname(at.folder)
  return {
    id: at.id,
    file: resolve(cwd, named) === playbook ? named : playbook,
    runsDir: runsDir === resolve(cwd, RUNS_DIR) ? undefined : runsDir,
  }
}

export function adviseApply(run: StartedRun, cwd: string): AdvisedCommand {
  const { prune, mayFail } = run.origin
  const { without, only } = getWithoutAndOnlyFlagValues(run.plan)
  const { file } = getRunAddress(run, cwd)
  return { verb: 'apply', file, flags: { prune, without, only, mayFail } }
}

export function isRestoreOfSelectedData({ origin: { by } }: StartedRun): boolean {
  return by?.verb === 'restore' && by.only !== undefined
}

/** True if `runbook restore --volume` or `--service` has already restored all its data. A new plan would restore it again. */
export function hasRestoredAllSelectedData(run: StartedRun, journal: Run): boolean {
  const loads = run.plan.steps.filter(({ kind }) => kind === 'volume.restore' || kind === 'service.load')
  const isDone = ({ id }: Step): boolean => journal.steps.get(id)?.state === 'done'
  return isRestoreOfSelectedData(run) && loads.length > 0 && loads.every(isDone)
}

/**
 * Returns the command to suggest when a failed `runbook apply` needs a new plan.
 * Prefers `runbook resume --edited` if a second apply would repeat user-defined steps.
 */
export function adviseAfterFailedApply(run: StartedRun, journal: Run, cwd: string): AdvisedCommand {
  const { plan } = run
  if (!wouldApplyRepeatWork(plan, journal)) return adviseApply(run, cwd)
  const changes = listFinishedChanges(plan, journal)
  const { id, runsDir } = getRunAddress(run, cwd)
  const mayGoBack = listStepsNotToBeginAgain(plan, journal).length === 0
  const [measurement] = mayGoBack ? listFailedMeasurements(plan, journal) : []
  const isLast = (step: Step): boolean =>
    changes.every(change => plan.steps.indexOf(change) < plan.steps.indexOf(step))
  const startAt = measurement && isLast(measurement) ? getStepName(measurement) : undefined
  return { verb: 'resume', subject: id, flags: { runsDir, edited: true, startAt } }
}

/** Returns a custom step's name, which is its title without the host. */
const getStepName = ({ title, host }: Step): string =>
  title.endsWith(` on ${host}`) ? title.slice(0, -` on ${host}`.length) : title

/** Returns the command that the user should run to replace a failed run's remaining steps with a new plan. */
function adviseNewPlan(run: StartedRun, journal: Run, cwd: string): AdvisedCommand {
  const command = run.origin.by
  const isApply = command === undefined
  const isPlainBackup = command?.verb === 'backup' && !command.trial
  const { id, file, runsDir } = getRunAddress(run, cwd)
  // While steps may be running, the hosts stay locked. Only `runbook resume --replan` can take over those locks.
  const canRepeatCommand = !mayHaveStepsStillRunning(run) && (isApply || isPlainBackup)
  if (!canRepeatCommand) return { verb: 'resume', subject: id, flags: { runsDir, replan: true } }
  return isApply ? adviseAfterFailedApply(run, journal, cwd) : { verb: 'backup create', file }
}

/** A failure that would happen again if the run were resumed. `isPlanAtFault` is true if a new plan might avoid the failure. */
interface RepeatedEnding {
  readonly why: string
  readonly isPlanAtFault: boolean
}

/** Returns a message if a step has failed again after a resume. A step with an unknown outcome does not count as failed. */
export function explainRepeatedFailure({ steps }: Run): string | undefined {
  const [id] = [...steps].find(([, { state, attempt }]) => state === 'failed' && attempt > 1) ?? []
  return id && `${id} has failed again`
}

/** Predicts whether a resume would just fail or stop in the same way again, and returns the reason if so. */
export function findRepeatedEnding(
  { plan, origin: { by, winds: replacedRunIds } }: StartedRun,
  { outcome, held = [], steps, cleanup }: Run,
  wasResumed: boolean,
): RepeatedEnding | undefined {
  // A step was held back to protect the quorum, because a cluster member is down.
  // This plan does not repair that member, so another resume would stop at the same step.
  if (outcome === 'stopped' && wasResumed && held[0])
    return {
      why: `step ${held[0].step} still cannot start without breaking a cluster's quorum`,
      isPlanAtFault: true,
    }
  if (outcome !== 'failed') return undefined
  const isApplyOrColdStart = by === undefined || (by.verb === 'recover' && by.recipe === powerCut.name)
  const isBuiltInWait = (step: Step): boolean => isWaitOnlyStep(step) && !isPlaybookAction(step)
  const hasChanged = [...steps.values()].some(({ how }) => how === 'changed')
  for (const step of plan.steps) {
    const { failure, attempt = 0 } = steps.get(step.id) ?? {}
    const archive = failure?.why === 'interrupted' ? failure.archive : undefined
    if (archive === 'corrupt' || (archive === 'unread' && attempt > 1))
      return {
        why: `step ${step.id} would only check the same damaged or unreadable backup file again`,
        isPlanAtFault: by?.verb !== 'restore',
      }
    if (failure?.why === 'exit' && wouldAssertFailAgain(step, cleanup?.repeat))
      return {
        why: `the assertion in step ${step.id} would fail again on the same values`,
        isPlanAtFault: true,
      }
    // The error asks the user to point `backup.spool` at a larger disk.
    // The old path is stored in the plan, so a resume would ignore that edit.
    if (failure?.why === 'exit' && failure.lastLines.at(-1)?.endsWith('backup.spool'))
      return {
        why: `step ${step.id} would ignore a change to \`backup.spool\`, and use the folder that failed`,
        isPlanAtFault: true,
      }
    if (failure?.why === 'exit' && isCommandOp(step.run[failure.op]))
      return {
        why: `the command of step ${step.id} failed, and only a new run can retry it`,
        isPlanAtFault: true,
      }
    if (failure?.why === 'goal-not-met' && isApplyOrColdStart && isBuiltInWait(step))
      return { why: `${step.id} timed out while waiting`, isPlanAtFault: false }
    // The swarm manager accepted its unlock key but has not rejoined, so unlocking it again will not help.
    // Only the other managers can tell why: for example, they may have removed it from the swarm.
    if (failure?.why === 'goal-not-met' && ['docker.unlock', 'docker.awake'].includes(step.kind))
      return { why: `the swarm manager did not rejoin the swarm after step ${step.id}`, isPlanAtFault: false }
    if (failure?.why === 'exit' && step.kind === 'volume.start' && attempt > 1)
      return { why: `${step.id} would only start the same failing service again`, isPlanAtFault: false }
    if (failure?.why === 'diverged' && replacedRunIds && !hasChanged)
      return {
        why: `the preconditions of step ${step.id} were not met, even after replanning`,
        isPlanAtFault: false,
      }
  }
  return undefined
}

/**
 * Returns a function that suggests a better command than `runbook resume`, for when resuming would fail again.
 * @param resumed set for a resumed run. Its plan may be old, so a new plan is tested before it is suggested.
 */
export function createNextCommandSuggesterForFailedRun(
  startedRun: StartedRun,
  cwd: string,
  resumed?: { readonly isOutdated: boolean; readonly tryNewPlan: TryNewPlan },
): (run: Run) => Promise<AdvisedCommand | undefined> {
  return async run => {
    const { id, file, runsDir } = getRunAddress(startedRun, cwd)
    if (isRollbackAdvised(startedRun, run)) return { verb: 'rollback', subject: id, flags: { runsDir } }
    const ending = findRepeatedEnding(startedRun, run, resumed !== undefined)
    // Treat an interrupted step, such as one whose input file has changed, like a failed step.
    // The run's outcome may be 'in-doubt' in that case, but the advice should be the same.
    const isInterrupted = [...run.steps.values()].some(({ failure }) => failure?.why === 'interrupted')
    const hasFailed = run.outcome === 'failed' || (run.outcome === 'in-doubt' && isInterrupted)
    const status = { verb: 'status', file }
    // Never suggest a new plan for a failed rollback: the new plan would redo the changes that the rollback was undoing.
    if (startedRun.plan.steps.some(isUndo)) return ending || explainRepeatedFailure(run) ? status : undefined
    const needsNewPlan = (resumed?.isOutdated === true && hasFailed) || ending?.isPlanAtFault === true
    const mayReplan = needsNewPlan && !hasRestoredAllSelectedData(startedRun, run)
    if (mayReplan && (await resumed?.tryNewPlan(startedRun))?.isAccepted !== false)
      return adviseNewPlan(startedRun, run, cwd)
    return needsNewPlan || (ending && !mayHaveStepsStillRunning(startedRun)) ? status : undefined
  }
}

/**
 * Returns a function that produces detailed advice after a failed run.
 * If the cluster itself may be broken, the advice comes from the diagnosis of `runbook status`.
 */
export function createFailedRunAdviser(
  startedRun: StartedRun,
  adviseAsStatusWould: ConsultRemedies | undefined,
) {
  return async (
    report: RunReport,
    suggestedVerb: string | undefined,
  ): Promise<readonly string[] | undefined> => {
    const { run, quorums = {} } = report
    const isRollback = startedRun.plan.steps.some(isUndo)
    if (run.outcome !== 'failed' || isRollback || mayHaveStepsStillRunning(startedRun)) return undefined
    // `concludeFailedRun` suggests another backup.
    if (listBadSnapshots(startedRun.plan, run).length > 0) return []
    if (suggestedVerb === 'status') return adviseAsStatusWould?.(startedRun)
    if (suggestedVerb !== 'resume') return undefined
    const mayResumeLackQuorum = Object.values(quorums).some(({ spare }) => spare < 0)
    if (mayResumeLackQuorum) return adviseAsStatusWould?.(startedRun, true)
    return adviseIfVolumeRestoreFailed(startedRun, report) ?? adviseIfServiceLoadFailed(startedRun, report)
  }
}
