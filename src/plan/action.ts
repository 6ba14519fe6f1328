import { checkHolds } from './check.ts'
import { factKey, type Facts } from './fact.ts'
import { OWED_FACT } from './owed.ts'
import type { Step } from './step.ts'

/** The type of change that a step makes, as shown in the summary of a merge request. */
export type ChangeType = 'create' | 'update' | 'delete'

/**
 * Classifies a step as 'create' if nothing that it sets up exists yet, 'delete' if it removes something, and
 * otherwise 'update'.
 */
export function classifyChange(step: Step, facts: Facts): ChangeType {
  const unmet = step.goal.filter(check => !checkHolds(check, facts))
  if (unmet.length === 0) return 'update'
  if (unmet.every(check => check.is === null && check.fact !== OWED_FACT)) return 'delete'
  return unmet.every(check => facts.get(factKey(check)) === null) ? 'create' : 'update'
}
