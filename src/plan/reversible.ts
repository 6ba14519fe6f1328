import { PASSIVE_STEP_KINDS } from './actionKinds.ts'
import type { Step, StepId } from './step.ts'

export function getUndoId({ id }: Step): StepId {
  return `undo:${id}`
}

/** True for a step of a rollback's plan. */
export function isUndo({ id }: Step): boolean {
  return id.startsWith('undo:')
}

/** True if a rollback passes over the step: it only waits or asks, or it is a cleanup, whose effect is to stay. */
export function isKeptByRollback({ run, kind, cleanup, undo }: Step): boolean {
  const onlyWaits = undo === undefined && run.every(op => 'await' in op || 'ask' in op)
  return onlyWaits || PASSIVE_STEP_KINDS.includes(kind) || cleanup !== undefined
}

/** True if a rollback ends at this step once the step has begun. The plan and the rollback both ask here. */
export function stopsRollback(step: Step): boolean {
  return step.undo === undefined && !isKeptByRollback(step)
}

export function listDeletions({ run }: Pick<Step, 'run'>): readonly string[] {
  const deletions = new Set<string>()
  for (const op of run) if ('exec' in op && op.exec.deletes !== undefined) deletions.add(op.exec.deletes)
  return [...deletions]
}

/** Every plan's steps pass through here. */
export function withIrreversibleRiskIfDeleting(step: Step): Step {
  if (step.risk === 'irreversible' || listDeletions(step).length === 0) return step
  // A step has one risk, so `interrupts` keeps the former one.
  const keptInterruption = step.risk === 'interrupts' && { interrupts: step.interrupts ?? [] }
  return { ...step, ...keptInterruption, risk: 'irreversible', inferredRisk: true }
}

/** True if nothing takes back all that the step does. An undo brings no deleted data back. */
export function cannotBeUndone(step: Step): boolean {
  return step.risk === 'irreversible' && (step.undo === undefined || listDeletions(step).length > 0)
}
