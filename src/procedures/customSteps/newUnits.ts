import { requireStringArg } from '../../os/text.ts'
import { type Facts, isFact, lookUpAnswer } from '../../plan/fact.ts'
import type { Check, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'

/** Marks the start of a declared service's unit as only possibly needed, if the unit is yet to come: its package may start it. */
export function allowStartByPackage(step: Step, { services = [] }: Topology, facts: Facts): Step {
  const isOfNewUnit = (check: Check): boolean =>
    isFact(check.fact, 'os.service') &&
    lookUpAnswer(check, facts) === null &&
    services.some(({ units }) => units.includes(requireStringArg(check.args, 'name')))
  const isAboutNewUnit = step.kind === 'step.service' && step.goal.length > 0 && step.goal.every(isOfNewUnit)
  if (!isAboutNewUnit) return step
  return { ...step, mayFollow: { checks: step.goal, hosts: [step.host], atOnce: true } }
}
