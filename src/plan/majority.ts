import { factsAfterChecksPass, updateFactsAsIfChecksPass } from './assumeChecks.ts'
import { isGoalMet } from './check.ts'
import { factKey, type Facts } from './fact.ts'
import { BE_SKIPPED, forecastPlan } from './forecast.ts'
import { countQuorum } from './quorum.ts'
import type { Plan, Quorum, Step, StepId } from './step.ts'

/** A playbook that lists this code under `accept:` allows a step to make the cluster lose its quorum. */
export const MAJORITY_LOSS_CODE = 'RB0868'

export interface BrokenQuorum {
  readonly quorum: Quorum
  readonly up: number
  readonly members: number
}

/**
 * Returns the quorums that a step would break, or would weaken further if they are already broken. A healthy quorum of one or two
 * members may lose one member, because it could never be maintained under a stricter rule.
 * @param otherOutages the outages caused by other steps that run at the same time
 */
export function findBrokenQuorums(
  step: Pick<Step, 'during'>,
  otherOutages: Step['during'],
  quorums: readonly Quorum[],
  expected: Facts,
): readonly BrokenQuorum[] {
  if (step.during.length === 0) return []
  const expectedKeys = new Set(
    [...otherOutages, ...step.during].map(factKey).filter(key => !expected.has(key)),
  )
  const factsBefore = factsAfterChecksPass(expected, otherOutages)
  const factsDuring = factsAfterChecksPass(factsBefore, step.during)
  return quorums.flatMap((quorum): readonly BrokenQuorum[] => {
    const before = countQuorum(quorum, factsBefore, expectedKeys)
    const during = countQuorum(quorum, factsDuring, expectedKeys)
    if (before.members === 0 || during.spare >= 0 || during.spare >= before.spare) return []
    const isHealthyButTooSmall = before.members <= 2 && before.spare === 0 && before.up === before.members
    const losesOneMember = during.up === before.up - 1
    return isHealthyButTooSmall && losesOneMember ? [] : [{ quorum, up: during.up, members: during.members }]
  })
}

export function findQuorumBreakingSteps(
  plan: Plan,
  facts: Facts,
): readonly { readonly step: StepId; readonly groups: readonly BrokenQuorum[] }[] {
  if (plan.quorums.length === 0) return []
  const forecastByStep = new Map(forecastPlan(plan, facts).map(forecast => [forecast.step, forecast.will]))
  const expectedFacts = new Map(facts)
  return plan.steps.flatMap(step => {
    const { id, goal, leaves: sideEffects = [], afterwards: assumedAfterStep = [] } = step
    if (forecastByStep.get(id) === BE_SKIPPED || step.cleanup?.part === 'rescue') return []
    const isDone = isGoalMet(step, expectedFacts)
    const brokenQuorums = isDone ? [] : findBrokenQuorums(step, [], plan.quorums, expectedFacts)
    updateFactsAsIfChecksPass(expectedFacts, [...goal, ...(isDone ? [] : sideEffects), ...assumedAfterStep])
    return brokenQuorums.length === 0 ? [] : [{ step: step.id, groups: brokenQuorums }]
  })
}
