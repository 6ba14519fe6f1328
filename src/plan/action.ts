import { checkHolds } from './check.ts'
import { factKey, type Facts } from './fact.ts'
import { PENDING_MARKERS_FACT } from './markers.ts'
import type { Check, Step } from './step.ts'

/** The type of change that a step makes, as shown in the summary of a merge request. */
export type ChangeType = 'create' | 'update' | 'delete'

/** Classifies a step as 'create' if what it sets up does not exist yet, 'delete' if it only removes things, else 'update'. */
export function classifyAsCreateUpdateOrDelete(step: Step, facts: Facts): ChangeType {
  const unmetChecks = step.goal.filter(check => !checkHolds(check, facts))
  if (unmetChecks.length === 0) return 'update'
  const wantsAbsence = (check: Check): boolean => check.is === null && check.fact !== PENDING_MARKERS_FACT
  const isAbsentNow = (check: Check): boolean => facts.get(factKey(check)) === null
  if (unmetChecks.every(wantsAbsence)) return 'delete'
  return unmetChecks.every(isAbsentNow) ? 'create' : 'update'
}
