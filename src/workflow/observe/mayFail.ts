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

/** Removes the unreachable hosts from the plan, if the playbook allows that many hosts to fail (`mayFail`). */
export function excludeUnreachableHostsThatMayFail(observed: Observation): Observation {
  const unreachable = [...observed.unreachable.keys()].sort()
  const hasWork = (step: Step): boolean => !step.barrier && !isGoalMet(step, observed.facts)
  const failingSteps = observed.plan.steps.filter(step => unreachable.includes(step.host) && hasWork(step))
  if (failingSteps.length === 0) return observed
  const failureTally = new FailedHosts()
  for (const step of failingSteps) if (!failureTally.tolerates(step)) return observed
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
