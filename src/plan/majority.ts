import { holds } from './check.ts'
import { factKey, type Facts } from './fact.ts'
import type { RulePage } from './finding.ts'
import { preview } from './preview.ts'
import { project, projectInto } from './project.ts'
import { tally } from './quorum.ts'
import type { Plan, Quorum, Step, StepId } from './step.ts'

/** Accepting this finding code allows a step to take a quorum below its majority. */
export const BREAKS = 'RB0868'

export const majorityPages: readonly RulePage[] = [
  {
    code: BREAKS,
    severity: 'error',
    title: 'A step would cost a group its majority',
    acceptable: true,
    why: 'One member of the cluster is already down, and this step would take down another, leaving no majority. The cluster would stop serving, and writes at that moment could be lost. (A healthy cluster of one or two members cannot be changed any other way, so for those the plan only shows the margin.)',
    fix: 'Bring the member back first. If that is impossible, accept this finding with your reason (`accept: [{code: RB0868, reason: …}]`). The step then runs alone, and the plan, the journal and the report give the reason.',
  },
]

/** A quorum that would lose its majority, with its member counts at that moment. */
export interface Broken {
  readonly quorum: Quorum
  readonly up: number
  readonly members: number
}

/**
 * Returns the quorums that would lose their majority, or fall further below it, while the step runs. Empty quorums are skipped.
 * A healthy quorum of one or two members may lose one member, since it could never be changed otherwise.
 * @param others the `during` checks of the steps that run at the same time
 */
export function broken(
  step: Pick<Step, 'during'>,
  others: Step['during'],
  quorums: readonly Quorum[],
  expected: Facts,
): readonly Broken[] {
  if (step.during.length === 0) return []
  const guessed = new Set([...others, ...step.during].map(factKey).filter(key => !expected.has(key)))
  const before = project(expected, others)
  const together = project(before, step.during)
  return quorums.flatMap((quorum): readonly Broken[] => {
    const now = tally(quorum, before, guessed)
    const then = tally(quorum, together, guessed)
    if (now.members === 0 || then.spare >= 0 || then.spare >= now.spare) return []
    if (now.spare === 0 && now.up === now.members && then.up === now.up - 1) return []
    return [{ quorum, up: then.up, members: then.members }]
  })
}

/** Returns the steps that would cost a quorum its majority even if they ran alone. Pure. */
export function breaking(
  plan: Plan,
  facts: Facts,
): readonly { readonly step: StepId; readonly groups: readonly Broken[] }[] {
  const outlooks = new Map(preview(plan, facts).map(forecast => [forecast.step, forecast.will]))
  const expected = new Map(facts)
  return plan.steps.flatMap(step => {
    if (
      outlooks.get(step.id) === 'hold' ||
      (step.goal.length > 0 && step.goal.every(check => holds(check, expected)))
    )
      return []
    const groups = broken(step, [], plan.quorums, expected)
    projectInto(expected, step.goal)
    return groups.length === 0 ? [] : [{ step: step.id, groups }]
  })
}
