import { factKey } from '../plan/fact.ts'
import { OWED_FACT } from '../plan/owed.ts'
import type { Plan, Step, StepId } from '../plan/step.ts'
import type { Event } from './event.ts'
import type { Run } from './fold.ts'

export interface RollbackPlan {
  /** Plan that undoes the run's changes in reverse order. */
  readonly plan: Plan
  /** The irreversible step at which the rollback stops. Absent if the whole run can be undone. */
  readonly noReturn?: Step
}

/**
 * Builds the plan that undoes a run, in reverse order, back to the latest step that has no undo. Steps whose goal was
 * already met are left alone. Failed steps and steps in doubt are included, since an undo with nothing to do is
 * skipped.
 * @param events the run's events; their order is used because timestamps from different machines are not comparable
 */
export function planRollback(plan: Plan, run: Run, events: readonly Event[]): RollbackPlan {
  const endOrder = indexStepEnds(run, events)
  const touched = plan.steps
    .filter(step => {
      const state = run.steps.get(step.id)
      return state !== undefined && (state.touched || state.sent === true) && state.how !== 'already'
    })
    .reverse()
    .sort((a, b) => (endOrder.get(b.id) ?? Infinity) - (endOrder.get(a.id) ?? Infinity) || 0)
  const last = touched.findIndex(step => step.undo === undefined)
  const reversible = last === -1 ? touched : touched.slice(0, last)
  const leftBehind = new Set(reversible.flatMap(({ leaves = [] }) => leaves.map(factKey)))
  const owed = plan.steps.filter(({ undo }) => undo?.goal.some(check => leftBehind.has(factKey(check))))
  const undone = [...reversible.filter(step => !isChangeHandler(step)), ...owed]
  const steps = undone.map((step, i): Step => {
    const { undo } = step
    const before = undone[i - 1]
    return {
      id: `undo:${step.id}`,
      kind: step.kind,
      title: `${isChangeHandler(step) ? 'Again' : 'Undo'}: ${step.title}`,
      section: step.section,
      host: step.host,
      needs: before === undefined ? [] : [`undo:${before.id}`],
      requires: [],
      // Treat members that the undo removes as down from its start, so that the quorum check covers the removal.
      during: [...(undo?.goal ?? []), ...step.during],
      risk: step.risk === 'none' ? 'none' : 'interrupts',
      inDoubt: step.inDoubt,
      ...(step.lane !== undefined && { lane: step.lane }),
      takes: step.takes,
      goal: undo?.goal ?? [],
      run: undo?.run ?? [],
      withinSeconds: undo?.withinSeconds ?? 0,
      ...(step.leaves && { leaves: step.leaves }),
    }
  })
  const noReturn = touched[last]
  return { plan: { ...plan, steps }, ...(noReturn && { noReturn }) }
}

/** True for a change handler (`onChange`), which a rollback runs again instead of undoing. */
function isChangeHandler({ undo }: Step): boolean {
  return undo?.goal.some(({ fact }) => fact === OWED_FACT) === true
}

/** Maps each ended step to the index of its last end event. Unfinished steps have no entry and count as the newest. */
function indexStepEnds({ steps }: Run, events: readonly Event[]): ReadonlyMap<StepId, number> {
  const endOrder = new Map<StepId, number>()
  for (const [index, event] of events.entries()) {
    const isEnd = event.kind === 'step-done' || event.kind === 'step-failed' || event.kind === 'assumed'
    if (isEnd && steps.get(event.step)?.endedAt !== undefined) endOrder.set(event.step, index)
  }
  return endOrder
}
