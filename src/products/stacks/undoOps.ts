// The first and the last op of a release's undo. They belong together: the last gives back the `UpdateConfig` that the first suspends.
import type { FactRef, Op, Plan, Step } from '../../plan/step.ts'
import { buildStackUpdateOp } from './changes.ts'
import { getStackFolder } from './declared.ts'
import { tasksQuery } from './tasks.ts'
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

/**
 * Gives a rollback these two ops in place of those from the journal of an earlier version. Up to 0.3.0, an undo sent the saved specs
 * as they were. That takes a later pin away, so that a service may start on a node without its data.
 */
export function withCurrentStackUndos(rollback: Plan): Plan {
  return { ...rollback, steps: rollback.steps.map(modernizeLegacyUndoStep) }
}

function modernizeLegacyUndoStep(step: Step): Step {
  const legacyUndo = parseLegacyUndoOp(step.run[0])
  if (!legacyUndo) return step
  const { undoRecord, stack, autoscaled, savedTasksQuery } = legacyUndo
  const tasks = savedTasksQuery ?? tasksQuery(stack, step.host)
  const newFirstOp = buildRestoreSavedSpecsOp(tasks, undoRecord, stack, autoscaled)
  const waitOps = step.run.slice(1, -1)
  const newLastOp = buildCleanUpAfterUndoOp(tasks, undoRecord)
  return { ...step, run: [newFirstOp, ...waitOps, newLastOp] }
}

type LegacyUndoEnv = { readonly SCALED?: string; readonly CROWDED?: { readonly fact: FactRef } }

function parseLegacyUndoOp(op: Op | undefined) {
  if (!op || !('exec' in op)) return undefined
  const [_sh, _dashC, _script, scriptName, ...scriptArgs] = op.exec.argv
  const predatesRequestsOnStdin = op.exec.stdin === undefined
  if (scriptName !== 'runbook-stack-undo' || !predatesRequestsOnStdin) return undefined
  const [undoRecord, stack] = scriptArgs as [string, string]
  const { SCALED: autoscaledNames = '', CROWDED: tasksLookup } = (op.exec.env ?? {}) as LegacyUndoEnv
  const autoscaled = autoscaledNames.split(' ').filter(Boolean)
  return { undoRecord, stack, autoscaled, savedTasksQuery: tasksLookup?.fact }
}
