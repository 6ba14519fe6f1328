import { checkHolds } from '../plan/check.ts'
import { findBrokenQuorums } from '../plan/majority.ts'
import { canRunConcurrently, listStepHosts, listExclusiveResources } from '../plan/order.ts'
import type { Check, HostName, Plan, Quorum, Step, StepId } from '../plan/step.ts'
import type { HeldStep } from './event.ts'
import { type Run, attemptKey } from './fold.ts'
import type { FactCache } from './factCache.ts'
import { isGoalKnownToHold } from './runStep.ts'

export function areHostsAndLaneFree(step: Step, activeSteps: readonly Step[]): boolean {
  const hosts = listStepHosts(step)
  const sharesLock = (other: Step): boolean => other.lane !== undefined && other.lane === step.lane
  const competesForHost = (other: Step): boolean =>
    !canRunConcurrently(step, other) && listStepHosts(other).some(host => hosts.includes(host))
  return !activeSteps.some(other => sharesLock(other) || competesForHost(other))
}

/**
 * Sorts steps by critical path: a step comes first if more work depends on it.
 * Steps that share a host or a named lock (lane), or that affect a quorum, keep their plan order.
 */
export function sortByCriticalPath(steps: readonly Step[]): readonly Step[] {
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
   * Lists the interrupted steps that may still be running and could conflict with `step`.
   * For speed, the list may be incomplete, because one conflict is enough to block `step`.
   */
  listPossibleConflicts(step: Step): readonly Step[]
  resolve(step: Step): void
}

/** Creates a tracker for interrupted steps, given in start order. `waiting` is a live view of the unstarted steps. */
export function trackStepsInDoubt(steps: Iterable<Step>, waiting: ReadonlyMap<StepId, Step>): InDoubtTracker {
  const unresolved = new Set(steps)
  const position = new Map([...unresolved].map((step, i) => [step, i]))
  const onHost = new Map<HostName, Set<Step>>()
  for (const step of unresolved)
    for (const host of listStepHosts(step)) onHost.set(host, (onHost.get(host) ?? new Set()).add(step))
  /** Steps that can block steps on other hosts, because they hold a named lock (`lane`) or take a cluster member down. */
  const clusterWide = new Set(
    [...unresolved].filter(step => step.lane !== undefined || step.during.length > 0),
  )
  /**
   * Returns a function that tells whether an interrupted step has to run after `step`, because it depends on `step` or comes
   * later on the same host. If `step` waited for such a step, the run would deadlock.
   */
  const createMustRunAfterTest = (step: Step): ((other: Step) => boolean) => {
    const stepPosition = position.get(step)
    if (unresolved.has(step) && stepPosition !== undefined)
      return other =>
        other.host === step.host
          ? (position.get(other) ?? 0) >= stepPosition
          : dependsTransitivelyOn(other, step)
    const [first] = onHost.get(step.host) ?? []
    const areBehind = first !== undefined && dependsTransitivelyOn(first, step)
    return other => (other.host === step.host ? areBehind : dependsTransitivelyOn(other, step))
  }
  const dependsTransitivelyOn = (other: Step, step: Step): boolean => {
    if (!other.needs.some(need => need === step.id || waiting.has(need))) return false
    const dependents = new Set([step.id])
    for (const { id, needs } of waiting.values()) {
      if (needs.some(need => dependents.has(need))) dependents.add(id)
      if (id === other.id) break
    }
    return dependents.has(other.id)
  }
  return {
    listPossibleConflicts(step) {
      if (unresolved.size === 0) return []
      const mustRunAfterStep = createMustRunAfterTest(step)
      const blockers = [...clusterWide].filter(other => !mustRunAfterStep(other))
      for (const host of listStepHosts(step))
        for (const other of onHost.get(host) ?? []) {
          if (mustRunAfterStep(other) || canRunConcurrently(other, step)) continue
          blockers.push(other)
          break
        }
      return blockers
    },
    resolve(step) {
      unresolved.delete(step)
      clusterWide.delete(step)
      for (const host of listStepHosts(step)) onHost.get(host)?.delete(step)
    },
  }
}

/**
 * After a multi-step job was interrupted at `unfinishedStep`, returns the job's later steps that are safe to start again.
 * A host may skip a step that has checks, so the later steps may already have run. Only idempotent steps are safe in that case.
 */
export function findLaterSequenceStepsSafeToRestart(
  unfinishedStep: Step,
  plan: Plan,
  run: Run,
): readonly StepId[] {
  const { opaque: hasNoChecksToSkipIt } = unfinishedStep
  const wereLaterStepsNeverReached = hasNoChecksToSkipIt === true
  const safeToRestart: StepId[] = []
  let previousKey = attemptKey(unfinishedStep.id, run.steps.get(unfinishedStep.id)?.attempt ?? 0)
  for (const candidate of plan.steps) {
    const state = run.steps.get(candidate.id)
    const isNextInSequence = state?.state === 'in-doubt' && state.previousInSequence === previousKey
    if (!isNextInSequence) continue
    previousKey = attemptKey(candidate.id, state.attempt)
    const isIdempotent = candidate.inDoubt === 'repeat'
    if (wereLaterStepsNeverReached || isIdempotent) safeToRestart.push(candidate.id)
  }
  return safeToRestart
}

const MAX_PREFETCHED_STEPS = 32

/**
 * Creates a function that lists the checks of a host's upcoming steps.
 * These checks are sent along with the current step's checks, which saves a round trip for each step that needs no change.
 */
export function createGoalPrefetcher(
  steps: readonly Step[],
): (first: Step, run: Run, cache: FactCache) => readonly Check[] {
  const byId = new Map(steps.map(step => [step.id, step]))
  const onHost = Map.groupBy(steps, step => step.host)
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
    if (!seemsDone(first.id)) return []
    const laterSteps: Step[] = []
    for (const step of onHost.get(first.host) ?? []) {
      const { id, needs, goal } = step
      if (step === first || run.steps.get(id)?.state !== 'waiting' || !seemsDone(id)) continue
      if (needs.every(seemsDone) && !cache.isFresh(goal)) laterSteps.push(step)
      if (laterSteps.length === MAX_PREFETCHED_STEPS) break
    }
    return laterSteps.flatMap(({ goal }) => goal.filter(({ host }) => host === first.host))
  }
}

export function listVoterChecks(quorums: readonly Quorum[]): readonly Check[] {
  return quorums.flatMap(({ voters }) => voters.flatMap(({ member, up }) => [member, up]))
}

/**
 * Returns the first cluster quorum (majority of members) that this step would break, or undefined if the step may start.
 * A cluster of one or two members cannot keep its majority when a member goes down. If such a cluster is healthy, one member at a
 * time may go down anyway, and the plan warns about it.
 */
export function findQuorumThatStepWouldBreak(
  step: Step,
  activeSteps: readonly Step[],
  plan: Plan,
  cache: Pick<FactCache, 'latest' | 'isFresh'>,
): HeldStep | undefined {
  if (isGoalKnownToHold(step, cache)) return undefined
  const outagesOfActiveSteps = activeSteps.flatMap(other => other.during)
  // Even if the operator allows a loss of quorum (`mayBreak`), only one step at a time may take cluster members down.
  const isOnlyOutage = outagesOfActiveSteps.length === 0
  const isLossAccepted = ({ mayBreak }: Quorum): boolean => mayBreak !== undefined && isOnlyOutage
  const brokenQuorums = findBrokenQuorums(step, outagesOfActiveSteps, plan.quorums, cache.latest())
  const atRisk = brokenQuorums.find(({ quorum }) => !isLossAccepted(quorum))
  return atRisk && { step: step.id, quorum: atRisk.quorum.name, up: atRisk.up, members: atRisk.members }
}
