import type { Plan, Step, StepId } from '../plan/step.ts'

/**
 * Returns a function that tells whether some steps, given in plan order, run one after another instead of in parallel. It checks
 * whether the last step depends on the first, directly or indirectly.
 */
export function createTurnTest(plan: Plan): (steps: readonly [Step, ...Step[]]) => boolean {
  const positions = new Map(plan.steps.map(({ id }, position) => [id, position]))
  const getPosition = (id: StepId): number => positions.get(id) ?? -1
  return ([first, ...others]) => {
    const awaited = new Set(others.at(-1)?.needs)
    for (const id of awaited) {
      const mayWaitForFirst = getPosition(id) > getPosition(first.id)
      if (mayWaitForFirst) for (const need of plan.steps[getPosition(id)]?.needs ?? []) awaited.add(need)
    }
    return awaited.has(first.id)
  }
}
