import { factKey } from '../plan/fact.ts'
import { withListedItems } from '../plan/listedItems.ts'
import { PENDING_MARKERS_FACT } from '../plan/markers.ts'
import {
  getUndoId,
  isKeptByRollback,
  withIrreversibleRiskIfDeleting,
  stopsRollback,
} from '../plan/reversible.ts'
import type { HostName, Plan, Step, StepId } from '../plan/step.ts'
import type { Event } from './event.ts'
import type { Run } from './fold.ts'
import { withStartTime } from '../plan/startTime.ts'

export interface RollbackPlan {
  readonly plan: Plan
  /** The run's last irreversible step. The rollback undoes only the steps after it. Absent if the whole run can be undone. */
  readonly noReturn?: Step
}

/**
 * Builds the plan that undoes a run's steps in reverse order, back to the last irreversible step.
 * Failed and interrupted steps are undone too, which is safe because an unnecessary undo is skipped.
 * The order comes from `events`, because timestamps from different machines are not comparable.
 */
export function planRollback(approved: Plan, run: Run, events: readonly Event[]): RollbackPlan {
  const plan = withStartTime(approved, run.id)
  const endOrder = mapStepsToEndEventIndex(run, events)
  const touched = [...listDroppedItems(plan, run, events), ...plan.steps]
    .filter(step => {
      const state = run.steps.get(step.id)
      return state !== undefined && (state.touched || state.sent === true) && state.how !== 'already'
    })
    .filter(step => !isKeptByRollback(step))
    .reverse()
    .sort((a, b) => (endOrder.get(b.id) ?? Infinity) - (endOrder.get(a.id) ?? Infinity) || 0)
  const irreversibleIndex = touched.findIndex(stopsRollback)
  const reversible = irreversibleIndex === -1 ? touched : touched.slice(0, irreversibleIndex)
  const leftBehind = new Set(reversible.flatMap(({ leaves = [] }) => leaves.map(factKey)))
  const handlersToRerun = plan.steps.filter(({ undo }) =>
    undo?.goal.some(check => leftBehind.has(factKey(check))),
  )
  const undone = [...reversible.filter(step => !isChangeHandler(step)), ...handlersToRerun]
  const lastByHost = new Map<HostName, Step>()
  const mayFail = { group: 'rollback', hosts: Object.keys(plan.hosts).length }
  const steps = undone.map((step, i): Step => {
    const { undo, undoInterrupts: interrupts } = step
    // Each undo step waits for the previous undo step. It also waits for the previous undo step on its own host, to keep the
    // order when another host fails and its steps are dropped.
    const before = new Set([undone[i - 1], lastByHost.get(step.host)])
    lastByHost.set(step.host, step)
    return {
      id: getUndoId(step),
      kind: step.kind,
      title: `${isChangeHandler(step) ? 'Again' : 'Undo'}: ${step.title}`,
      ...(step.undoNotes && { notes: step.undoNotes }),
      section: step.section,
      host: step.host,
      needs: [...before].flatMap(earlier => (earlier ? getUndoId(earlier) : [])),
      requires: [],
      // Undoing a step may remove a cluster member. Add the undo's result to `during`, so that the quorum check sees the removal.
      during: [...(undo?.goal ?? []), ...step.during],
      risk: step.risk === 'none' && interrupts === undefined ? 'none' : 'interrupts',
      ...(interrupts && { interrupts }),
      inDoubt: step.inDoubt,
      ...(!isRollingChange(step) && { mayFail }),
      ...(step.lane !== undefined && { lane: step.lane }),
      takes: step.takes,
      goal: undo?.goal ?? [],
      run: undo?.run ?? [],
      withinSeconds: undo?.withinSeconds ?? 0,
      ...(step.leaves && { leaves: step.leaves }),
    }
  })
  const noReturn = touched[irreversibleIndex]
  return {
    plan: { ...plan, steps: steps.map(withIrreversibleRiskIfDeleting) },
    ...(noReturn && { noReturn }),
  }
}

/** Lists the steps for items that a loop no longer has. A loop's list can change when its group starts over. */
function listDroppedItems(plan: Plan, run: Run, events: readonly Event[]): readonly Step[] {
  if (!run.steps.values().some(({ dropped }) => dropped)) return []
  const listed = events
    .filter(event => event.kind === 'items-listed')
    .flatMap(({ steps, items }) => withListedItems(plan, new Map(steps.map(id => [id, items]))).steps)
  const dropped = listed.filter(({ id }) => run.steps.get(id)?.dropped)
  return [...new Map(dropped.map(step => [step.id, step])).values()]
}

/**
 * True if a failure to undo this step must stop the rollback on all hosts.
 * Continuing could take down a second cluster member, or run steps that depend on the failed undo.
 */
function isRollingChange({ interrupts = [], lane, risk, within }: Step): boolean {
  // A named lock (`lane`) usually marks a step that acts on the whole cluster. Inside a step group, however, the lock just makes
  // the hosts take turns.
  const isClusterWide = lane !== undefined && within === undefined
  return interrupts.length > 0 || (isClusterWide && risk === 'interrupts')
}

/** True for a step triggered by another step's change (`onChange`). A rollback reruns it instead of undoing it. */
function isChangeHandler({ undo }: Step): boolean {
  return undo?.goal.some(({ fact }) => fact === PENDING_MARKERS_FACT) === true
}

/** Maps each finished step to the position of the event that ended it. Unfinished steps have no entry. */
function mapStepsToEndEventIndex({ steps }: Run, events: readonly Event[]): ReadonlyMap<StepId, number> {
  const endOrder = new Map<StepId, number>()
  for (const [index, event] of events.entries()) {
    const isEnd = event.kind === 'step-done' || event.kind === 'step-failed' || event.kind === 'assumed'
    if (isEnd && steps.get(event.step)?.endedAt !== undefined) endOrder.set(event.step, index)
  }
  return endOrder
}
