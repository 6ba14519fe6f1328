import { filterStepsKeepingDependencies } from '../../plan/dependencies.ts'
import { isUndo } from '../../plan/reversible.ts'
import type { Plan, StepId } from '../../plan/step.ts'
import { listUnfinishedSteps, mayHaveStepsStillRunning, replayJournal } from './openCommands.ts'
import { findReplacingRun, listRunIds, loadRun, type StoredRun } from './runFolder.ts'

interface RunToUndo {
  readonly storedRun: StoredRun
  /** Earlier rollbacks of the run that did not finish, oldest first. */
  readonly attempts: readonly StoredRun[]
}

/** Loads the run that `rollback` means. An unfinished rollback stands for the run that it undoes, so the same line can be repeated. */
export function loadRunToUndo(runsDir: string, id: string | undefined): RunToUndo {
  const requestedRun = loadRun(runsDir, id)
  const latest = findLastRollback(runsDir, requestedRun)
  const { winds: replacedRunIds = [] } = latest.origin
  const [originalRunId = '', ...earlierAttemptIds] = replacedRunIds
  const isUnfinishedRollback = latest.plan.steps.some(isUndo) && listUnfinishedSteps(latest).length > 0
  // Only `resume` can settle a step in doubt.
  const canRetryRollback =
    isUnfinishedRollback && !mayHaveStepsStillRunning(latest) && listRunIds(runsDir).includes(originalRunId)
  if (!canRetryRollback) return { storedRun: requestedRun, attempts: [] }
  const earlier = earlierAttemptIds.map(earlierId => loadRun(runsDir, earlierId))
  return { storedRun: loadRun(runsDir, originalRunId), attempts: [...earlier, latest] }
}

/** Follows the rollbacks that have replaced a run. Returns the run itself if there is none. */
function findLastRollback(runsDir: string, run: StoredRun): StoredRun {
  const successorId = findReplacingRun(run.at)
  const successor = successorId === undefined ? undefined : loadRun(runsDir, successorId)
  return successor?.plan.steps.some(isUndo) ? findLastRollback(runsDir, successor) : run
}

export function withoutStepsDoneBy(attempts: readonly StoredRun[], rollback: Plan): Plan {
  const doneIds = new Set(attempts.flatMap(listDoneStepIds))
  return { ...rollback, steps: filterStepsKeepingDependencies(rollback.steps, ({ id }) => !doneIds.has(id)) }
}

function listDoneStepIds(run: StoredRun): readonly StepId[] {
  const doneSteps = [...replayJournal(run).steps].filter(([, { state }]) => state === 'done')
  return doneSteps.map(([id]) => id)
}
