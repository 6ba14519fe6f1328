import { CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { adviseOnRun, type RunState } from '../../diagnosis/run.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { getRunAddress, adviseAfterFailedApply } from './outdated.ts'
import type { StoredRun } from './runFolder.ts'
import { mayHaveStepsStillRunning, replayJournal } from './openCommands.ts'

/**
 * Builds the error for a run that cannot be resumed or rolled back.
 * @param state provides the reason for the error
 * @param stateAfterTryingNewPlan decides which command to suggest. It also considers whether a new plan would be accepted.
 */
export function createRunRefusal(
  run: StoredRun,
  state: RunState,
  io: Io,
  stateAfterTryingNewPlan = state,
): CommandError {
  const address = getRunAddress(run, io.cwd)
  const isEdited = state.is === 'outdated' && state.cause === 'edited'
  // After a playbook edit, the run needs a new plan. A plain `runbook apply` can make it only if the hosts are unlocked.
  // The hosts stay locked while a step may still be running.
  const isReleased = isEdited && !mayHaveStepsStillRunning(run)
  const afterEdit =
    stateAfterTryingNewPlan.is === 'outdated'
      ? adviseAfterFailedApply(run, replayJournal(run), io.cwd)
      : undefined
  const advised = isReleased
    ? afterEdit
    : stateAfterTryingNewPlan.is !== 'replaced' && adviseOnRun(stateAfterTryingNewPlan, address)
  const next = formatCommand(advised || { verb: 'status', file: address.file })
  return new CommandError(
    state.is === 'toAbandon' ? 'refused' : 'stale',
    sanitizeOutput(stateAfterTryingNewPlan.is === 'toAbandon' ? stateAfterTryingNewPlan.why : state.why),
    `nothing was changed${isEdited ? '. To resume the old plan, undo the edit' : ''}\nnext: ${next}`,
  )
}
