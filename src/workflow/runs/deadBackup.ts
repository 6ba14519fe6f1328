// A backup whose controller has died keeps its locks. Nobody resumes it at night, so the next backup takes them over.
import { currentProcessId } from '../../adapters/terminal/thisProcess.ts'
import type { Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { findDueCleanup } from '../../run/dueCleanup.ts'
import { hasHolderExited, HostLocked } from './lock.ts'
import { replayJournal } from './openCommands.ts'
import { listRunIds, loadRun, type StoredRun } from './runFolder.ts'

/** Returns the dead backup behind a refused lock, if its journal here shows that it has left nothing stopped. */
export function findDeadBackupSafeToTakeOver(error: unknown, { name, backup }: Topology, runsDir: string) {
  const { holder, state } = error instanceof HostLocked ? error.lease : {}
  if (holder?.name !== name || !listRunIds(runsDir).includes(holder.run)) return undefined
  const run = loadRun(runsDir, holder.run)
  const { by: command } = run.origin
  const ranOnThisMachine = holder.process.table === currentProcessId().table
  const mayStillRun = ranOnThisMachine && run.past.events.at(-1)?.kind !== 'run-ended'
  const isDead = hasHolderExited(holder) || (state === 'interrupted' && !mayStillRun)
  if (!isDead || command?.verb !== 'backup') return undefined
  // A trial stops nothing, and the next one removes its copy.
  const nextTestRestoreWillCleanUp = backup?.isTried
  const isSafeToTakeOver = command.trial ? nextTestRestoreWillCleanUp : !mayHaveLeftServiceStopped(run)
  return isSafeToTakeOver ? { run: holder.run, set: command.set } : undefined
}

/** A step that stops something starts it again before it uploads its archive. What a snapshot command does is unknown. */
function mayHaveLeftServiceStopped(run: StoredRun): boolean {
  const journal = replayJournal(run)
  const mayHaveDiedBeforeRestart = ({ id, run: ops }: Step): boolean => {
    const { state, touched, sent, open: runningOp = -1, ended: endedOps = [] } = journal.steps.get(id) ?? {}
    const mayHaveReachedHost = touched === true || sent === true
    const isUploadAfterRestart = (opIndex: number): boolean => 'keep' in (ops[opIndex] ?? {})
    return state !== 'done' && mayHaveReachedHost && ![runningOp, ...endedOps].some(isUploadAfterRestart)
  }
  const mayStopService = ({ risk, inDoubt }: Step): boolean => risk === 'interrupts' || inDoubt === 'ask'
  const stoppingSteps = run.plan.steps.filter(mayStopService)
  return stoppingSteps.some(mayHaveDiedBeforeRestart) || findDueCleanup(run.plan, journal).steps.length > 0
}
