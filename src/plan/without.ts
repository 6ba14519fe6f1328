import { checkHolds } from './check.ts'
import { factKey, type Facts } from './fact.ts'
import type { RulePage } from './finding.ts'
import { comesFromPlaybook } from './only.ts'
import type { Check, HostName, Plan, Quorum, Step, StepId } from './step.ts'

export const withoutPages: readonly RulePage[] = [
  {
    code: 'RB0860',
    severity: 'warning',
    title: 'Hosts are left out',
    why: 'runbook leaves out hosts that you excluded with `--without` or `--only`. A backup also leaves out unreachable hosts that it does not need. These hosts are not contacted or changed, and quorum checks count them as down.',
    fix: 'When they are back, run the same command without `--without` or `--only`: it does the rest.',
  },
  {
    code: 'RB0861',
    severity: 'error',
    title: 'Without the excluded hosts, the cluster could lose its quorum',
    why: 'Without the hosts that were left out, too few cluster members remain for a quorum. Changing a cluster that has no quorum can lose data.',
    fix: 'Bring back enough of the hosts, or first remove those that are gone for good from the playbook (`absent:`), in a plan of its own.',
  },
]

/** A quorum that has no majority without the excluded hosts, together with a planned step that would still disturb it. */
export interface EndangeredQuorum {
  readonly quorum: string
  /** The highest number of voters that can be up. */
  readonly up: number
  readonly voters: number
  readonly step: StepId
}

/** The part of a plan that can run while some hosts are excluded. */
export interface ReducedPlan {
  /** The plan keeps all its hosts and quorums. Its `without` lists the skipped steps and the reasons. */
  readonly plan: Plan
  /** If this list is not empty, the plan must be refused. */
  readonly endangered: readonly EndangeredQuorum[]
}

/**
 * Removes the steps that need the excluded hosts. Pure.
 *
 * A step needs a host if it runs there, queries it or names it in a check. Dependents of a removed step are removed too, unless
 * their goal is already met or the same work continues on other hosts. Quorums keep all their voters, and excluded hosts count
 * as down.
 */
export function planWithoutHosts(plan: Plan, excluded: readonly HostName[], facts: Facts): ReducedPlan {
  const { only } = plan
  if (excluded.length === 0 && only === undefined) return { plan, endangered: [] }
  // With `--only`, user-defined steps may still contact an unselected host, such as a balancer.
  // Built-in steps treat it as excluded.
  const excludedForProducts =
    only === undefined
      ? excluded
      : Object.keys(plan.hosts).filter(host => excluded.includes(host) || !only.hosts.includes(host))
  const [needsOut, needsBeyond] = [
    createExcludedHostDependencyFinder(plan, excluded),
    createExcludedHostDependencyFinder(plan, excludedForProducts),
  ]
  const needs = (step: Step): string | undefined => (comesFromPlaybook(step) ? needsOut : needsBeyond)(step)
  /**
   * True if an already satisfied step can be dropped from the plan, because verifying it again would need an
   * excluded host.
   */
  const needsNoRecheck = (step: Step): boolean =>
    excluded.includes(step.host) ||
    (only !== undefined &&
      !comesFromPlaybook(step) &&
      (excludedForProducts.includes(step.host) || step.during.length > 0))
  const isMet = (step: Step): boolean =>
    step.goal.length > 0 && step.goal.every(check => checkHolds(check, facts))
  const reasons = new Map(plan.steps.map(step => [step.id, isMet(step) ? undefined : needs(step)]))
  /** For each step id prefix, the number of steps that can run without the excluded hosts. */
  const runnableCounts = new Map<string, number>()
  for (const step of plan.steps)
    if (reasons.get(step.id) === undefined)
      runnableCounts.set(stepIdPrefix(step), (runnableCounts.get(stepIdPrefix(step)) ?? 0) + 1)
  const left = new Map<StepId, string>()
  /** Steps that others must no longer depend on, each mapped to the dependencies to use instead. */
  const bypassed = new Map<StepId, readonly StepId[]>()
  /**
   * Built-in steps skipped because of `--only`.
   * User-defined steps do not wait for them, and rely on their own preconditions.
   */
  const ignored = new Map<StepId, readonly StepId[]>()
  const steps: Step[] = []
  for (const step of plan.steps) {
    const direct = step.needs.flatMap(need => bypassed.get(need) ?? [need])
    const transitive = direct.flatMap(need => ignored.get(need) ?? [need])
    const dependencies = [...new Set(comesFromPlaybook(step) ? transitive : direct)]
    const blocker = dependencies.find(need => left.has(need))
    if (step.barrier) {
      steps.push({ ...step, needs: dependencies.filter(need => !left.has(need)) })
      if (blocker !== undefined) bypassed.set(step.id, [step.id, blocker])
      continue
    }
    if (isMet(step) && needsNoRecheck(step)) {
      bypassed.set(step.id, dependencies)
      continue
    }
    const reason =
      reasons.get(step.id) ?? (blocker === undefined || isMet(step) ? undefined : `needs ${blocker}`)
    if (reason === undefined) {
      steps.push({ ...step, needs: dependencies.filter(need => !left.has(need)) })
      // This step comes after a skipped step, so its dependents must inherit the dependency on the skipped step.
      if (blocker !== undefined) bypassed.set(step.id, [step.id, blocker])
      continue
    }
    left.set(step.id, reason)
    if (only !== undefined && !comesFromPlaybook(step)) ignored.set(step.id, transitive)
    const others =
      (runnableCounts.get(stepIdPrefix(step)) ?? 0) - (reasons.get(step.id) === undefined ? 1 : 0)
    if (others > 0 && blocker === undefined) bypassed.set(step.id, dependencies)
  }
  const byId = new Map(plan.steps.map(step => [step.id, step]))
  const undone = [...left].flatMap(([id, why]) => {
    const { title = id, host = '' } = byId.get(id) ?? {}
    return only === undefined || only.hosts.includes(host) ? [{ step: id, title, why }] : []
  })
  const before = plan.without ?? { hosts: [], left: [] }
  const without = {
    hosts: [...new Set([...before.hosts, ...excluded])].sort(),
    left: [...before.left, ...undone],
  }
  return {
    plan: { ...plan, without, steps: countExcludedHostsAsFailures(plan, steps, excluded) },
    endangered: plan.quorums.flatMap(quorum => {
      const changing = steps.filter(step => !isMet(step))
      if (only === undefined) return findEndangeredQuorum(quorum, changing, excluded)
      const byPlaybookSteps = findEndangeredQuorum(quorum, changing.filter(comesFromPlaybook), excluded)
      const others = changing.filter(step => !comesFromPlaybook(step))
      return byPlaybookSteps.length > 0
        ? byPlaybookSteps
        : findEndangeredQuorum(quorum, others, excludedForProducts)
    }),
  }
}

/** Counts excluded hosts against each group's `mayFail` limit. */
function countExcludedHostsAsFailures(
  plan: Plan,
  steps: readonly Step[],
  excluded: readonly HostName[],
): readonly Step[] {
  const excludedByGroup = new Map<string, Set<HostName>>()
  for (const { host, mayFail } of plan.steps)
    if (mayFail !== undefined && excluded.includes(host))
      excludedByGroup.set(mayFail.group, (excludedByGroup.get(mayFail.group) ?? new Set()).add(host))
  if (excludedByGroup.size === 0) return steps
  return steps.map(step => {
    const { mayFail } = step
    if (mayFail === undefined) return step
    const hosts = Math.max(0, mayFail.hosts - (excludedByGroup.get(mayFail.group)?.size ?? 0))
    return { ...step, mayFail: { ...mayFail, hosts } }
  })
}

/** Returns a function that explains why a step needs an excluded host, or returns undefined if it does not. */
export function createExcludedHostDependencyFinder(
  plan: Plan,
  excluded: readonly HostName[],
): (step: Step) => string | undefined {
  const names = new Set([
    ...excluded,
    ...plan.quorums.flatMap(quorum => listMemberIdsOfExcludedVoters(quorum, excluded)),
  ])
  return step => {
    const host = [step.host, ...listOpHosts(step)].find(name => excluded.includes(name))
    if (host !== undefined) return `runs on ${host}`
    const check = [...step.requires, ...step.goal, ...listAwaitedChecks(step)].find(candidate =>
      mentionsAnyName(candidate, names),
    )
    if (check !== undefined) return `asks about ${findMentionedName(check, names) ?? ''} (${check.fact})`
    return undefined
  }
}

/** Returns 'web.join' for 'web.join@web-2'. Unlike the kind, this prefix does not depend on the host's state. */
function stepIdPrefix({ id }: Step): string {
  return id.split('@')[0] ?? id
}

/**
 * Returns the member ids of the quorum's excluded hosts.
 * An id is a key that appears in only one member's membership check.
 */
function listMemberIdsOfExcludedVoters({ voters }: Quorum, excluded: readonly HostName[]): readonly string[] {
  if (voters.length < 2) return []
  const listExpectedKeys = ({ is }: Check): readonly string[] =>
    typeof is === 'object' && is !== null && !Array.isArray(is) ? Object.keys(is) : []
  return voters
    .filter(voter => excluded.includes(voter.member.host))
    .flatMap(voter =>
      listExpectedKeys(voter.member).filter(key =>
        voters.every(other => other === voter || !listExpectedKeys(other.member).includes(key)),
      ),
    )
}

function findEndangeredQuorum(
  quorum: Quorum,
  steps: readonly Step[],
  excluded: readonly HostName[],
): readonly EndangeredQuorum[] {
  const voters = quorum.voters.length
  const up = quorum.voters.filter(
    ({ member, up: check }) => !excluded.includes(member.host) && !excluded.includes(check.host),
  ).length
  if (up === voters || up >= Math.floor(voters / 2) + 1) return []
  const keys = new Set(quorum.voters.flatMap(({ member, up: check }) => [factKey(member), factKey(check)]))
  const step = steps.find(candidate =>
    [...candidate.goal, ...candidate.during].some(check => keys.has(factKey(check))),
  )
  return step === undefined ? [] : [{ quorum: quorum.name, up, voters, step: step.id }]
}

function listAwaitedChecks(step: Step): readonly Check[] {
  return step.run.flatMap(op => ('await' in op ? op.await : []))
}

/** Returns the hosts that a step's operations run on, or read run-time values from. */
function listOpHosts(step: Step): readonly HostName[] {
  const hosts: HostName[] = []
  const visit = (value: unknown): void => {
    if (Array.isArray(value)) value.forEach(visit)
    else if (typeof value === 'object' && value !== null) {
      if ('fact' in value && 'host' in value && typeof value.host === 'string') hosts.push(value.host)
      Object.values(value).forEach(visit)
    }
  }
  for (const op of step.run) {
    if ('await' in op || 'ask' in op) continue
    if (op.on !== undefined) hosts.push(op.on)
    visit(op)
  }
  return hosts
}

function mentionsAnyName(check: Check, names: ReadonlySet<string>): boolean {
  return findMentionedName(check, names) !== undefined
}

function findMentionedName({ host, args, is }: Check, names: ReadonlySet<string>): string | undefined {
  const find = (value: unknown): string | undefined => {
    if (typeof value === 'string') return names.has(value) ? value : undefined
    if (typeof value !== 'object' || value === null) return undefined
    const keys = Array.isArray(value) ? [] : Object.keys(value)
    return [...keys, ...(Object.values(value) as unknown[])].map(find).find(name => name !== undefined)
  }
  return find([host, args, is])
}
