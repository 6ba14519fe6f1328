import type { Plan, Step } from '../../plan/step.ts'
import { findDueCleanup } from '../../run/dueCleanup.ts'
import type { Run } from '../../run/fold.ts'
import { escapePlanForDisplay } from '../../views/escapedPlan.ts'
import { groupSteps } from '../../views/groupSteps.ts'

/** Says which `rescue` and `always` steps have run after a failure or a stop, and which are still due. */
export function describeCleanup(rawPlan: Plan, run: Run): readonly string[] {
  const plan = escapePlanForDisplay(rawPlan)
  const started = new Set(run.cleanup?.steps)
  const isDone = ({ id }: Step): boolean => run.steps.get(id)?.state === 'done'
  const due = new Set(findDueCleanup(plan, run).steps)
  const describe = (label: string, steps: readonly Step[]): readonly string[] => {
    const names = groupSteps(plan, steps).map(({ title, hosts }) => `${title} on ${hosts}`)
    return names.length === 0 ? [] : [`${label}: ${names.join('; ')}`]
  }
  return [
    ...describe(
      'cleaned up',
      plan.steps.filter(step => started.has(step.id) && isDone(step)),
    ),
    ...describe(
      'not cleaned up',
      plan.steps.filter(step => due.has(step) || (started.has(step.id) && !isDone(step))),
    ),
  ]
}
