import { requireStringArg } from '../../os/text.ts'
import { type Facts, isFact, lookUpAnswer } from '../../plan/fact.ts'
import type { Check, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'

export function markStartOfNewUnitAsMaybeNeeded(step: Step, { services = [] }: Topology, facts: Facts): Step {
  const checksUnitYetToBeInstalled = (check: Check): boolean =>
    isFact(check.fact, 'os.service') &&
    lookUpAnswer(check, facts) === null &&
    services.some(({ units }) => units.includes(requireStringArg(check.args, 'name')))
  const mayPackageInstallStartUnit =
    step.kind === 'step.service' && step.goal.length > 0 && step.goal.every(checksUnitYetToBeInstalled)
  return mayPackageInstallStartUnit ? markAsOnlyIfStillNeeded(step) : step
}

function markAsOnlyIfStillNeeded(step: Step): Step {
  return { ...step, mayFollow: { checks: step.goal, hosts: [step.host], atOnce: true } }
}
