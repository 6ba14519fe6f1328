import { requireStringArg } from '../../os/text.ts'
import { type Facts, isFact, lookUpAnswer } from '../../plan/fact.ts'
import type { Check, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'

/** Marks the start of a declared service's unit as only possibly needed, if the unit is yet to come: its package may start it. */
export function markStartOfNewUnitAsMaybeNeeded(step: Step, { services = [] }: Topology, facts: Facts): Step {
  const checksUnitYetToBeInstalled = (check: Check): boolean =>
    isFact(check.fact, 'os.service') &&
    lookUpAnswer(check, facts) === null &&
    services.some(({ units }) => units.includes(requireStringArg(check.args, 'name')))
  const { kind, goal, host } = step
  const mayPackageInstallStartUnit =
    kind === 'step.service' && goal.length > 0 && goal.every(checksUnitYetToBeInstalled)
  if (!mayPackageInstallStartUnit) return step
  const runOnlyIfStillNeeded = { checks: goal, hosts: [host], atOnce: true } as const
  return { ...step, mayFollow: runOnlyIfStillNeeded }
}
