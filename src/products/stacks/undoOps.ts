// The first and the last operation of undoing a release. They must be used together: the first temporarily overrides each
// service's `UpdateConfig`, and the last restores it.
import type { FactRef, Op } from '../../plan/step.ts'
import { buildStackUpdateOp } from './changes.ts'
import { getStackFolder } from './declared.ts'
import { deleteUndoRecordScript, undoScript } from './undoScripts.ts'

export function buildRestoreSavedSpecsOp(
  stackTasksQuery: FactRef,
  savedSpecsPath: string,
  stack: string,
  autoscaledServices: readonly string[],
): Op {
  const restoreSpecs = { change: 'undo', note: savedSpecsPath, scaled: autoscaledServices } as const
  const call = { script: undoScript, args: [savedSpecsPath, stack, getStackFolder(stack)] }
  return buildStackUpdateOp(stackTasksQuery, restoreSpecs, call)
}

export function buildCleanUpAfterUndoOp(stackTasksQuery: FactRef, savedSpecsPath: string): Op {
  const dropTemporaryUpdateConfig = { change: 'own-config' } as const
  const deleteSavedSpecs = { script: deleteUndoRecordScript, name: 'drop-note', args: [savedSpecsPath] }
  return buildStackUpdateOp(stackTasksQuery, dropTemporaryUpdateConfig, deleteSavedSpecs)
}
