import { checkHolds } from './check.ts'
import { factKey, type Facts } from './fact.ts'
import type { RulePage } from './finding.ts'
import { forecastPlan } from './preview.ts'
import { assumeChecks, assumeChecksInPlace } from './project.ts'
import { countQuorum } from './quorum.ts'
import type { Plan, Quorum, Step, StepId } from './step.ts'

/** Accepting this finding code allows a step to take a quorum below its majority. */
export const MAJORITY_LOSS_CODE = 'RB0868'

export const majorityPages: readonly RulePage[] = [
  {
    code: MAJORITY_LOSS_CODE,
    severity: 'error',
    title: 'A step would make the cluster lose its quorum',
    acceptable: true,
    why: 'One cluster member is already down, and this step would take down another. The cluster would lose its quorum and stop serving, and writes in progress could be lost. For a healthy cluster of only one or two members this is unavoidable, so runbook only shows the risk.',
    fix: 'Bring the member back first. If that is impossible, accept this finding with your reason (`accept: [{code: RB0868, reason: …}]`). The step then runs alone, and the plan, the journal and the report give the reason.',
  },
]

/** A quorum that would lose its majority, with its member counts at that moment. */
export interface BrokenQuorum {
  readonly quorum: Quorum
  readonly up: number
  readonly members: number
}

/**
 * Returns the quorums that would lose their majority, or fall further below it, while the step runs.
 * Empty quorums are skipped.
 * A healthy quorum of one or two members may lose one member, since it could never be changed otherwise.
 * @param others the outages caused by other steps that run at the same time
 */
export function findBrokenQuorums(
  step: Pick<Step, 'during'>,
  others: Step['during'],
  quorums: readonly Quorum[],
  expected: Facts,
): readonly BrokenQuorum[] {
  if (step.during.length === 0) return []
  const guessed = new Set([...others, ...step.during].map(factKey).filter(key => !expected.has(key)))
  const before = assumeChecks(expected, others)
  const together = assumeChecks(before, step.during)
  return quorums.flatMap((quorum): readonly BrokenQuorum[] => {
    const now = countQuorum(quorum, before, guessed)
    const then = countQuorum(quorum, together, guessed)
    if (now.members === 0 || then.spare >= 0 || then.spare >= now.spare) return []
    if (now.spare === 0 && now.up === now.members && then.up === now.up - 1) return []
    return [{ quorum, up: then.up, members: then.members }]
  })
}

/** Returns the steps that would cost a quorum its majority even if they ran alone. Pure. */
export function findQuorumBreakingSteps(
  plan: Plan,
  facts: Facts,
): readonly { readonly step: StepId; readonly groups: readonly BrokenQuorum[] }[] {
  const outlooks = new Map(forecastPlan(plan, facts).map(forecast => [forecast.step, forecast.will]))
  const expected = new Map(facts)
  return plan.steps.flatMap(step => {
    if (
      outlooks.get(step.id) === 'hold' ||
      (step.goal.length > 0 && step.goal.every(check => checkHolds(check, expected)))
    )
      return []
    const groups = findBrokenQuorums(step, [], plan.quorums, expected)
    assumeChecksInPlace(expected, step.goal)
    return groups.length === 0 ? [] : [{ step: step.id, groups }]
  })
}
