import { resolve } from 'node:path'
import { requireTypedPlanConfirmation } from '../../adapters/terminal/consent.ts'
import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import type { OnFailure } from '../../adapters/terminal/options.ts'
import { rememberFlagsOfRun } from './inventoryOfRun.ts'
import { type RunEvidence, judgeRun } from '../../diagnosis/run.ts'
import { digest } from '../../plan/canonical.ts'
import type { Facts } from '../../plan/fact.ts'
import { forecastPlan } from '../../plan/forecast.ts'
import type { Plan, Step } from '../../plan/step.ts'
import { stepDescriber } from '../../procedures/catalog/describeStep.ts'
import type { Run } from '../../run/fold.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import { withoutUnreachedSteps } from '../../run/recall.ts'
import { planRollback } from '../../run/undo.ts'
import { listNumberedSteps } from '../../views/escapedPlan.ts'
import type { PlanReport } from '../../views/planReport.ts'
import { requireReachable } from '../observe/readHosts.ts'
import { describeCleanup } from './describeCleanup.ts'
import { type DisplayFlags, renderPlanBeforeRun } from './display.ts'
import { confirmFetchedWork } from './fetchedWork.ts'
import { releaseRun } from './lock.ts'
import { mayHaveStepsStillRunning, replayJournal } from './openCommands.ts'
import { connectToContinueRun, connectToRunHosts } from './reconnect.ts'
import { loadRunToUndo, withoutStepsDoneBy } from './rollbackAttempts.ts'
import { requireNoWaitForRebuiltHost, guardRollback } from './rollbackGuard.ts'
import { limitToUndoRecords } from './rollbackRecords.ts'
import {
  type StartedRun,
  type StoredRun,
  loadRun,
  createRunFolder,
  readRunJournal,
  formatRunArgument,
  suggestCommandAfterRollback,
} from './runFolder.ts'
import { runLocked, listHostsToLock } from './runLocked.ts'
import { createRunRefusal } from './runRefusal.ts'
import { readFolderEvidence, readCopyEvidence } from './runEvidence.ts'
import { requireNoRunningCommands } from './runningCommands.ts'
import { leaveOutSilentHosts } from './silentHosts.ts'

/**
 * Applies `--on-failure rollback` after a failed run, and returns the final exit code.
 * A run whose commands may still be running is never rolled back automatically.
 */
export async function rollBackIfRequested(
  code: number,
  onFailure: OnFailure | undefined,
  run: string,
  args: Omit<RollbackArgs, 'run' | 'yes'>,
  io: Io,
): Promise<number> {
  if (onFailure !== 'rollback' || code !== exits.failed) return code
  if (mayHaveStepsStillRunning(loadRun(args.runsDir, run))) {
    io.err(`--on-failure rollback: nothing was undone, because commands of run ${run} may still be running\n`)
    return code
  }
  io.err(`--on-failure rollback: undoing what run ${run} changed\n`)
  try {
    const rollback = await undoRun({ ...args, run, yes: true }, io)
    if (rollback.undone === 0) {
      await releaseRun(loadRun(args.runsDir, run), 'failed', io)
      return code
    }
    return rollback.code === exits.ok ? exits.rolledBack : rollback.code
  } catch (error) {
    if (!(error instanceof CommandError) || error.exit !== 'refused') throw error
    await releaseRun(loadRun(args.runsDir, run), 'failed', io)
    const helpLine = error.help === undefined ? '' : `  = help: ${error.help}\n`
    io.err(`${error.message}; it was left as it is\n${helpLine}`)
    return code
  }
}

/**
 * Returns the run's state for a rollback, without the steps that never started.
 * Steps are sent to a host in batches, so only the host knows how far it got.
 */
async function replayWithoutUnreachedSteps(storedRun: StoredRun, io: Io): Promise<Run> {
  const { plan, origin, past } = storedRun
  const run = replayJournal(storedRun)
  if (!run.steps.values().some(({ previousInSequence }) => previousInSequence !== undefined)) return run
  await using connection = await connectToRunHosts(origin, plan, io)
  return await withoutUnreachedSteps(plan, past.events, run, connection.sessions)
}

function explainWhyRollbackStopsAtStep({ id, title, risk }: Step): string {
  return risk === 'irreversible'
    ? `point of no return: "${title}" (${id}) and the steps before it cannot be undone\n`
    : `rollback stops at "${title}" (${id}): the step has no undo, so it stays in place with the steps before it\n`
}

export interface RollbackArgs extends DisplayFlags {
  readonly run?: string
  readonly yes: boolean
  readonly parallel: number
  readonly runsDir: string
  readonly lockTimeout?: string
  readonly despiteFreeze?: string
  readonly readVerdictAfterRun?: (run: StartedRun, io: Io) => Promise<string | undefined>
}

/**
 * Rolls a run back. Returns the exit code and the number of undo steps.
 * @throws CommandError 'refused' if the run's last change cannot be undone
 */
export async function undoRun(
  args: RollbackArgs,
  io: Io,
): Promise<{ readonly code: number; readonly undone: number }> {
  const runsDir = resolve(io.cwd, args.runsDir)
  const { storedRun, attempts } = loadRunToUndo(runsDir, args.run)
  const latestRun = attempts.at(-1) ?? storedRun
  const { at: old, plan: originalPlan, origin, past } = storedRun
  rememberFlagsOfRun(origin)
  requireUpToDateJournal(latestRun, readFolderEvidence(latestRun), io)
  const run = await replayWithoutUnreachedSteps(storedRun, io)
  const { plan: firstPlan, noReturn } = planRollback(originalPlan, run, past.events)
  const wholePlan = withoutStepsDoneBy(attempts, firstPlan)
  for (const line of describeCleanup(originalPlan, run)) io.err(`${line}\n`)
  if (noReturn !== undefined) io.err(explainWhyRollbackStopsAtStep(noReturn))
  const begunSteps = originalPlan.steps.filter(({ id }) => run.steps.get(id)?.touched)
  for (const effect of begunSteps.flatMap(({ notUndone = [] }) => notUndone))
    io.err(`a rollback does not undo ${effect}\n`)
  const print = args.output === 'json' ? io.err : io.out
  if (wholePlan.steps.length === 0) {
    if (noReturn !== undefined) refuseRollback(storedRun, run, io)
    print(`${old.id} changed nothing\n`)
    return { code: exits.ok, undone: 0 }
  }
  if (!args.yes && !io.interactive)
    throw new CommandError(
      'usage',
      'a rollback needs confirmation, but this session is not interactive',
      `runbook rollback ${formatRunArgument(old, io.cwd)} --yes`,
    )
  await confirmFetchedWork(storedRun, wholePlan.steps, args.yes, io)
  await using connection = await connectToContinueRun(origin, wholePlan, io)
  const { runtime, sessions: allSessions, refs } = connection
  const { silent, sessions } = await leaveOutSilentHosts(storedRun, wholePlan, allSessions, io)
  requireUpToDateJournal(latestRun, await readCopyEvidence(latestRun, sessions), io)
  await requireNoRunningCommands(storedRun, sessions)
  const observed = await readFactsFromHosts(refs, runtime, sessions)
  requireReachable(observed, silent)
  await requireNoWaitForRebuiltHost(storedRun, wholePlan, observed.facts, { runtime, sessions })
  const limit = (facts: Facts) => limitToUndoRecords(wholePlan, originalPlan, past.events, facts)
  const { plan, lost, unrecorded } = limit(observed.facts)
  for (const { title, id, host } of unrecorded)
    io.err(`"${title}" (${id}) did not finish and has no undo record on ${host}, so it is left as it is\n`)
  if (plan.steps.length === 0) {
    if (lost) refuseLostRecord(lost, `run ${old.id} cannot be rolled back`)
    print(`${old.id} has nothing that can be undone\n`)
    return { code: exits.ok, undone: 0 }
  }
  if (lost) io.err(`rollback stops at ${describeLostRecord(lost)}\n`)
  await guardRollback(plan, observed.facts, origin, io)
  const numbered = await showAndConfirmRollback(plan, observed.facts, args, io)
  const replacedIds = [storedRun, ...attempts].map(({ at }) => at.id)
  const at = createRunFolder(runsDir, plan, { ...origin, winds: replacedIds, numbered }, runtime.clock.now())
  const code = await runLocked({
    plan,
    at,
    observed: { facts: observed.facts, refs },
    runtime,
    sessions,
    output: args.output,
    verbose: args.verbose === true,
    nesting: args.nesting,
    parallel: args.parallel,
    next: {
      done: suggestCommandAfterRollback(origin),
      resume: `runbook resume ${formatRunArgument(at, io.cwd)}`,
    },
    readVerdict: async () => args.readVerdictAfterRun?.({ at, plan, origin }, io),
    io,
    // Lock all hosts of the original run, including those with nothing to undo.
    lockedHosts: listHostsToLock(originalPlan).filter(host => !silent.includes(host)),
    continues: replacedIds,
    lockTimeout: args.lockTimeout,
    despiteFreeze: args.despiteFreeze,
    requireStillFits(facts) {
      const { lost: lostNow } = limit(facts)
      if (lostNow && lostNow !== lost) refuseLostRecord(lostNow, 'nothing was undone')
      if (readRunJournal(latestRun.at).last === latestRun.past.last) return
      throw new CommandError(
        'stale',
        `run ${latestRun.at.id} was resumed before this rollback could lock its hosts`,
        `nothing was undone; runbook rollback ${old.id} shows what there is to undo now`,
      )
    },
  })
  if (lost && code === exits.ok) refuseLostRecord(lost, `run ${old.id} is only partly rolled back`)
  const lacksHosts = code === exits.failed && silent.length > 0
  return { code: lacksHosts ? exits.unreachable : code, undone: plan.steps.length }
}

/**
 * Throws if the local journal is outdated because the run was replaced or resumed elsewhere, or if an incompatible version of
 * runbook wrote it.
 */
function requireUpToDateJournal(run: StoredRun, evidence: RunEvidence, io: Io): void {
  const { replaced, otherVersion, newerCopy } = evidence
  const stateOfJournalAlone = judgeRun({ replaced, otherVersion, newerCopy })
  if (stateOfJournalAlone.is !== 'resumable') throw createRunRefusal(run, stateOfJournalAlone, io)
}

function refuseRollback({ at }: StoredRun, { outcome }: Run, io: Io): never {
  throw new CommandError(
    'refused',
    `run ${at.id} cannot be rolled back`,
    outcome === 'done'
      ? 'the run is complete: edit the playbook to describe the state you want, and apply it'
      : `runbook resume ${formatRunArgument(at, io.cwd)}`,
  )
}

function describeLostRecord({ title, id, host }: Step): string {
  return `"${title}" (${id}): its undo record is gone from ${host}, so it stays in place with the steps before it`
}

function refuseLostRecord(step: Step, result: string): never {
  throw new CommandError(
    'refused',
    `${result}: ${describeLostRecord(step)}`,
    'a host keeps the record only until a later run changes the same thing. Describe the state that you want in the playbook, and apply it',
  )
}

/** Returns the ids of the steps in the order in which they were shown. */
async function showAndConfirmRollback(plan: Plan, facts: Facts, args: RollbackArgs, io: Io) {
  const report: PlanReport = {
    plan,
    digest: digest(plan),
    facts,
    level: 'live',
    forecasts: forecastPlan(plan, facts),
    findings: [],
    describer: stepDescriber,
  }
  const print = args.output === 'json' ? io.err : io.out
  // List the rollback's steps even with --yes. There is no dry run for a rollback, so the user cannot have seen them yet.
  print(renderPlanBeforeRun(report, { ...args, yes: false }, io))
  if (!args.yes)
    await requireTypedPlanConfirmation(plan.name, `\nType ${plan.name} to undo this: `, report, io)
  return listNumberedSteps(report)
}
