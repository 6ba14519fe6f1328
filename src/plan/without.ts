import { isObject, isGoalMet } from './check.ts'
import { visitNestedObjects } from './collections.ts'
import { factKey, type Facts } from './fact.ts'
import { comesFromPlaybook } from './only.ts'
import { countNeededMembers } from './quorum.ts'
import type { Check, HostName, Plan, Quorum, Step, StepId, Voter } from './step.ts'
import { getWorkOfId } from './stepId.ts'

/** A quorum that a step would put at risk, because it has no majority without the excluded hosts. */
export interface EndangeredQuorum {
  readonly quorum: string
  /** Number of quorum members that remain after the excluded hosts are subtracted. */
  readonly up: number
  readonly voters: number
  readonly step: StepId
}

export interface ReducedPlan {
  /** The plan after removing the steps that need an excluded host. The field `without` lists each removed step and the reason. */
  readonly plan: Plan
  /** The quorums that the plan would put at risk. If this list is not empty, the plan must be refused. */
  readonly endangered: readonly EndangeredQuorum[]
  /** For steps that were removed only because a dependency was removed: maps the step's id to the id of that dependency. */
  readonly blockers: ReadonlyMap<StepId, StepId>
}

/**
 * Returns the plan without the steps that need an excluded host.
 * Steps that depend on a removed step are removed too, with two exceptions:
 * - The dependent step has nothing to do.
 * - The removed step still runs on other hosts.
 * Excluded hosts remain quorum members and count as down.
 */
export function planWithoutHosts(plan: Plan, excluded: readonly HostName[], facts: Facts): ReducedPlan {
  const { only } = plan
  const blockers = new Map<StepId, StepId>()
  if (excluded.length === 0 && only === undefined) return { plan, endangered: [], blockers }
  // Built-in steps must also avoid the hosts outside `--only`. User-defined steps may still contact those hosts.
  const excludedForProducts =
    only === undefined
      ? excluded
      : Object.keys(plan.hosts).filter(host => excluded.includes(host) || !only.hosts.includes(host))
  const blocksPlaybookStep = createExcludedHostDependencyFinder(plan, excluded)
  const blocksProductStep = createExcludedHostDependencyFinder(plan, excludedForProducts)
  const findSkipReason = (step: Step): string | undefined =>
    comesFromPlaybook(step) ? blocksPlaybookStep(step) : blocksProductStep(step)
  /**
   * True if a step with nothing to do can be dropped. Normally it is verified again at run time, but that is impossible if it
   * involves an excluded host.
   */
  const needsNoRecheck = (step: Step): boolean =>
    excluded.includes(step.host) ||
    (only !== undefined &&
      !comesFromPlaybook(step) &&
      (excludedForProducts.includes(step.host) || step.during.length > 0))
  /**
   * True if the step would take a member down and then wait for a peer on an excluded host. We never treat such a step as done,
   * because an earlier step may still trigger it, as with a restart.
   */
  const awaitsExcludedPeer = (step: Step): boolean =>
    comesFromPlaybook(step) &&
    step.during.length > 0 &&
    listAwaitedChecks(step).some(({ host }) => host !== step.host && excluded.includes(host))
  const isMet = (step: Step): boolean => isGoalMet(step, facts) && !awaitsExcludedPeer(step)
  const reasons = new Map(plan.steps.map(step => [step.id, isMet(step) ? undefined : findSkipReason(step)]))
  const runnableSteps = plan.steps.filter(step => reasons.get(step.id) === undefined)
  const runnableByPrefix = Map.groupBy(runnableSteps, ({ id }) => getWorkOfId(id))
  const skipped = new Map<StepId, string>()
  /** For each removed step: the steps that replace it as a dependency. */
  const bypassed = new Map<StepId, readonly StepId[]>()
  /** Built-in steps that `--only` skips. User-defined steps run without waiting for them. */
  const ignored = new Map<StepId, readonly StepId[]>()
  const steps: Step[] = []
  for (const step of plan.steps) {
    const direct = step.needs.flatMap(need => bypassed.get(need) ?? [need])
    const transitive = direct.flatMap(need => ignored.get(need) ?? [need])
    const dependencies = [...new Set(comesFromPlaybook(step) ? transitive : direct)]
    const blocker = dependencies.find(need => skipped.has(need))
    if (!step.barrier && isMet(step) && needsNoRecheck(step)) {
      bypassed.set(step.id, dependencies)
      continue
    }
    const reason =
      reasons.get(step.id) ?? (blocker === undefined || isMet(step) ? undefined : `needs ${blocker}`)
    if (step.barrier || reason === undefined) {
      steps.push({ ...step, needs: dependencies.filter(need => !skipped.has(need)) })
      // This step stays, although one of its dependencies was skipped. Pass that dependency on, so that later steps are blocked
      // by it.
      if (blocker !== undefined) bypassed.set(step.id, [step.id, blocker])
      continue
    }
    skipped.set(step.id, reason)
    if (blocker !== undefined && reasons.get(step.id) === undefined) blockers.set(step.id, blocker)
    if (only !== undefined && !comesFromPlaybook(step)) ignored.set(step.id, transitive)
    const runnableSiblings =
      (runnableByPrefix.get(getWorkOfId(step.id))?.length ?? 0) - (reasons.get(step.id) === undefined ? 1 : 0)
    if (runnableSiblings > 0 && blocker === undefined) bypassed.set(step.id, dependencies)
  }
  const without = summarizeExcludedHostsAndSkippedSteps(plan, excluded, skipped)
  const changing = steps.filter(step => !isMet(step))
  const endangered = plan.quorums.flatMap(quorum => {
    if (only === undefined) return findEndangeredQuorum(quorum, changing, excluded)
    const byPlaybookSteps = findEndangeredQuorum(quorum, changing.filter(comesFromPlaybook), excluded)
    if (byPlaybookSteps.length > 0) return byPlaybookSteps
    const productSteps = changing.filter(step => !comesFromPlaybook(step))
    return findEndangeredQuorum(quorum, productSteps, excludedForProducts)
  })
  return {
    plan: { ...plan, without, steps: subtractExcludedHostsFromFailureLimits(plan, steps, excluded) },
    endangered,
    blockers,
  }
}

function summarizeExcludedHostsAndSkippedSteps(
  { steps, only: selection, without: earlierExclusions }: Plan,
  excludedHosts: readonly HostName[],
  skipReasons: ReadonlyMap<StepId, string>,
): NonNullable<Plan['without']> {
  const skippedSteps = steps.flatMap(({ id, title, host }) => {
    const reason = skipReasons.get(id)
    const isSelected = selection === undefined || selection.hosts.includes(host)
    return reason !== undefined && isSelected ? [{ step: id, title, why: reason }] : []
  })
  const hosts = [...new Set([...(earlierExclusions?.hosts ?? []), ...excludedHosts])].sort()
  return { hosts, left: [...(earlierExclusions?.left ?? []), ...skippedSteps] }
}

function subtractExcludedHostsFromFailureLimits(
  plan: Plan,
  steps: readonly Step[],
  excludedHosts: readonly HostName[],
): readonly Step[] {
  const excludedByGroup = new Map<string, Set<HostName>>()
  for (const { host, mayFail } of plan.steps)
    if (mayFail !== undefined && excludedHosts.includes(host))
      excludedByGroup.set(mayFail.group, (excludedByGroup.get(mayFail.group) ?? new Set()).add(host))
  if (excludedByGroup.size === 0) return steps
  return steps.map(step => {
    const { mayFail } = step
    if (mayFail === undefined) return step
    const remainingFailures = Math.max(0, mayFail.hosts - (excludedByGroup.get(mayFail.group)?.size ?? 0))
    return { ...step, mayFail: { ...mayFail, hosts: remainingFailures } }
  })
}

/** Returns a function that tells why a step needs an excluded host. That function returns undefined if the step needs none. */
export function createExcludedHostDependencyFinder(
  plan: Plan,
  excluded: readonly HostName[],
): (step: Step) => string | undefined {
  const nodeIds = plan.quorums.flatMap(quorum => listNodeIdsOfExcludedMembers(quorum, excluded))
  const names = new Set([...excluded, ...nodeIds])
  return step => {
    const host = [step.host, ...listHostsUsedByOperations(step)].find(name => excluded.includes(name))
    if (host !== undefined) return `runs on ${host}`
    for (const check of [...step.requires, ...step.goal, ...listAwaitedChecks(step)]) {
      const name = findNameMentionedInCheck(check, names)
      if (name !== undefined) return `asks about ${name} (${check.fact})`
    }
    return undefined
  }
}

/**
 * Returns the node ids of the excluded cluster members. We infer an id from the member's membership check, as the key that no
 * other member's check expects.
 */
function listNodeIdsOfExcludedMembers(quorum: Quorum, excluded: readonly HostName[]): readonly string[] {
  const voters = [...quorum.voters, ...(quorum.outsiders ?? [])]
  const excludedVoters = voters.filter(voter => excluded.includes(voter.member.host))
  return excludedVoters.flatMap(voter => inferNodeIds(voter, voters))
}

function inferNodeIds(voter: Voter, allVoters: readonly Voter[]): readonly string[] {
  if (allVoters.length <= 1) return []
  const keysOfOthers = allVoters.filter(other => other !== voter).flatMap(listKeysOfMembershipCheck)
  const identifiesThisVoter = (key: string): boolean => !keysOfOthers.includes(key)
  return listKeysOfMembershipCheck(voter).filter(identifiesThisVoter)
}

function listKeysOfMembershipCheck({ member: check }: Voter): readonly string[] {
  return isObject(check.is) ? Object.keys(check.is) : []
}

function findEndangeredQuorum(
  quorum: Quorum,
  steps: readonly Step[],
  excluded: readonly HostName[],
): readonly EndangeredQuorum[] {
  const voterCount = quorum.voters.length
  const remainingCount = quorum.voters.filter(
    ({ member, up: check }) => !excluded.includes(member.host) && !excluded.includes(check.host),
  ).length
  if (remainingCount === voterCount || remainingCount >= countNeededMembers(quorum, voterCount)) return []
  const quorumFactKeys = new Set(quorum.voters.flatMap(({ member, up }) => [factKey(member), factKey(up)]))
  const disturbingStep = steps.find(candidate =>
    [...candidate.goal, ...candidate.during].some(check => quorumFactKeys.has(factKey(check))),
  )
  if (disturbingStep === undefined) return []
  return [{ quorum: quorum.name, up: remainingCount, voters: voterCount, step: disturbingStep.id }]
}

function listAwaitedChecks(step: Step): readonly Check[] {
  return step.run.flatMap(op => ('await' in op ? op.await : []))
}

function listHostsUsedByOperations(step: Step): readonly HostName[] {
  const hosts: HostName[] = []
  for (const op of step.run) {
    if ('await' in op || 'ask' in op) continue
    if (op.on !== undefined) hosts.push(op.on)
    visitNestedObjects(op, value => {
      if ('fact' in value && 'host' in value && typeof value.host === 'string') hosts.push(value.host)
    })
  }
  return hosts
}

function findNameMentionedInCheck(
  { host, args, is: expected }: Check,
  names: ReadonlySet<string>,
): string | undefined {
  const find = (value: unknown): string | undefined => {
    if (typeof value === 'string') return names.has(value) ? value : undefined
    if (typeof value !== 'object' || value === null) return undefined
    const keys = Array.isArray(value) ? [] : Object.keys(value)
    return [...keys, ...(Object.values(value) as unknown[])].map(find).find(name => name !== undefined)
  }
  return find([host, args, expected])
}
