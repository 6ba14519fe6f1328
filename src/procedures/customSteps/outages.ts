/** Finds out when the user's steps take cluster members down, by looking at the systemd units and packages that the steps touch. */
import type { SystemDependencies, Member } from '../../compile/member.ts'
import { checkHolds, contradictsExpectedJson } from '../../plan/check.ts'
import { getMember } from '../../plan/effects.ts'
import { factKey, type Facts } from '../../plan/fact.ts'
import { matchesAnyName } from '../../plan/namePatterns.ts'
import type { HostName, Step } from '../../plan/step.ts'
import type { Disruption, UnitEffect } from '../../steps/kinds/disruptions.ts'
import type { ExpandedEntry } from './expansion.ts'

/** The predicted state of the cluster when one of the user's steps begins, assuming that the earlier built-in steps succeed. */
export interface ExpectedCluster {
  readonly facts: Facts
  readonly membersByHost: ReadonlyMap<HostName, readonly Member[]>
}

export interface DisruptingStep {
  readonly step: Step
  readonly disruptions: readonly Disruption[]
  readonly expectedCluster: () => ExpectedCluster
  /** False if the plan finds nothing to do for the step. */
  readonly mayRun: () => boolean
}

/**
 * The downtime of the cluster members on one host. It spans a single step such as a restart, or all steps from a stop to a start.
 */
export interface Outage {
  readonly first: Step
  readonly mayRun: () => boolean
  readonly expectedCluster: ExpectedCluster
  readonly members: Set<Member>
  /** The steps that stop or restart a cluster member. */
  readonly causes: Step[]
  /** The step that ends the downtime. Absent if the plan leaves a cluster member stopped. */
  last?: Step
}

/** A host's downtime that no step has ended yet, with the systemd units that are still stopped. */
interface OpenOutage {
  readonly outage: Outage
  readonly stopped: Map<string, UnitEffect>
}

/** Finds the periods in which the steps take cluster members down. @param steps must be sorted so that dependencies come first */
export function findOutages(steps: readonly DisruptingStep[]): readonly Outage[] {
  const outages: Outage[] = []
  const ongoing = new Map<HostName, OpenOutage>()
  for (const disrupting of steps) {
    const { step, disruptions, mayRun } = disrupting
    const { outage, stopped }: OpenOutage = ongoing.get(step.host) ?? {
      outage: {
        first: step,
        mayRun,
        expectedCluster: disrupting.expectedCluster(),
        members: new Set<Member>(),
        causes: [],
      },
      stopped: new Map<string, UnitEffect>(),
    }
    const { facts: expected, membersByHost } = outage.expectedCluster
    for (const disruption of disruptions)
      for (const member of membersByHost.get(step.host) ?? []) {
        const { unit } = member.livesOn
        const effect = findEffectOnMember(disruption, disrupting, member, steps, expected)
        const isStop = effect === 'stop' || effect === 'disable'
        if (effect === undefined || (isStop && !mayRun())) continue
        if (isStop) stopped.set(unit, stopped.get(unit) === 'disable' ? 'disable' : effect)
        else if (effect !== 'try-restart' && (disruption.on !== 'host' || stopped.get(unit) !== 'disable'))
          stopped.delete(unit)
        if (effect === 'start') continue
        outage.members.add(member)
        if (!outage.causes.includes(step)) outage.causes.push(step)
      }
    if (outage.members.size === 0) continue
    if (outage.first === step) outages.push(outage)
    if (stopped.size > 0) ongoing.set(step.host, { outage, stopped })
    else {
      outage.last = step
      ongoing.delete(step.host)
    }
  }
  return outages
}

/**
 * Returns what a step does to a cluster member, such as stopping or restarting it. A stopped member is normally unaffected.
 * Starting it counts as a restart if the rest of its cluster is working.
 */
function findEffectOnMember(
  disruption: Disruption,
  step: DisruptingStep,
  { host, livesOn, running, isDownInLiveGroup }: Member,
  steps: readonly DisruptingStep[],
  expected: Facts,
): UnitEffect | undefined {
  const effect = findEffectOnMemberUnit(disruption, livesOn, expected)
  if (!contradictsExpectedJson(running.is, expected.get(factKey(running)))) return effect
  if (!isDownInLiveGroup || (effect !== 'start' && effect !== 'restart') || !step.mayRun()) return undefined
  // Playbooks often start a new member, then write its configuration, then restart it. The member can join its cluster only after
  // that restart, so ignore the first start.
  const restartsMember = (later: DisruptingStep): boolean =>
    later.step.host === host &&
    later.disruptions.some(
      one => one.on !== 'host' && findEffectOnMemberUnit(one, livesOn, expected) === 'restart',
    ) &&
    later.mayRun()
  return effect === 'start' && steps.slice(steps.indexOf(step) + 1).some(restartsMember)
    ? undefined
    : 'restart'
}

/**
 * Lists the steps that must start other members before this host may go down. This applies to a cluster that has lost its quorum.
 * Taking the host down too early could destroy the majority that has just been restored.
 */
export function listStartsOfStoppedPeers(
  { first, members, expectedCluster: { facts: expected, membersByHost } }: Outage,
  steps: readonly DisruptingStep[],
): readonly Step[] {
  const groups = [...members].flatMap(member => member.group ?? [])
  const ownGroupNames = groups.filter(group => group.isSetUpByCustomSteps).map(group => group.name)
  const isStoppedPeer = ({ host, group, running, isDownInLiveGroup }: Member): boolean =>
    host !== first.host &&
    ownGroupNames.includes(group?.name ?? '') &&
    !isDownInLiveGroup &&
    contradictsExpectedJson(running.is, expected.get(factKey(running)))
  const starts = steps.filter(({ step, disruptions, mayRun }) => {
    const stoppedPeers = membersByHost.get(step.host)?.filter(isStoppedPeer) ?? []
    const effects = stoppedPeers.flatMap(({ livesOn }) =>
      disruptions.map(disruption => findEffectOnMemberUnit(disruption, livesOn, expected)),
    )
    const isStart = effects.includes('start') || effects.includes('restart')
    return isStart && !step.cleanup && mayRun()
  })
  return starts.map(({ step }) => step)
}

/** True if a step explicitly starts or restarts the member's systemd unit. A reboot or a package upgrade does not count. */
export function startsUnitOf({ livesOn }: Member, disruption: Disruption): boolean {
  const effect = findEffectOnMemberUnit(disruption, livesOn, new Map())
  return disruption.on !== 'host' && 'unit' in disruption.on && (effect === 'start' || effect === 'restart')
}

/** True if the playbook's steps stop the member's systemd unit and do not start it again. */
export function isLeftStopped(entries: readonly ExpandedEntry[], { host, livesOn }: Member): boolean {
  const disruptionsOfHost = entries.flatMap(({ steps, disruptions }) => {
    const stepsOfHost = steps.filter(step => step.host === host && !step.cleanup)
    return stepsOfHost.flatMap(step => disruptions?.get(step.id) ?? [])
  })
  const effects = disruptionsOfHost.map(disruption => findEffectOnMemberUnit(disruption, livesOn, new Map()))
  const lastEffect = effects.findLast(effect => effect !== undefined && effect !== 'try-restart')
  return lastEffect === 'stop' || lastEffect === 'disable'
}

/**
 * Lists the hosts on which the playbook's steps may stop or restart a cluster member, without querying any host.
 * A package step counts only if it names a version, because other package steps usually change nothing.
 */
export function listHostsThatMayGoDown(
  entries: readonly ExpandedEntry[],
  members: readonly Member[],
): ReadonlySet<HostName> {
  const membersByHost = Map.groupBy(members, ({ host }) => host)
  const takesDown = (disruption: Disruption, host: HostName): boolean => {
    const { unless: skipCheck } = disruption
    const isUsuallySkipped = skipCheck !== undefined && getMember(skipCheck.is, 'version') === undefined
    if (isUsuallySkipped) return false
    const membersOfHost = membersByHost.get(host) ?? []
    const effects = membersOfHost.map(({ livesOn }) => findEffectOnMemberUnit(disruption, livesOn, new Map()))
    return effects.some(effect => effect !== undefined && effect !== 'start')
  }
  const steps = entries.flatMap(({ steps: all, disruptions }) =>
    all.filter(({ id, host }) => disruptions?.get(id)?.some(disruption => takesDown(disruption, host))),
  )
  return new Set(steps.map(({ host }) => host))
}

/**
 * Returns what a step does to the member's systemd unit. The step may act on a unit, a package or the whole host.
 * A reload counts as a restart. If the unit keeps serving during reloads, it counts as a start.
 */
function findEffectOnMemberUnit(
  disruption: Disruption,
  member: SystemDependencies,
  facts: Facts,
): UnitEffect | undefined {
  const { on: target, effect, unless: skipCheck } = disruption
  if (target === 'host') return effect
  if ('package' in target) {
    const matchesWildcard = target.package === '*' && member.packages.length > 0
    if (!matchesWildcard && !matchesAnyName(member.packages, target.package)) return undefined
    const isOutcomeUnknown = skipCheck === undefined || !facts.has(factKey(skipCheck))
    if (isOutcomeUnknown) return 'try-restart'
    return checkHolds(skipCheck, facts) ? undefined : effect
  }
  const effectOfReload = member.reloads ? 'start' : 'restart'
  if (target.unit === member.unit) return effect === 'reload' ? effectOfReload : effect
  const spreadsToMember = effect !== 'start' && matchesAnyName(member.boundTo ?? [], target.unit)
  if (!spreadsToMember) return undefined
  return effect === 'stop' || effect === 'disable' ? 'stop' : 'try-restart'
}
