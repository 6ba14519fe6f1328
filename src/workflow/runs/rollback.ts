import { resolve } from 'node:path'
import { requireTypedPlanConfirmation } from '../../adapters/terminal/consent.ts'
import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import type { OnFailure } from '../../adapters/terminal/options.ts'
import { rememberSetValues } from '../../adapters/terminal/setValues.ts'
import { type RunEvidence, judgeRun } from '../../diagnosis/run.ts'
import { Unreachable } from '../../hosts/session.ts'
import { digest } from '../../plan/canonical.ts'
import { checkHolds } from '../../plan/check.ts'
import { filterStepsKeepingDependencies } from '../../plan/dependencies.ts'
import type { Facts } from '../../plan/fact.ts'
import { forecastPlan } from '../../plan/forecast.ts'
import { isUndo, getUndoId } from '../../plan/reversible.ts'
import type { Plan, Step, HostName } from '../../plan/step.ts'
import { stepDescriber } from '../../procedures/catalog/describeStep.ts'
import { withCurrentStackUndos } from '../../products/stacks/undoOps.ts'
import type { Event } from '../../run/event.ts'
import type { Run } from '../../run/fold.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import type { Sessions } from '../../run/runtime.ts'
import { planRollback } from '../../run/undo.ts'
import { undoableFact } from '../../steps/kinds/undoRecord.ts'
import type { PlanReport } from '../../views/planReport.ts'
import { requireReachable } from '../observe/readHosts.ts'
import { describeCleanup } from './describeCleanup.ts'
import { type DisplayFlags, renderPlanBeforeRun } from './display.ts'
import { confirmFetchedWork } from './fetchedWork.ts'
import { releaseRun } from './lock.ts'
import { mayHaveStepsStillRunning, replayJournal, listUnfinishedSteps } from './openCommands.ts'
import { connectToContinueRun } from './reconnect.ts'
import { requireNoWaitForRebuiltHost, guardRollback } from './rollbackGuard.ts'
import {
  type StartedRun,
  type StoredRun,
  loadRun,
  createRunFolder,
  readRunJournal,
  formatRunArgument,
  suggestCommandAfterRollback,
  findReplacingRun,
  listReplacedRunIds,
  listRunIds,
} from './runFolder.ts'
import { runLocked, listHostsToLock } from './runLocked.ts'
import { createRunRefusal } from './runRefusal.ts'
import { readFolderEvidence, readCopyEvidence } from './runEvidence.ts'
import { requireNoRunningCommands } from './runningCommands.ts'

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
  rememberSetValues(origin.playbook, origin.named, origin.set)
  requireUpToDateJournal(latestRun, readFolderEvidence(latestRun), io)
  const run = replayJournal(storedRun)
  const { plan: firstPlan, noReturn } = planRollback(originalPlan, run, past.events)
  const wholePlan = withoutStepsDoneBy(attempts, withCurrentStackUndos(firstPlan))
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
  const { runtime, sessions: allSessions, refs } = await connectToContinueRun(origin, wholePlan, io)
  try {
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
    await showAndConfirmRollback(plan, observed.facts, args, io)
    const replacedIds = [storedRun, ...attempts].map(({ at }) => at.id)
    const at = createRunFolder(runsDir, plan, { ...origin, winds: replacedIds }, runtime.clock.now())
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
    if (lost && code === exits.ok) refuseLostRecord(lost, `run ${old.id} is rolled back only in part`)
    const lacksHosts = code === exits.failed && silent.length > 0
    return { code: lacksHosts ? exits.unreachable : code, undone: plan.steps.length }
  } finally {
    await allSessions.closeAll()
  }
}

/** Throws if the journal no longer describes the hosts, or if this version of runbook may misread it. */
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

async function showAndConfirmRollback(plan: Plan, facts: Facts, args: RollbackArgs, io: Io): Promise<void> {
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
}

interface RunToUndo {
  readonly storedRun: StoredRun
  /** Earlier rollbacks of the run that did not finish, oldest first. */
  readonly attempts: readonly StoredRun[]
}

/** Loads the run that `rollback` means. An unfinished rollback stands for the run that it undoes, so the same line can be repeated. */
function loadRunToUndo(runsDir: string, id: string | undefined): RunToUndo {
  const requestedRun = loadRun(runsDir, id)
  return findUnfinishedRollback(runsDir, requestedRun) ?? { storedRun: requestedRun, attempts: [] }
}

function findUnfinishedRollback(runsDir: string, run: StoredRun): RunToUndo | undefined {
  const rollback = findLastRollback(runsDir, run)
  if (!rollback || listUnfinishedSteps(rollback).length === 0) return undefined
  const [undoneRunId = '', ...earlierAttemptIds] = listReplacedRunIds(rollback.origin)
  // Only `resume` can settle a step in doubt.
  if (mayHaveStepsStillRunning(rollback) || !listRunIds(runsDir).includes(undoneRunId)) return undefined
  const earlierAttempts = earlierAttemptIds.map(id => loadRun(runsDir, id))
  return { storedRun: loadRun(runsDir, undoneRunId), attempts: [...earlierAttempts, rollback] }
}

/** Follows the rollbacks that have replaced a run, which may itself be one. */
function findLastRollback(runsDir: string, run: StoredRun): StoredRun | undefined {
  const successorId = findReplacingRun(run.at)
  const successor = successorId === undefined ? undefined : loadRun(runsDir, successorId)
  if (successor?.plan.steps.some(isUndo)) return findLastRollback(runsDir, successor)
  return run.plan.steps.some(isUndo) ? run : undefined
}

export function withoutStepsDoneBy(attempts: readonly StoredRun[], rollback: Plan): Plan {
  const stepRuns = attempts.flatMap(attempt => [...replayJournal(attempt).steps])
  const doneIds = new Set(stepRuns.filter(([, { state }]) => state === 'done').map(([id]) => id))
  return { ...rollback, steps: filterStepsKeepingDependencies(rollback.steps, ({ id }) => !doneIds.has(id)) }
}

interface RecordedRollback {
  /** The undo steps whose records are on their hosts. */
  readonly plan: Plan
  /** The step whose record is gone. It stays in place, with the steps before it. */
  readonly lost?: Step
  /** The steps that ended before they were seen to write a record, and have none. */
  readonly unrecorded: readonly Step[]
}

/**
 * Cuts a rollback down to the steps whose undo records are on their hosts. An undo's goal is that its record is gone from the
 * host. So before a rollback begins, a missing record means that the step cannot be undone, and never that it is undone.
 * @param events the journal of the run that is rolled back
 */
function limitToUndoRecords(
  rollback: Plan,
  original: Plan,
  events: readonly Event[],
  facts: Facts,
): RecordedRollback {
  const undosWithoutRecord = rollback.steps.flatMap((undo, index) => {
    const check = undo.goal.find(goal => goal.fact === undoableFact.name && checkHolds(goal, facts))
    const step = check && original.steps.find(candidate => getUndoId(candidate) === undo.id)
    if (!step) return []
    const { note: recordPath } = check.args as { readonly note: string }
    return { undo, index, step, wasWritten: wasRecordWritten(step, recordPath, events) }
  })
  const firstLost = undosWithoutRecord.find(({ wasWritten }) => wasWritten)
  const unrecorded = undosWithoutRecord.filter(({ index }) => index < (firstLost?.index ?? Infinity))
  const steps = filterStepsKeepingDependencies(
    rollback.steps.slice(0, firstLost?.index),
    step => !unrecorded.some(({ undo }) => undo === step),
  )
  return {
    plan: { ...rollback, steps },
    ...(firstLost && { lost: firstLost.step }),
    unrecorded: unrecorded.map(({ step }) => step),
  }
}

/** True if a command that names the record has succeeded, or if the step has done its work and no such command was seen to fail. */
function wasRecordWritten({ id, run }: Step, recordPath: string, events: readonly Event[]): boolean {
  const endedOps = events.filter(event => event.kind === 'op-ended').filter(({ step }) => step === id)
  const mentionsRecord = (opIndex: number): boolean => JSON.stringify(run[opIndex]).includes(recordPath)
  const exitCodes = endedOps.filter(({ op }) => mentionsRecord(op)).map(({ code }) => code)
  const isDone = events.some(event => event.kind === 'step-done' && event.step === id)
  return exitCodes.includes(0) || (isDone && exitCodes.length === 0)
}

/**
 * Lets a rollback go on without the hosts that do not answer. They cannot be locked, so the returned sessions keep refusing
 * them, and their steps fail. No host is left out while a command of the run may still be at work, or if no step would remain.
 */
export async function leaveOutSilentHosts(
  run: StoredRun,
  rollback: Plan,
  sessions: Sessions,
  io: Io,
): Promise<{ readonly silent: readonly HostName[]; readonly sessions: Sessions }> {
  const errorsByHost = new Map<HostName, Unreachable>()
  const hosts = mayHaveStepsStillRunning(run) ? [] : listHostsToLock(run.plan)
  await Promise.all(
    hosts.map(host =>
      sessions.to(host).catch((error: unknown) => {
        if (!(error instanceof Unreachable)) throw error
        errorsByHost.set(host, error)
      }),
    ),
  )
  if (errorsByHost.size === 0 || rollback.steps.every(({ host }) => errorsByHost.has(host)))
    return { silent: [], sessions }
  const silent = hosts.filter(host => errorsByHost.has(host))
  io.err(`no answer from ${silent.join(', ')}: the rollback continues on the other hosts\n`)
  const openSession: Sessions['to'] = host => {
    const error = errorsByHost.get(host)
    return error ? Promise.reject(error) : sessions.to(host)
  }
  return { silent, sessions: { ...sessions, to: openSession } }
}
