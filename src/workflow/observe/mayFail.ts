import { CommandError } from '../../adapters/terminal/exit.ts'
import { isGoalMet } from '../../plan/check.ts'
import { FailedHosts } from '../../plan/failing.ts'
import type { HostName, Step } from '../../plan/step.ts'
import { excludeHosts } from './excludeHosts.ts'
import type { ValidPlaybook } from './load.ts'
import type { Observation } from './observation.ts'

/** Applies `--may-fail`, the number of hosts on which custom steps may fail before the run stops. */
export function applyMayFailFlag(playbook: ValidPlaybook, mayFail: number | undefined): ValidPlaybook {
  if (mayFail === undefined) return playbook
  if (!Number.isInteger(mayFail) || mayFail < 0)
    throw new CommandError(
      'usage',
      '--may-fail must be the number of hosts that are allowed to fail: 0 or more',
    )
  return { ...playbook, topology: { ...playbook.topology, mayFail } }
}

/** Applies only if `mayFail` allows all steps on the unreachable hosts to fail. */
export function excludeUnreachableHostsThatMayFail(observed: Observation): Observation {
  const unreachable = [...observed.unreachable.keys()].sort()
  const stepsBoundToFail = observed.plan.steps.filter(step => {
    const onlyOrdersOtherSteps = step.barrier === true
    return unreachable.includes(step.host) && !onlyOrdersOtherSteps && !isGoalMet(step, observed.facts)
  })
  const failureTally = new FailedHosts()
  const countFailureAndCheckLimit = (step: Step): boolean => failureTally.tolerates(step)
  const isCoveredByMayFail = stepsBoundToFail.length > 0 && stepsBoundToFail.every(countFailureAndCheckLimit)
  if (!isCoveredByMayFail) return observed
  const { excludedHostsHelp = 'run the same command again once the failed hosts are reachable' } = observed
  const reduced = excludeHosts({ ...observed, excludedHostsHelp }, unreachable)
  return {
    ...reduced,
    // Drop the errors and warnings about the excluded hosts, so that they do not block the plan.
    findings: reduced.findings.filter(({ host }) => host === undefined || !unreachable.includes(host)),
  }
}

export function listSkippedUnreachable(
  observation: Pick<Observation, 'plan' | 'unreachable'>,
): readonly HostName[] {
  return (observation.plan.without?.hosts ?? []).filter(host => observation.unreachable.has(host))
}
