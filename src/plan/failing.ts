import { filterStepsKeepingDependencies } from './dependencies.ts'
import { comesFromPlaybook } from './only.ts'
import { isUndo } from './reversible.ts'
import type { HostName, Plan, Step, StepId } from './step.ts'
import { stepIdWithoutHost } from './stepId.ts'
import { createExcludedHostDependencyFinder } from './without.ts'
import { getTemplateId } from './itemValues.ts'

/** Returns an id that is the same for this step on every host. A loop's item is left out, since each host has its own items. */
export const getWork = (step: Step): string =>
  stepIdWithoutHost(step.isItem ? { ...step, id: getTemplateId(step.id) } : step)

/** Tracks the failed hosts of step groups that tolerate some failures (`mayFail`). */
export class FailedHosts {
  readonly #hostsByGroup = new Map<string, Set<HostName>>()

  /** Records a failed step. Returns true if its group is still within its failure limit. */
  tolerates({ host, mayFail }: Step): boolean {
    if (mayFail === undefined) return false
    const hosts = this.#hostsByGroup.get(mayFail.group) ?? new Set()
    this.#hostsByGroup.set(mayFail.group, hosts.add(host))
    return hosts.size <= mayFail.hosts
  }

  hosts(): readonly HostName[] {
    return [...new Set([...this.#hostsByGroup.values()].flatMap(hosts => [...hosts]))]
  }
}

/**
 * Returns the playbook steps that can still run after some hosts have failed.
 * - A step that needs a failed host is postponed to the next run.
 * - Steps that depend on it are postponed too, unless the same step also runs on a healthy host.
 * - Built-in steps are always postponed, because each relies on all earlier steps.
 * - In a rollback, every step on a healthy host can run.
 */
export function listContinuableSteps(
  plan: Plan,
  failedHosts: readonly HostName[],
  isDone: (step: StepId) => boolean,
): readonly Step[] {
  if (plan.steps.some(isUndo))
    return filterStepsKeepingDependencies(plan.steps, ({ host }) => !failedHosts.includes(host)).filter(
      ({ id }) => !isDone(id),
    )
  const needsFailedHost = createExcludedHostDependencyFinder(plan, failedHosts)
  const workOnOtherHosts = new Set(plan.steps.filter(({ host }) => !failedHosts.includes(host)).map(getWork))
  const postponed = new Set<StepId>()
  /** The dependencies of each postponed step. Steps that depended on the postponed step wait for these instead. */
  const bypassed = new Map<StepId, readonly StepId[]>()
  const continuable: Step[] = []
  for (const step of plan.steps) {
    if (isDone(step.id)) continue
    const dependencies = [...new Set(step.needs.flatMap(need => bypassed.get(need) ?? [need]))]
    const isBlocked = dependencies.some(need => postponed.has(need))
    const isPlaybookStep = step.barrier === true || comesFromPlaybook(step)
    if (!isBlocked && isPlaybookStep && (step.barrier === true || needsFailedHost(step) === undefined)) {
      continuable.push({ ...step, needs: dependencies })
      continue
    }
    postponed.add(step.id)
    if (!isBlocked && isPlaybookStep && workOnOtherHosts.has(getWork(step)))
      bypassed.set(step.id, dependencies)
  }
  return continuable
}
