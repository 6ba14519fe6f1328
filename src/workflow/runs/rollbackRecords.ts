// Finds the steps that cannot be rolled back because their undo record is missing.
// An undo record is a file in which a step saves on the host how to undo it.
// Undoing the step deletes that file, so a missing file must not be mistaken for a finished undo.
import { filterStepsKeepingDependencies } from '../../plan/dependencies.ts'
import { checkHolds } from '../../plan/check.ts'
import type { Facts } from '../../plan/fact.ts'
import { getUndoId } from '../../plan/reversible.ts'
import type { Plan, Step } from '../../plan/step.ts'
import type { Event } from '../../run/event.ts'
import { undoableFact } from '../../steps/kinds/undoRecord.ts'

export interface RecordedRollback {
  /** The rollback plan, without the steps whose saved undo information is missing from the host. */
  readonly plan: Plan
  /** A step that cannot be undone, because its undo information is gone from the host. The rollback stops before this step. */
  readonly lost?: Step
  /** Steps that were cut short, apparently before they saved their undo information on the host. They are not undone. */
  readonly unrecorded: readonly Step[]
}

/**
 * Removes from a rollback plan the steps that cannot be undone because their saved undo information is not on the host.
 * @param events the journal of the run that is being rolled back
 */
export function limitToUndoRecords(
  rollback: Plan,
  original: Plan,
  events: readonly Event[],
  facts: Facts,
): RecordedRollback {
  const undosWithoutRecord = rollback.steps.flatMap((undo, index) => {
    const check = undo.goal.find(goal => goal.fact === undoableFact.name && checkHolds(goal, facts))
    const step = check && original.steps.find(candidate => getUndoId(candidate) === undo.id)
    if (!step) return []
    const { note: recordPath } = check.args as { readonly note: string }
    return { undo, index, step, wasWritten: wasRecordWritten(step, recordPath, events) }
  })
  const firstLost = undosWithoutRecord.find(({ wasWritten }) => wasWritten)
  const unrecorded = undosWithoutRecord.filter(({ index }) => index < (firstLost?.index ?? Infinity))
  const steps = filterStepsKeepingDependencies(
    rollback.steps.slice(0, firstLost?.index),
    step => !unrecorded.some(({ undo }) => undo === step),
  )
  return {
    plan: { ...rollback, steps },
    ...(firstLost && { lost: firstLost.step }),
    unrecorded: unrecorded.map(({ step }) => step),
  }
}

/**
 * True if the journal shows that a step saved its undo information at `recordPath`.
 * The evidence is a successful command that mentions the path. If the journal lacks such commands, a finished step counts.
 */
function wasRecordWritten({ id, run }: Step, recordPath: string, events: readonly Event[]): boolean {
  const endedOps = events.filter(event => event.kind === 'op-ended').filter(({ step }) => step === id)
  const mentionsRecord = (opIndex: number): boolean => JSON.stringify(run[opIndex]).includes(recordPath)
  const exitCodes = endedOps.filter(({ op }) => mentionsRecord(op)).map(({ code }) => code)
  const isDone = events.some(event => event.kind === 'step-done' && event.step === id)
  return exitCodes.includes(0) || (isDone && exitCodes.length === 0)
}
