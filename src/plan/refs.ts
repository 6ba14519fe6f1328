import { factKey } from './fact.ts'
import type { Check, FactRef, Plan } from './step.ts'

/** Returns the distinct fact queries of a plan's checks, in a stable order. Values read at run time are not included. */
export function listPlanQueries(plan: Pick<Plan, 'steps' | 'quorums'>): readonly FactRef[] {
  const checks: Check[] = []
  for (const step of plan.steps) checks.push(...step.goal, ...step.requires, ...(step.onlyFor ?? []))
  for (const quorum of plan.quorums) for (const voter of quorum.voters) checks.push(voter.member, voter.up)
  return uniqueQueries(checks)
}

/** Removes duplicate queries and strips the expected values (`is`). */
export function uniqueQueries(refs: readonly FactRef[]): readonly FactRef[] {
  const byKey = new Map<string, FactRef>()
  for (const { fact, host, args } of refs) {
    const ref: FactRef = args === undefined ? { fact, host } : { fact, host, args }
    byKey.set(factKey(ref), ref)
  }
  return [...byKey.values()]
}
