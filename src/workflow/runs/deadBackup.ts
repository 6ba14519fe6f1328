// A backup whose controller has died keeps its locks. Nobody resumes it at night, so the next backup takes them over.
import { currentProcessId } from '../../adapters/terminal/thisProcess.ts'
import type { Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { findDueCleanup } from '../../run/dueCleanup.ts'
import { hasHolderExited, HostLocked } from './lock.ts'
import { replayJournal } from './openCommands.ts'
import { listRunIds, loadRun, type StoredRun } from './runFolder.ts'

/** Returns the dead backup behind a refused lock, if its journal here shows that it has left nothing stopped. */
export function findDeadBackup(error: unknown, { name, backup }: Topology, runsDir: string) {
  const { holder, state } = error instanceof HostLocked ? error.lease : {}
  if (holder?.name !== name || !listRunIds(runsDir).includes(holder.run)) return undefined
  const run = loadRun(runsDir, holder.run)
  const { by } = run.origin
  const mayStillRun =
    holder.process.table === currentProcessId().table && run.past.events.at(-1)?.kind !== 'run-ended'
  const isDead = hasHolderExited(holder) || (state === 'interrupted' && !mayStillRun)
  if (!isDead || by?.verb !== 'backup') return undefined
  // A trial stops nothing, and the next one removes its copy.
  const isHarmless = by.trial ? backup?.isTried : !mayHaveLeftStopped(run)
  return isHarmless ? { run: holder.run, set: by.set } : undefined
}

/** A step that stops something starts it again before it uploads its archive. What a snapshot command does is unknown. */
function mayHaveLeftStopped(run: StoredRun): boolean {
  const journal = replayJournal(run)
  const isCutShort = ({ id, run: ops }: Step): boolean => {
    const { state, touched, sent, open = -1, ended = [] } = journal.steps.get(id) ?? {}
    const hasReachedUpload = [open, ...ended].some(index => 'keep' in (ops[index] ?? {}))
    return state !== 'done' && (touched === true || sent === true) && !hasReachedUpload
  }
  const stopping = run.plan.steps.filter(({ risk, inDoubt }) => risk === 'interrupts' || inDoubt === 'ask')
  return stopping.some(isCutShort) || findDueCleanup(run.plan, journal).steps.length > 0
}
