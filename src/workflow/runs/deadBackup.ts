// Lets a new backup take over the host locks of a backup whose process has died. Nobody would resume a nightly backup by hand.
import { currentProcessId } from '../../adapters/terminal/thisProcess.ts'
import type { Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { findDueCleanup } from '../../run/dueCleanup.ts'
import type { Run, StepRun } from '../../run/fold.ts'
import type { HostLease } from '../../run/leaseState.ts'
import { hasHolderExited, HostLocked } from './lock.ts'
import { replayJournal } from './openCommands.ts'
import { listRunIds, loadRun, type StoredRun } from './runFolder.ts'

/**
 * Returns the killed backup run that holds a lock, if it is safe to take that lock over.
 * That is safe only if the run's local journal shows that no service was left stopped.
 */
export function findDeadBackupSafeToTakeOver(lockError: unknown, topology: Topology, runsDir: string) {
  if (!(lockError instanceof HostLocked)) return undefined
  const deadRun = findDeadLockHolder(lockError.lease, topology.name, runsDir)
  const command = deadRun?.origin.by
  if (!deadRun || command?.verb !== 'backup') return undefined
  // A killed test restore has stopped no service. It only leaves a copy of the data, which the next test restore removes.
  const willNextTrialCleanUp = topology.backup?.isTried
  const isSafe = command.trial ? willNextTrialCleanUp : !mayHaveLeftServiceStopped(deadRun)
  return isSafe ? { run: deadRun.at.id, set: command.set } : undefined
}

function findDeadLockHolder(lock: HostLease, cluster: string, runsDir: string): StoredRun | undefined {
  const { holder, state } = lock
  if (holder?.name !== cluster || !listRunIds(runsDir).includes(holder.run)) return undefined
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
  return findDueCleanup(run.plan, journal).steps.length > 0
}

/** True if the step may stop a service. This includes a snapshot command written by the user, whose effects are unknown. */
function mayStopService({ risk, inDoubt: policyIfCutOff }: Step): boolean {
  const hasUnknownEffects = policyIfCutOff === 'ask'
  return risk === 'interrupts' || hasUnknownEffects
}

/**
 * A backup step stops a service, starts it again, and then uploads the archive.
 * So once the upload has begun, the service is known to have been restarted.
 */
function mayHaveDiedBeforeRestartingService({ id, run: ops }: Step, journal: Run): boolean {
  const progress = journal.steps.get(id)
  if (!progress || progress.state === 'done') return false
  const mayHaveStoppedIt = progress.touched || progress.sent === true
  return mayHaveStoppedIt && !hasReachedUploadAfterRestart(ops, progress)
}

function hasReachedUploadAfterRestart(ops: Step['run'], { open: running = -1, ended }: StepRun): boolean {
  const isUpload = (opIndex: number): boolean => 'keep' in (ops[opIndex] ?? {})
  return [running, ...ended].some(isUpload)
}
