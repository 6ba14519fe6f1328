// The first and the last op of a release's undo. They belong together: the last gives back the `UpdateConfig` that the first suspends.
import type { Command, FactRef, Op, Plan, Step } from '../../plan/step.ts'
import { buildChangeOp } from './changes.ts'
import { getStackFolder } from './declared.ts'
import { tasksQuery } from './tasks.ts'
import { dropNoteScript, undoScript } from './undoScripts.ts'

/** @param scaled the services whose replicas are left to an autoscaler */
export function buildUndoOp(
  tasks: FactRef,
  undoRecord: string,
  stack: string,
  scaled: readonly string[],
): Op {
  return buildChangeOp(
    tasks,
    { change: 'undo', note: undoRecord, scaled },
    { script: undoScript, args: [undoRecord, stack, getStackFolder(stack)] },
  )
}

export function buildDropRecordOp(tasks: FactRef, undoRecord: string): Op {
  return buildChangeOp(
    tasks,
    { change: 'own-config' },
    { script: dropNoteScript, name: 'drop-note', args: [undoRecord] },
  )
}

/**
 * Gives a rollback these two ops in place of those from the journal of an earlier version. Up to 0.3.0, an undo sent the saved specs
 * as they were. That takes a later pin away, so that a service may start on a node without its data.
 */
export function withCurrentStackUndos(rollback: Plan): Plan {
  return { ...rollback, steps: rollback.steps.map(withCurrentUndo) }
}

function withCurrentUndo(step: Step): Step {
  const earlier = findEarlierUndo(step)
  if (!earlier) return step
  const [undoRecord, stack] = earlier.argv.slice(4) as [string, string]
  const { SCALED = '', CROWDED } = (earlier.env ?? {}) as { SCALED?: string; CROWDED?: { fact: FactRef } }
  const tasks = CROWDED?.fact ?? tasksQuery(stack, step.host)
  const scaled = SCALED.split(' ').filter(Boolean)
  const waits = step.run.slice(1, -1)
  return {
    ...step,
    run: [buildUndoOp(tasks, undoRecord, stack, scaled), ...waits, buildDropRecordOp(tasks, undoRecord)],
  }
}

/** An earlier version's script gets no requests on standard input. */
function findEarlierUndo({ run: [first] }: Step): Command | undefined {
  if (!first || !('exec' in first)) return undefined
  const { argv, stdin } = first.exec
  return argv[3] === 'runbook-stack-undo' && stdin === undefined ? first.exec : undefined
}
