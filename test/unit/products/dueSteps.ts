import type { Facts } from '../../../src/plan/fact.ts'
import { forecastPlan } from '../../../src/plan/forecast.ts'
import type { Plan } from '../../../src/plan/step.ts'

/** The ids of the steps whose goal does not hold yet. */
export function listDueSteps(plan: Plan, facts: Facts): readonly string[] {
  return forecastPlan(plan, facts)
    .filter(({ will }) => will !== 'hold')
    .map(({ step }) => step)
}
