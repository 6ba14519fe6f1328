import { factKey } from './fact.ts'
import type { Check, FactRef, Plan } from './step.ts'

/** Returns the distinct host queries that a plan's checks need, in a stable order. Values read at run time are not included. */
export function listPlanQueries(plan: Pick<Plan, 'steps' | 'quorums'>): readonly FactRef[] {
  const checks: Check[] = []
  for (const step of plan.steps) checks.push(...step.goal, ...step.requires, ...(step.onlyFor ?? []))
  for (const quorum of plan.quorums) for (const voter of quorum.voters) checks.push(voter.member, voter.up)
  return uniqueQueries(checks)
}

export function uniqueQueries(queries: readonly FactRef[]): readonly FactRef[] {
  const byKey = new Map<string, FactRef>()
  for (const { fact, host, args } of queries) {
    const query: FactRef = args === undefined ? { fact, host } : { fact, host, args }
    byKey.set(factKey(query), query)
  }
  return [...byKey.values()]
}
