/**
 * Puts the steps for a user-defined clustered service in the right order. The user's steps first install the members.
 * Built-in steps then bootstrap the cluster or change its members. Finally, the user's steps start the members.
 */
import type { Member } from '../../compile/member.ts'
import { checkHolds } from '../../plan/check.ts'
import type { Facts } from '../../plan/fact.ts'
import type { Step, StepId } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { ExpandedEntry } from './expansion.ts'
import { admitsHost } from './firewalls.ts'
import { startsUnitOf } from './outages.ts'
import { findReachable, indexDirectDependents } from './place.ts'

export function moveMembershipStepsBeforeStarts(
  steps: readonly Step[],
  expanded: readonly ExpandedEntry[],
  members: readonly Member[],
  topology: Topology,
  facts: Facts,
): readonly Step[] {
  const withMembershipSteps = members.filter(({ membershipStepIds = [] }) => membershipStepIds.length > 0)
  const groups = [...Map.groupBy(withMembershipSteps, ({ group }) => group?.name ?? '').values()]
  return groups.reduce(
    (reordered, group) => moveMembershipStepsOfGroup(reordered, expanded, group, topology, facts),
    steps,
  )
}

/**
 * Moves the steps that bootstrap a cluster or change its members, so that they run just before any member is started.
 * The stopped members are prepared first, which includes the firewall rules that admit them.
 */
function moveMembershipStepsOfGroup(
  steps: readonly Step[],
  expanded: readonly ExpandedEntry[],
  members: readonly Member[],
  topology: Topology,
  facts: Facts,
): readonly Step[] {
  const membershipSteps = members[0]?.membershipStepIds ?? []
  const [first = '', last = ''] = [membershipSteps[0], membershipSteps.at(-1)]
  const needsById = new Map(steps.map(({ id, needs }) => [id, needs]))
  const getNeeds = (id: StepId): readonly StepId[] => needsById.get(id) ?? []
  const listStarts = (member: Member) =>
    listStepsThatStartMember(member, expanded).filter(id => needsById.has(id))
  const stepsBefore = findReachable([first], getNeeds)
  const starts = members.flatMap(listStarts).filter(id => stepsBefore.has(id))
  const down = members.filter(({ up = [] }) => !up.every(check => checkHolds(check, facts)))
  if (starts.length === 0 || down.some(member => listStarts(member).length === 0)) return steps
  const fromFirstStart = new Set([...starts, ...findReachable(starts, indexDirectDependents(steps))])
  const downHosts = down.map(({ host }) => host)
  const admissions = steps
    .filter(step => stepsBefore.has(step.id) && admitsHost(step, downHosts, topology))
    .map(({ id }) => id)
  const preparations = [...new Set([...findReachable(down.flatMap(listStarts), getNeeds), ...admissions])]
  const earlier = preparations.filter(id => !fromFirstStart.has(id))
  return steps.map(step => {
    if (step.id === first) return { ...step, needs: earlier }
    if (starts.includes(step.id)) return { ...step, needs: [...step.needs, last] }
    const followsMovedSteps = step.needs.includes(last)
    return followsMovedSteps ? { ...step, needs: [...new Set([...step.needs, ...getNeeds(first)])] } : step
  })
}

function listStepsThatStartMember(member: Member, expanded: readonly ExpandedEntry[]): readonly StepId[] {
  return expanded.flatMap(({ steps, disruptions }) => {
    const onHost = steps.filter(({ host, cleanup }) => host === member.host && !cleanup).map(({ id }) => id)
    return onHost.filter(id => disruptions?.get(id)?.some(disruption => startsUnitOf(member, disruption)))
  })
}

/**
 * Returns a function that lists the membership changes (bootstrap, join or removal) that run before a given step.
 * These changes determine which members are up when that step runs.
 */
export function createLookupOfEarlierMembershipSteps(
  steps: readonly Step[],
  members: readonly Member[],
): (id: StepId) => readonly StepId[] {
  const joinsAndLeaves = [...new Set(members.flatMap(({ membershipStepIds = [] }) => membershipStepIds))]
  const stepsAfter = new Map(
    joinsAndLeaves.map(id => [id, findReachable([id], indexDirectDependents(steps))]),
  )
  return id => joinsAndLeaves.filter(earlier => stepsAfter.get(earlier)?.has(id))
}
