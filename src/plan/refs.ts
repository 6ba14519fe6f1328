import { factKey } from './fact.ts'
import type { Change, Check, FactRef, Plan, Step } from './step.ts'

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

/** Returns a copy of the step with `replace` applied to every check, including the checks inside wait operations. */
export function mapChecks(step: Step, replace: (check: Check) => Check): Step {
  const mapAll = <C extends Check>(checks: readonly C[]) =>
    checks.map(check => ({ ...check, ...replace(check) }))
  const mapChange = ({ goal, run }: Change) => ({
    goal: mapAll(goal),
    run: run.map(op => ('await' in op ? { ...op, await: mapAll(op.await) } : op)),
  })
  const { requires, during, afterwards, leaves, onlyFor, mayFollow, undo } = step
  return {
    ...step,
    ...mapChange(step),
    requires: mapAll(requires),
    during: mapAll(during),
    ...(afterwards && { afterwards: mapAll(afterwards) }),
    ...(leaves && { leaves: mapAll(leaves) }),
    ...(onlyFor && { onlyFor: mapAll(onlyFor) }),
    ...(mayFollow && { mayFollow: { ...mayFollow, checks: mapAll(mayFollow.checks) } }),
    ...(undo && { undo: { ...undo, ...mapChange(undo) } }),
  }
}
