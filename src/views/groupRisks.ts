import type { Step } from '../plan/step.ts'
import { areStepsEquivalent, groupAdjacent } from './groupSteps.ts'
import { listPendingSteps, type RiskRow, buildRiskRows } from './overview.ts'
import { getStepPosition } from './stepLookup.ts'
import type { PlanReport } from './text.ts'
import { findLaterBatches } from './rollingBatches.ts'

/** Merges the risk rows that many hosts share into one row with all their steps. */
export function groupRiskRows(
  report: PlanReport,
): readonly (Omit<RiskRow, 'step' | 'number'> & { readonly steps: readonly Step[] })[] {
  const isSame = (a: RiskRow, b: RiskRow): boolean => a.why === b.why && a.guard === b.guard
  return groupByEquivalentStep(report, buildRiskRows(report), row => row.step, isSame).flatMap(
    ([first, ...more]) =>
      first === undefined ? [] : [{ ...first, steps: [first, ...more].map(({ step }) => step) }],
  )
}

export function groupRiskySteps(report: PlanReport, risky: readonly Step[]): readonly (readonly Step[])[] {
  return groupByEquivalentStep(
    report,
    risky,
    step => step,
    () => true,
  )
}

/** Groups items whose steps are equivalent and either adjacent or repeated in the batches of a rolling change. */
function groupByEquivalentStep<T>(
  report: PlanReport,
  items: readonly T[],
  stepOf: (item: T) => Step,
  isSame: (a: T, b: T) => boolean,
): readonly (readonly T[])[] {
  const firsts = new Map(findLaterBatches(report, listPendingSteps(report)).flatMap(turn => [...turn.firsts]))
  const turns = new Map<Step, T[]>()
  for (const item of items) {
    const step = stepOf(item)
    const first = firsts.get(step) ?? step
    const group = turns.get(first)
    if (group?.[0] !== undefined && isSame(group[0], item)) group.push(item)
    else turns.set(group === undefined ? first : step, [item])
  }
  return groupAdjacent([...turns.values()], ([a, ...others], [b, ...more]) => {
    if (a === undefined || b === undefined || others.length + more.length > 0 || !isSame(a, b)) return false
    const [before, step] = [stepOf(a), stepOf(b)]
    return (
      getStepPosition(report.plan, step.id) === getStepPosition(report.plan, before.id) + 1 &&
      areStepsEquivalent(report, before, step)
    )
  }).map(groups => groups.flat())
}
