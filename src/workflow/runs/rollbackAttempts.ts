import { filterStepsKeepingDependencies } from '../../plan/dependencies.ts'
import { isUndo } from '../../plan/reversible.ts'
import type { Plan } from '../../plan/step.ts'
import { listUnfinishedSteps, mayHaveStepsStillRunning, replayJournal } from './openCommands.ts'
import { findReplacingRun, listReplacedRunIds, listRunIds, loadRun, type StoredRun } from './runFolder.ts'

interface RunToUndo {
  readonly storedRun: StoredRun
  /** Earlier rollbacks of the run that did not finish, oldest first. */
  readonly attempts: readonly StoredRun[]
}

/**
 * Loads the run to roll back. For the id of an unfinished rollback, loads the original run, so that the rollback can be retried.
 */
export function loadRunToUndo(runsDir: string, id: string | undefined): RunToUndo {
  const requestedRun = loadRun(runsDir, id)
  return findUnfinishedRollback(runsDir, requestedRun) ?? { storedRun: requestedRun, attempts: [] }
}

function findUnfinishedRollback(runsDir: string, run: StoredRun): RunToUndo | undefined {
  const rollback = findLastRollback(runsDir, run)
  if (!rollback || listUnfinishedSteps(rollback).length === 0) return undefined
  const [undoneRunId = '', ...earlierAttemptIds] = listReplacedRunIds(rollback.origin)
  // Do not retry a rollback whose steps may still be running. Only `runbook resume` can find out how they ended.
  if (mayHaveStepsStillRunning(rollback) || !listRunIds(runsDir).includes(undoneRunId)) return undefined
  const earlierAttempts = earlierAttemptIds.map(id => loadRun(runsDir, id))
  return { storedRun: loadRun(runsDir, undoneRunId), attempts: [...earlierAttempts, rollback] }
}

/** Returns the latest attempt to roll back a run, following the chain of retries. `run` may itself be a rollback. */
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
