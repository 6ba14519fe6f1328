import { filterStepsKeepingDependencies } from '../../plan/dependencies.ts'
import { isUndo } from '../../plan/reversible.ts'
import type { Plan } from '../../plan/step.ts'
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
  const asFirstAttempt = { storedRun: requestedRun, attempts: [] }
  const lastRollback = findLastRollback(runsDir, requestedRun)
  if (!lastRollback || listUnfinishedSteps(lastRollback).length === 0) return asFirstAttempt
  const { winds: replacedIdsOldestFirst = [] } = lastRollback.origin
  const [originalRunId = '', ...earlierRollbackIds] = replacedIdsOldestFirst
  // Only `resume` can settle a step in doubt.
  const canRetry = !mayHaveStepsStillRunning(lastRollback) && listRunIds(runsDir).includes(originalRunId)
  if (!canRetry) return asFirstAttempt
  const earlierRollbacks = earlierRollbackIds.map(rollbackId => loadRun(runsDir, rollbackId))
  return { storedRun: loadRun(runsDir, originalRunId), attempts: [...earlierRollbacks, lastRollback] }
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
