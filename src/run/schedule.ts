import { checkHolds } from '../plan/check.ts'
import { findBrokenQuorums } from '../plan/majority.ts'
import { canRunConcurrently, listStepHosts, listExclusiveResources } from '../plan/order.ts'
import type { Check, HostName, Plan, Step, StepId } from '../plan/step.ts'
import type { HeldStep } from './event.ts'
import { type Run, attemptKey } from './fold.ts'
import type { FactCache } from './factCache.ts'

/** Lists the quorums that the playbook allows to lose their majority, for the `run-started` event. */
export function listQuorumOverrides({ quorums }: Plan): {
  readonly overrides?: readonly { readonly quorum: string; readonly reason: string }[]
} {
  const overrides = quorums.flatMap(({ name, mayBreak }) =>
    mayBreak === undefined ? [] : [{ quorum: name, reason: mayBreak }],
  )
  return overrides.length === 0 ? {} : { overrides }
}

export function areNeedsDone(needs: readonly StepId[], run: Run): boolean {
  return needs.every(need => run.steps.get(need)?.state === 'done')
}

/** True if no running step uses one of this step's hosts or holds the same named lock (lane). */
export function areHostsAndLaneFree(step: Step, activeSteps: readonly Step[]): boolean {
  const hosts = listStepHosts(step)
  return activeSteps.every(
    other =>
      (other.lane === undefined || other.lane !== step.lane) &&
      (canRunConcurrently(step, other) || !listStepHosts(other).some(host => hosts.includes(host))),
  )
}

/**
 * Sorts steps by critical path: a step comes first if more work depends on it.
 * Steps that share a host or a named lock (lane), or that affect a quorum, keep their plan order.
 */
export function sortByCriticalPath(steps: readonly Step[]): readonly Step[] {
  /** Length in seconds of the longest chain of work that starts with each step. */
  const secondsToEndByStep = new Map<Step, number>()
  const secondsAfterStep = new Map<StepId, number>()
  const secondsAfterResource = new Map<string, number>()
  for (const step of steps.toReversed()) {
    const resources = [...listExclusiveResources(step), ...(step.during.length > 0 ? ['majority'] : [])]
    const secondsAfter = Math.max(
      secondsAfterStep.get(step.id) ?? 0,
      ...resources.map(resource => secondsAfterResource.get(resource) ?? 0),
    )
    const seconds = secondsAfter + step.takes.p50Seconds
    secondsToEndByStep.set(step, seconds)
    for (const need of step.needs)
      secondsAfterStep.set(need, Math.max(secondsAfterStep.get(need) ?? 0, seconds))
    for (const resource of resources) secondsAfterResource.set(resource, seconds)
  }
  return steps.toSorted((a, b) => (secondsToEndByStep.get(b) ?? 0) - (secondsToEndByStep.get(a) ?? 0))
}

/** Tracks the steps with an unknown outcome, which may still be running on their hosts. */
export interface InDoubtTracker {
  /**
   * Returns the steps with an unknown outcome that may block this step.
   * Of those that only block their own host, returns at most one per host, because a crash can leave thousands.
   */
  beside(step: Step): readonly Step[]
  /** Stops tracking a step, because the scheduler has started it. */
  resolve(step: Step): void
}

/**
 * @param steps all steps with an unknown outcome, in start order
 * @param waiting live map of all steps that have not started, including `steps`, in the same order
 */
export function trackStepsInDoubt(steps: Iterable<Step>, waiting: ReadonlyMap<StepId, Step>): InDoubtTracker {
  const open = new Set(steps)
  const position = new Map([...open].map((step, i) => [step, i]))
  const onHost = new Map<HostName, Set<Step>>()
  for (const step of open)
    for (const host of listStepHosts(step)) onHost.set(host, (onHost.get(host) ?? new Set()).add(step))
  /** Steps that hold a named lock (lane) or affect a quorum, and so can block steps on other hosts. */
  const clusterWide = new Set([...open].filter(step => step.lane !== undefined || step.during.length > 0))
  /**
   * Returns a predicate: true if another unresolved step on the same host must let this step go first.
   * Steps of one batch are resolved in order.
   * If the batch depends on this step, this step goes first, which avoids a deadlock.
   */
  const yieldsTo = (step: Step): ((other: Step) => boolean) => {
    const at = position.get(step)
    if (open.has(step) && at !== undefined)
      return other => other === step || (other.host === step.host && (position.get(other) ?? 0) > at)
    const [first] = onHost.get(step.host) ?? []
    const areBehind = first !== undefined && comesAfter(first, step)
    return other => areBehind && other.host === step.host
  }
  /** True if `other` depends on `step`, directly or transitively. */
  const comesAfter = (other: Step, step: Step): boolean => {
    if (!other.needs.some(need => need === step.id || waiting.has(need))) return false
    const dependents = new Set([step.id])
    for (const { id, needs } of waiting.values()) {
      if (needs.some(need => dependents.has(need))) dependents.add(id)
      if (id === other.id) break
    }
    return dependents.has(other.id)
  }
  return {
    beside(step) {
      if (open.size === 0) return []
      const yields = yieldsTo(step)
      const blockers = [...clusterWide].filter(other => !yields(other))
      for (const host of listStepHosts(step))
        for (const other of onHost.get(host) ?? []) {
          if (yields(other) || canRunConcurrently(other, step)) continue
          blockers.push(other)
          break
        }
      return blockers
    },
    resolve(step) {
      open.delete(step)
      clusterWide.delete(step)
      for (const host of listStepHosts(step)) onHost.get(host)?.delete(step)
    },
  }
}

/**
 * Returns the steps that never started because they were queued in a batch after this unfinished step.
 * If this step has success checks, the host may have skipped it and continued.
 * Only steps that are safe to repeat are returned then.
 */
export function findUnstartedBatchSteps(step: Step, plan: Plan, run: Run): readonly StepId[] {
  const unstarted: StepId[] = []
  let previousKey = attemptKey(step.id, run.steps.get(step.id)?.attempt ?? 0)
  for (const candidate of plan.steps) {
    const state = run.steps.get(candidate.id)
    if (state?.state !== 'in-doubt' || state.behind !== previousKey) continue
    previousKey = attemptKey(candidate.id, state.attempt)
    if (step.opaque === true || candidate.inDoubt === 'repeat') unstarted.push(candidate.id)
  }
  return unstarted
}

/** Maximum number of steps whose checks are prefetched in one query. */
const MAX_PREFETCHED_STEPS = 32

/**
 * Returns a function that lists the checks of later steps to prefetch together with a step's own checks.
 * A change invalidates cached results, so even satisfied steps must be checked again.
 * Prefetching skips steps that depend on a pending change, since their results would be stale.
 */
export function createGoalPrefetcher({
  steps,
}: Plan): (first: Step, run: Run, cache: Pick<FactCache, 'latest' | 'isFresh'>) => readonly Check[] {
  const byId = new Map(steps.map(step => [step.id, step]))
  const onHost = new Map<HostName, Step[]>()
  for (const step of steps) {
    const hostSteps = onHost.get(step.host)
    if (hostSteps === undefined) onHost.set(step.host, [step])
    else hostSteps.push(step)
  }
  return (first, run, cache) => {
    const facts = cache.latest()
    const seemsDone = (id: StepId): boolean => {
      const state = run.steps.get(id)?.state
      const goal = byId.get(id)?.goal ?? []
      return (
        state === 'done' ||
        (state === 'waiting' && goal.length > 0 && goal.every(check => checkHolds(check, facts)))
      )
    }
    const followers: Step[] = []
    for (const step of seemsDone(first.id) ? (onHost.get(first.host) ?? []) : []) {
      const { id, needs, goal } = step
      if (step === first || run.steps.get(id)?.state !== 'waiting' || !seemsDone(id)) continue
      if (needs.every(seemsDone) && !cache.isFresh(goal)) followers.push(step)
      if (followers.length === MAX_PREFETCHED_STEPS) break
    }
    return followers.flatMap(({ goal }) => goal.filter(({ host }) => host === first.host))
  }
}

/**
 * Returns the membership and health checks of the quorums that are blocking steps, so that their members can be
 * recounted.
 */
export function listVoterChecks({ quorums }: Plan, held: readonly HeldStep[]): readonly Check[] {
  const names = new Set(held.map(({ quorum }) => quorum))
  return quorums
    .filter(({ name }) => names.has(name))
    .flatMap(({ voters }) => voters.flatMap(({ member, up }) => [member, up]))
}

/**
 * Returns the first quorum that this step would break or weaken further, given the active steps. Returns undefined if
 * the step may start. Empty quorums are ignored. A healthy group of one or two can never spare a member, so one
 * member at a time may go down; the plan warns about that.
 */
export function findQuorumBlockingStep(
  step: Step,
  activeSteps: readonly Step[],
  plan: Plan,
  cache: Pick<FactCache, 'latest' | 'isFresh'>,
): HeldStep | undefined {
  const facts = cache.latest()
  const isNoOp =
    step.goal.length > 0 && cache.isFresh(step.goal) && step.goal.every(check => checkHolds(check, facts))
  if (isNoOp) return undefined
  const outagesOfActiveSteps = activeSteps.flatMap(other => other.during)
  const atRisk = findBrokenQuorums(step, outagesOfActiveSteps, plan.quorums, facts).find(
    // A step that is allowed to break a quorum must not overlap with other disruptive steps.
    ({ quorum }) => quorum.mayBreak === undefined || outagesOfActiveSteps.length > 0,
  )
  return atRisk && { step: step.id, quorum: atRisk.quorum.name, up: atRisk.up, members: atRisk.members }
}
