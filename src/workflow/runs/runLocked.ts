import { existsSync, readFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { adviseIfInterrupted } from '../../adapters/terminal/changeLog.ts'
import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { parseDurationFlag } from '../../adapters/terminal/seconds.ts'
import {
  listRecordQueries,
  readRecordCopies,
  type RecordCopies,
  withHostsGivenUp,
  withHostsRejoined,
  withMachinesGivenUp,
  withRunBegun,
  withRunDone,
  withRunUndone,
  withStacksPruned,
} from '../../diagnosis/record.ts'
import { Unreachable } from '../../hosts/session.ts'
import { factKey, type Facts } from '../../plan/fact.ts'
import { listInvolvedHosts } from '../../plan/namedHosts.ts'
import { listPlanQueries } from '../../plan/refs.ts'
import { isUndo } from '../../plan/reversible.ts'
import type { FactRef, HostName, Json, Plan } from '../../plan/step.ts'
import type { JournalContents } from '../../run/journal.ts'
import { type LeaseEndResult, wrapSessionsWithLockCheck } from '../../run/lease.ts'
import { createJournalReplicator, type JournalReplica, chooseJournalCopyHosts } from '../../run/replicate.ts'
import type { Runtime } from '../../run/runtime.ts'
import { requireReachable } from '../observe/readHosts.ts'
import { reportSlowHostsDuring } from '../observe/slowHosts.ts'
import type { JournaledRun } from './job.ts'
import { type LockedHosts, lockHosts, unlockHosts } from './lock.ts'
import { mayHaveStepsStillRunning } from './openCommands.ts'
import { getRunAddress } from './outdated.ts'
import {
  discardRun,
  readRunFiles,
  type StoredRun,
  loadReplacedRun,
  type RunOrigin,
  readRunJournal,
  type RunFolder,
  formatRunArgument,
} from './runFolder.ts'
import { runPlanWithJournal } from './runJournaled.ts'
import { requireNoRunningCommands, requireUnknownStepOutcome } from './runningCommands.ts'
import { canReuseFactsWithoutRereading } from './stableFacts.ts'
import { createRecordUpdater, type Recording, type UpdateRecord } from './updateRecord.ts'
import type { UnansweredQuery } from '../../diagnosis/unanswered.ts'
import { askTwice } from '../observe/askTwice.ts'
import { isSameMachine } from '../../diagnosis/machines.ts'

export interface LockedRun extends Omit<JournaledRun, 'guard'> {
  readonly lockedHosts: readonly HostName[]
  readonly continues?: readonly string[]
  /**
   * Ids of earlier runs that left stale locks on unused hosts. This run may take over those locks, but does not replace the runs.
   */
  readonly leftOverRuns?: readonly string[]
  /** How long to wait for hosts that another run holds, such as '10m'. */
  readonly lockTimeout: string | undefined
  /** The operator's reason for running despite a change freeze on the hosts. */
  readonly despiteFreeze?: string | undefined
  /** Called with the hosts' state as read after locking. Throws if the plan no longer matches that state. */
  readonly requireStillFits?: (facts: Facts, unanswered: readonly UnansweredQuery[]) => Promise<void> | void
  /** True if some queries got no answer during planning. The hosts are then always queried again after locking. */
  readonly hasUnansweredQueries?: boolean
  /** Called just before the first step, once all checks have passed and any host locks are held. */
  readonly beforeSteps?: (() => Promise<void>) | undefined
  /** What this run should write to the cluster description that the hosts store. Absent for a resume or a rollback. */
  readonly recording?: Recording
}

export function listHostsToLock(plan: Plan): readonly HostName[] {
  const hosts = [...listInvolvedHosts(plan), ...(plan.alsoLocks ?? [])]
  return hosts.filter(host => plan.without?.hosts.includes(host) !== true)
}

/** Name of the file that marks a run as replaced on the hosts. The file contains the id of the newer run. */
export const REPLACED_MARKER = 'wound.kept'

const FINAL_JOURNAL_COPY_TIMEOUT_MS = 5_000

const sleep = (ms: number): Promise<void> => new Promise(resolve => setTimeout(resolve, ms).unref())

/** Maximum age at which the host state from planning is reused after locking, instead of being read again. */
const REUSE_FACTS_MS = 20_000

/** Locks the hosts, reads them again, runs the plan and releases the hosts. Returns the exit code. */
export async function runLocked(job: LockedRun): Promise<number> {
  const { plan, sessions, io, at } = job
  const origin = JSON.parse(readRunFiles(at).run) as RunOrigin
  const verb = origin.by?.verb
  adviseOnInterruptedRun(job, origin, job.past ? 'begun' : 'unstarted')
  const held = await reportSlowHostsDuring(sessions, io.err, watched =>
    lockHostsOrDiscardRun({ ...job, sessions: watched }, verb === 'backup'),
  )
  let code: number = exits.bug
  let replicated: Promise<unknown> = Promise.resolve()
  let ended: LeaseEndResult | undefined
  try {
    // Read the journal again, because another process may have resumed the run before the lock was taken.
    const past = job.past && readRunJournal(at)
    await requireEarlierCommandsEnded(job, past)
    const refs = [...job.observed.refs, ...listPlanQueries(plan)]
    const { facts, copies } = await reportSlowHostsDuring(sessions, io.err, watched =>
      readFactsUnderLock(refs, held, { ...job, sessions: watched }),
    )
    const updateRecord = createRecordUpdater(plan.name, copies, sessions, io)
    if (job.recording) await recordNewRunOnHosts(job.recording, updateRecord)
    else await recordIfRollback(job, updateRecord)
    await job.beforeSteps?.()
    const replica = startJournalReplication(job, past)
    adviseOnInterruptedRun(job, origin, 'begun')
    code = await runPlanWithJournal({
      ...job,
      ...(past && { past }),
      numbered: origin.numbered,
      observed: { facts, refs },
      sessions: wrapSessionsWithLockCheck(sessions, held.lease),
      continued: held.lease.continued,
      guard: {
        renewLocks: () => held.lease.beat(),
        replicateRecord: (record, isIntent) => replica.append('journal.kept', record, isIntent),
      },
    })
    if (code === exits.ok) adviseOnInterruptedRun(job, origin, 'done')
    if (code === exits.ok)
      await updateRecord((record, nowMs) =>
        withStacksPruned(withHostsRejoined(withRunDone(record, at.id, nowMs), plan, nowMs), plan, nowMs),
      )
    const replicas = [replica, ...markEarlierRunsAsReplacedOnHosts(job)]
    replicated = Promise.all(replicas.map(copy => copy.settle(FINAL_JOURNAL_COPY_TIMEOUT_MS)))
  } catch (error) {
    if (error instanceof CommandError) code = exits[error.exit]
    throw error
  } finally {
    // Clear the cache of timed-out queries, since the run may have fixed the cause of the timeouts.
    // A 'fetch' run just prepares a host for restic and fixes nothing, so keep the cache in that case.
    if (verb !== 'fetch') job.runtime.memory?.forgetSilences()
    ;[ended] = await Promise.all([releaseHosts(held, code, job), replicated])
    discardUnstartedRun(at, ended.unreleasedHosts, io)
  }
  const [lostHost] = ended.lost
  if (lostHost === undefined) return code
  io.err(
    `${lostHost} was taken over by somebody else during this run; runbook lock status FILE shows by whom\n`,
  )
  return exits.locked
}

/** Chooses the advice to print if the user presses Ctrl-C before or after the run's steps. */
function adviseOnInterruptedRun(
  { at, plan, next, nesting: { isPipeline, insteadOfResume } = {}, io }: LockedRun,
  origin: RunOrigin,
  state: 'unstarted' | 'begun' | 'done',
): void {
  const status = formatCommand({ verb: 'status', file: getRunAddress({ at, plan, origin }, io.cwd).file })
  // A 'fetch' run only prepares a host for restic.
  // After Ctrl-C, the user should repeat the original command, not check the status.
  const afterRun = origin.by?.verb === 'fetch' ? {} : { next: [status] }
  const adviceByState = {
    unstarted: { ifLocked: `runbook abandon ${formatRunArgument(at, io.cwd)}` },
    begun: { next: [isPipeline ? status : next.resume] },
    done: { ...afterRun, ifLocked: status },
  }
  adviseIfInterrupted(insteadOfResume === undefined ? adviceByState[state] : { next: [insteadOfResume] })
}

async function recordIfRollback({ plan, continues: undoneIds = [] }: LockedRun, update: UpdateRecord) {
  const isRollback = plan.steps.some(isUndo)
  if (isRollback) await update((record, nowMs) => withRunUndone(record, undoneIds, nowMs))
}

async function recordNewRunOnHosts(recording: Recording, update: UpdateRecord) {
  const { playbookVersion, givenUp: lostHosts, formerMachines = [] } = recording
  if (!playbookVersion && lostHosts.length + formerMachines.length === 0) return
  await update((record, nowMs) => {
    const updated = playbookVersion ? withRunBegun(record, playbookVersion, nowMs) : record
    const unrecorded = formerMachines.filter(one => !record?.former?.some(old => isSameMachine(old, one)))
    // The timestamp must not be earlier than the real time, even in a simulation.
    // It is later compared with the timestamps of host locks, which always come from this machine's real clock.
    return withMachinesGivenUp(
      withHostsGivenUp(updated, lostHosts, nowMs),
      unrecorded,
      Math.max(nowMs, Date.now()),
    )
  })
}

/** Throws if a command of the resumed or replaced run is still running. Hosts keep executing after runbook disconnects. */
async function requireEarlierCommandsEnded(job: LockedRun, journal: JournalContents | undefined) {
  const { at: runFolder, plan, assume: assumedOutcome, sessions } = job
  if (assumedOutcome && journal) {
    const resumedRun = { at: runFolder, plan, past: journal }
    requireUnknownStepOutcome(resumedRun, assumedOutcome.step)
    await requireNoRunningCommands(resumedRun, sessions, { step: assumedOutcome.step })
  }
  const isNewRun = journal === undefined
  const replacedRun = isNewRun && loadReplacedRun(dirname(runFolder.folder), job.continues)
  if (replacedRun) await requireNoRunningCommands(replacedRun, sessions)
}

function startJournalReplication(job: LockedRun, pastJournal: JournalContents | undefined): JournalReplica {
  const { at: runFolder, plan, lockedHosts, sessions } = job
  const hosts = chooseJournalCopyHosts(lockedHosts.flatMap(name => plan.hosts[name] ?? []))
  const isNewRun = pastJournal === undefined
  const replica = createJournalReplicator(runFolder.id, hosts, sessions, sleep, isNewRun)
  const files = readRunFiles(runFolder)
  replica.append('plan.kept', files.plan)
  replica.append('run.kept', files.run)
  if (pastJournal)
    replica.append('journal.kept', readFileSync(runFolder.journal).subarray(0, pastJournal.bytes))
  return replica
}

/** Marks each run that this run replaces with a file on the hosts, so that the old run cannot be resumed from another machine. */
function markEarlierRunsAsReplacedOnHosts(job: LockedRun): readonly JournalReplica[] {
  const { at: runFolder, continues: replacedIds = [], lockedHosts, sessions } = job
  return replacedIds.map(replacedId => {
    const replica = createJournalReplicator(replacedId, lockedHosts, sessions, sleep)
    replica.append(REPLACED_MARKER, `${runFolder.id}\n`)
    return replica
  })
}

/** Reads the hosts' state again after locking, in case it has changed. Reuses the earlier state if that is recent and stable. */
async function readFactsUnderLock(
  refs: readonly FactRef[],
  { untouched }: LockedHosts,
  {
    plan,
    observed,
    runtime,
    sessions,
    lockedHosts,
    recording,
    requireStillFits,
    hasUnansweredQueries,
  }: LockedRun,
): Promise<{ readonly facts: Facts; readonly copies: RecordCopies }> {
  const { before } = observed
  const isTooOld = before === undefined || runtime.clock.now() - before.atMs >= REUSE_FACTS_MS
  const canReuse =
    !isTooOld &&
    untouched &&
    !hasUnansweredQueries &&
    !runtime.memory &&
    canReuseFactsWithoutRereading(observed.refs, observed.facts, runtime.facts)
  const reused = canReuse ? observed.facts : recallSilences(refs, plan, runtime)
  const reusedKeys = new Set(canReuse ? observed.refs.map(factKey) : reused.keys())
  const recordHosts = recording ? [...recording.copies.keys()] : lockedHosts
  const lockedRecordHosts = canReuse ? [] : recordHosts.filter(host => lockedHosts.includes(host))
  const recordQueries = listRecordQueries(plan.name, lockedRecordHosts).filter(({ fact }) =>
    runtime.facts.has(fact),
  )
  const planQueries = refs.filter(ref => !reusedKeys.has(factKey(ref)))
  const current = await askTwice([...planQueries, ...recordQueries], new Map(), { runtime, sessions })
  const unreachable = new Map([...current.unreachable].filter(([host]) => lockedHosts.includes(host)))
  requireReachable({ unreachable })
  const facts = new Map([...reused, ...current.facts])
  const plannedKeys = new Set(observed.refs.map(factKey))
  for (const key of recordQueries.map(factKey)) if (!plannedKeys.has(key)) facts.delete(key)
  if (!canReuse) await requireStillFits?.(facts, current.unanswered)
  // A resume or rollback does not know which hosts should store the last applied playbook, so it updates only existing copies.
  const readCopies = [...readRecordCopies(plan.name, recordHosts, current.facts)]
  // Keep treating a wiped host as wiped while this run rebuilds it.
  // Its lack of a stored playbook must not outvote the last host that still has a copy.
  const currentCopies = readCopies.filter(
    ([host, copy]) => copy || (recording && recording.copies.get(host) !== 'wiped'),
  )
  return { facts, copies: new Map([...(recording?.copies ?? []), ...currentCopies]) }
}

/**
 * Returns the queries that timed out during planning, with their cached results, so that we need not wait for them again.
 * This is safe only if the step that depends on such a query repeats the check before it acts.
 */
function recallSilences(queries: readonly FactRef[], { steps }: Plan, { facts, memory }: Runtime): Facts {
  const recalled = new Map<string, Json>()
  for (const query of memory ? queries : []) {
    const key = factKey(query)
    const answer = memory?.recallSilence(key)
    if (answer === undefined) continue
    const isRequired = steps.some(({ requires }) => requires.some(check => factKey(check) === key))
    if (isRequired || facts.get(query.fact)?.silence?.isCheckedByCommand) recalled.set(key, answer)
  }
  return recalled
}

/** Deletes the folder of a run that never started. If hosts may still be locked, keeps the folder for `runbook abandon`. */
function discardUnstartedRun(run: RunFolder, stillLockedHosts: readonly HostName[], io: Io): void {
  if (existsSync(run.journal)) return
  if (stillLockedHosts.length === 0) discardRun(run)
  else
    io.err(
      `run ${run.id} never began, but ${stillLockedHosts.join(', ')} may still be locked by it: runbook abandon ${formatRunArgument(run, io.cwd)} releases the lock\n`,
    )
}

async function lockHostsOrDiscardRun(job: LockedRun, isBackup: boolean): Promise<LockedHosts> {
  const { lockedHosts, plan, sessions, at, lockTimeout, despiteFreeze, observed, io } = job
  let possiblyLockedHosts: readonly HostName[] = []
  try {
    const lockTimeoutSeconds = parseDurationFlag(lockTimeout ?? '0s', '--lock-timeout')
    return await lockHosts(lockedHosts, plan, sessions, {
      run: at.id,
      backup: isBackup,
      lockTimeoutSeconds,
      io,
      continues: [...(job.continues ?? []), ...(job.leftOverRuns ?? [])],
      ...(despiteFreeze !== undefined && { despiteFreeze }),
      ...(observed.before && { before: observed.before }),
      onUnsure: hosts => void (possiblyLockedHosts = hosts),
    })
  } catch (error) {
    discardUnstartedRun(at, possiblyLockedHosts, io)
    // Report a host that became unreachable after planning like any other unreachable host.
    if (error instanceof Unreachable) requireReachable({ unreachable: new Map([[error.host, error]]) })
    throw error
  }
}

/**
 * Releases the host locks at the end of a run. In three cases the hosts stay locked against other runs:
 * - Commands may still be running.
 * - A rollback comes next.
 * - This run was meant to replace an interrupted run, but failed before it started.
 */
async function releaseHosts(held: LockedHosts, code: number, job: LockedRun): Promise<LeaseEndResult> {
  const { io, onFailure } = job
  const staysBlocked =
    (code === exits.failed && onFailure === 'rollback') ||
    (code !== exits.ok && mayHaveStepsStillRunning(job))
  const result = Object.entries(exits).find(([, number]) => number === code)?.[0] ?? String(code)
  const runToReplace = findRunLeftUnreplaced(job)
  const ending = staysBlocked || runToReplace !== undefined ? 'left' : 'released'
  const isUnstarted = !existsSync(job.at.journal)
  const ended = await unlockHosts(held, ending, result, io, isUnstarted)
  if (runToReplace === undefined || ended.lost.length > 0) return ended
  const lockOptions = { run: runToReplace.at.id, continues: [job.at.id], lockTimeoutSeconds: 0, io }
  // This run took over the locks of an interrupted run, but never started. Give the locks back to the interrupted run.
  // Handle each host separately, so that one unreachable host does not affect the others.
  await Promise.allSettled(
    job.lockedHosts.map(async host =>
      unlockHosts(await lockHosts([host], runToReplace.plan, job.sessions, lockOptions), 'left', result, io),
    ),
  )
  return ended
}

/** If this run failed before it started, returns the interrupted run that it should have replaced. */
function findRunLeftUnreplaced({ at: runFolder, continues: idsToReplace }: LockedRun): StoredRun | undefined {
  const hasThisRunStarted = existsSync(runFolder.journal)
  if (hasThisRunStarted) return undefined
  const runToReplace = loadReplacedRun(dirname(runFolder.folder), idsToReplace)
  return runToReplace && mayHaveStepsStillRunning(runToReplace) ? runToReplace : undefined
}
