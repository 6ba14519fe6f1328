// A backup whose controller has died keeps its locks. Nobody resumes it at night, so the next backup takes them over.
import { currentProcessId } from '../../adapters/terminal/thisProcess.ts'
import type { Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { findDueCleanup } from '../../run/dueCleanup.ts'
import type { Run } from '../../run/fold.ts'
import type { HostLease } from '../../run/leaseState.ts'
import { hasHolderExited, HostLocked } from './lock.ts'
import { replayJournal } from './openCommands.ts'
import { listRunIds, loadRun, type StoredRun } from './runFolder.ts'

/** Returns the dead backup behind a refused lock, if its journal here shows that it has left nothing stopped. */
export function findDeadBackupSafeToTakeOver(error: unknown, { name, backup }: Topology, runsDir: string) {
  const deadRun = error instanceof HostLocked ? findDeadRunHoldingLock(error.lease, name, runsDir) : undefined
  const command = deadRun?.origin.by
  if (!deadRun || command?.verb !== 'backup') return undefined
  const { trial: wasTrialRestore, set: backupName } = command
  // A trial stops nothing, and the next one removes its copy.
  const { isTried: willNextBackupRedoTrial } = backup ?? {}
  const isSafeToTakeOver = wasTrialRestore ? willNextBackupRedoTrial : !mayHaveLeftServiceStopped(deadRun)
  return isSafeToTakeOver ? { run: deadRun.at.id, set: backupName } : undefined
}

function findDeadRunHoldingLock(
  lock: HostLease,
  clusterName: string,
  runsDir: string,
): StoredRun | undefined {
  const { holder, state } = lock
  if (holder?.name !== clusterName || !listRunIds(runsDir).includes(holder.run)) return undefined
  const run = loadRun(runsDir, holder.run)
  if (hasHolderExited(holder)) return run
  const isLockLeftBehind = state === 'interrupted'
  const ranOnThisMachine = holder.process.table === currentProcessId().table
  const mayStillRunHere = ranOnThisMachine && run.past.events.at(-1)?.kind !== 'run-ended'
  return isLockLeftBehind && !mayStillRunHere ? run : undefined
}

function mayHaveLeftServiceStopped(run: StoredRun): boolean {
  const journal = replayJournal(run)
  const stoppingSteps = run.plan.steps.filter(mayStopService)
  if (stoppingSteps.some(step => mayHaveDiedBeforeRestartingService(step, journal))) return true
  const cleanupThatNeverRan = findDueCleanup(run.plan, journal)
  return cleanupThatNeverRan.steps.length > 0
}

/** What a snapshot command does is unknown. */
function mayStopService({ risk, inDoubt: policyIfCutOff }: Step): boolean {
  const hasUnknownEffects = policyIfCutOff === 'ask'
  return risk === 'interrupts' || hasUnknownEffects
}

/** A step that stops something starts it again before it uploads its archive. */
function mayHaveDiedBeforeRestartingService({ id, run: ops }: Step, journal: Run): boolean {
  const progress = journal.steps.get(id)
  if (!progress || progress.state === 'done') return false
  const { touched: hasStarted, sent: isQueuedOnHost, open: runningOp = -1, ended: finishedOps } = progress
  const isArchiveUpload = (opIndex: number): boolean => 'keep' in (ops[opIndex] ?? {})
  const hasGotPastRestart = [runningOp, ...finishedOps].some(isArchiveUpload)
  return (hasStarted || isQueuedOnHost === true) && !hasGotPastRestart
}
