import { PASSIVE_STEP_KINDS } from './actionKinds.ts'
import type { Step, StepId } from './step.ts'

export function getUndoId({ id }: Step): StepId {
  return `undo:${id}`
}

/** True for a step of a rollback's plan. */
export function isUndo({ id }: Step): boolean {
  return id.startsWith('undo:')
}

/**
 * True if a rollback skips this step. That applies to steps that only wait or prompt, and to cleanup steps (`rescue`, `always`),
 * whose effects should remain.
 */
export function isKeptByRollback({ run, kind, cleanup, undo }: Step): boolean {
  const onlyWaits = undo === undefined && run.every(op => 'await' in op || 'ask' in op)
  return onlyWaits || PASSIVE_STEP_KINDS.includes(kind) || cleanup !== undefined
}

/** True if a rollback cannot go back past this step once it has started. Used by both the plan display and the rollback. */
export function stopsRollback(step: Step): boolean {
  return step.undo === undefined && !isKeptByRollback(step)
}

export function listDeletions({ run }: Pick<Step, 'run'>): readonly string[] {
  const deletions = new Set<string>()
  for (const op of run) if ('exec' in op && op.exec.deletes !== undefined) deletions.add(op.exec.deletes)
  return [...deletions]
}

/** Marks a step as irreversible if one of its commands deletes data. Applied to every step of every plan. */
export function withIrreversibleRiskIfDeleting(step: Step): Step {
  if (step.risk === 'irreversible' || listDeletions(step).length === 0) return step
  // Overwriting `risk` would lose the information that the step causes downtime, so keep that in `interrupts`.
  const keptInterruption = step.risk === 'interrupts' && { interrupts: step.interrupts ?? [] }
  return { ...step, ...keptInterruption, risk: 'irreversible', inferredRisk: true }
}

/** True if a rollback cannot reverse this irreversible step. Deleted data stays lost even if the step has an undo. */
export function cannotBeUndone(step: Step): boolean {
  return step.risk === 'irreversible' && (step.undo === undefined || listDeletions(step).length > 0)
}
