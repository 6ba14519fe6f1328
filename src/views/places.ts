import type { Outlook } from '../plan/preview.ts'
import type { Plan, StepId } from '../plan/step.ts'

/** Views look up every step, so without these indexes rendering would take quadratic time. */
const numbers = new WeakMap<Plan['steps'], ReadonlyMap<StepId, number>>()
const byStep = new WeakMap<readonly Outlook[], ReadonlyMap<StepId, Outlook>>()

/** Returns the step's position in the plan, starting at 1, or 0 if the plan does not contain it. */
export function placeOf({ steps }: Pick<Plan, 'steps'>, id: StepId): number {
  let index = numbers.get(steps)
  if (!index) numbers.set(steps, (index = new Map(steps.map((step, i) => [step.id, i + 1]))))
  return index.get(id) ?? 0
}

export function outlookOf(outlooks: readonly Outlook[], id: StepId): Outlook | undefined {
  let index = byStep.get(outlooks)
  if (!index) byStep.set(outlooks, (index = new Map(outlooks.map(outlook => [outlook.step, outlook]))))
  return index.get(id)
}
