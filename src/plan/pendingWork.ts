import { canonicalJson, digest } from './canonical.ts'
import type { Facts } from './fact.ts'
import { BE_SKIPPED, forecastPlan, type StepForecast } from './forecast.ts'
import type { Plan, Step, StepId } from './step.ts'

/**
 * Serializes what a step does and on which host, for comparing two plans. The step's title and ordering are omitted, because they
 * can change merely because another step was added.
 */
export function serializeWork(step: Step, { hosts }: Plan): string {
  const { title: _title, section: _section, needs: _needs, beside: _parallel, takes: _time, ...rest } = step
  const { mayFollow: _effectsOfEarlierSteps, ...work } = rest
  return canonicalJson({ work, host: hosts[step.host] ?? null })
}

/** A difference between an approved plan and the current plan, for one step. */
export interface WorkChange {
  readonly how: 'undone' | 'added' | 'dropped' | 'changed' | 'reordered'
  readonly step: Step
}

/**
 * Compares the work that two plans would do on the hosts. Steps with nothing to do are ignored.
 * @param shown the forecast that reviewers saw when they approved the first plan
 */
export function comparePendingWork(
  approved: Plan,
  shown: readonly StepForecast[],
  current: Plan,
  facts: Facts,
): readonly WorkChange[] {
  const forecast = forecastPlan(approved, facts)
  const shownAsDone = new Set(shown.flatMap(({ step, will }) => (will === BE_SKIPPED ? step : [])))
  const willRun = new Set(forecast.flatMap(({ step, will }) => (will === 'run' ? step : [])))
  const isUndone = (id: StepId): boolean => shownAsDone.has(id) && willRun.has(id)
  // Fast path: usually both plans have identical steps. Comparing them one by one would be slow for a large plan.
  if (digest(approved.steps) === digest(current.steps))
    return approved.steps.flatMap(step => (isUndone(step.id) ? { how: 'undone', step } : []))
  const before = mapPendingStepsToPredecessors(approved, forecast)
  const now = mapPendingStepsToPredecessors(current, forecastPlan(current, facts))
  const compare = (id: StepId): WorkChange['how'] | undefined => {
    const [old, fresh] = [before.get(id), now.get(id)]
    if (isUndone(id)) return 'undone'
    if (!old || !fresh) return old ? 'dropped' : 'added'
    // A new note on a step counts as a change, but a removed note does not. For example, a note about an ongoing update
    // disappears when that update finishes.
    const hasNewNote = fresh.step.notes?.some(note => !old.step.notes?.includes(note)) === true
    const serialize = ({ notes: _notes, ...step }: Step, plan: Plan): string => serializeWork(step, plan)
    if (hasNewNote || serialize(old.step, approved) !== serialize(fresh.step, current)) return 'changed'
    const isOrderKept =
      [...fresh.predecessors].every(earlier => old.predecessors.has(earlier) || !before.has(earlier)) &&
      (old.step.beside ?? []).every(other => !now.has(other) || fresh.step.beside?.includes(other))
    return isOrderKept ? undefined : 'reordered'
  }
  return [...new Map([...before, ...now])].flatMap(([id, { step }]) => {
    const how = compare(id)
    return how ? { how, step } : []
  })
}

/** Maps each step that may have work to do to the other such steps that it depends on, directly or indirectly. */
function mapPendingStepsToPredecessors({ steps }: Plan, forecast: readonly StepForecast[]) {
  const idsThatMayRun = new Set(forecast.filter(({ will }) => will !== BE_SKIPPED).map(({ step }) => step))
  const pending = new Map<StepId, { readonly step: Step; readonly predecessors: ReadonlySet<StepId> }>()
  const pendingIdsUpTo = new Map<StepId, readonly StepId[]>()
  for (const step of steps) {
    const predecessors = new Set(step.needs.flatMap(id => pendingIdsUpTo.get(id) ?? []))
    const isPending = idsThatMayRun.has(step.id) && !step.barrier
    pendingIdsUpTo.set(step.id, isPending ? [...predecessors, step.id] : [...predecessors])
    if (isPending) pending.set(step.id, { step, predecessors })
  }
  return pending
}
