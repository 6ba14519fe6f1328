/** Makes a service's own list of members follow the playbook, one member at a time. */
import {
  awaitsStoppedMembers,
  buildServiceQuorum,
  explainMissingServiceData,
} from '../../diagnosis/customServices.ts'
import { diagnoseMembership, type FormerMember } from '../../diagnosis/serviceRoster.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { serviceFact } from '../../os/facts.ts'
import { execOp, skipStepIf } from '../../os/steps.ts'
import { factQuery, type Facts, lookUpAnswer } from '../../plan/fact.ts'
import { countNeededMembers, countQuorum } from '../../plan/quorum.ts'
import type { Op, Step } from '../../plan/step.ts'
import { withoutStrictness } from '../../plan/strictScript.ts'
import type { Topology } from '../../playbook/topology.ts'
import { buildAddAndStartMemberOps, buildRemoveMemberOp } from '../../products/customServices/clusterOps.ts'
import { hasCommand, type CustomService, type ServiceMember } from '../../products/customServices/declared.ts'
import { buildHealthyCheck, healthQuery } from '../../products/customServices/facts.ts'
import { buildHandOverOps } from '../../products/customServices/handOver.ts'
import { listHasIdChecks } from '../../products/customServices/identity.ts'
import { buildListedCheck, listNameAndAddress } from '../../products/customServices/roster.ts'
import { listChecksThatMemberHasRejoined } from './returnChecks.ts'
import { buildServiceStep } from './steps.ts'

/**
 * Membership changes are retried, because a service such as etcd refuses a change for a few seconds after the previous change.
 */
const RETRIES = { retries: 3 }

interface MemberChanges {
  /** The additions and removals that run before the user's own steps start any member. */
  readonly first: readonly Step[]
  /** The removals that run after all of the playbook's members have become healthy. */
  readonly last: readonly Step[]
  readonly findings: readonly Finding[]
}

/**
 * Plans the steps that add and remove members of a service. Members are normally removed last.
 * A member that may be down is removed before any joins, if the remaining members keep a quorum.
 */
export function planMemberChanges(topology: Topology, service: CustomService, facts: Facts): MemberChanges {
  const { prune, givenUp = [] } = topology
  const membership = diagnoseMembership(service, facts)
  const isForLaterStage = givenUp.length > 0 && awaitsStoppedMembers(service, facts)
  if (!membership || isForLaterStage || explainMissingServiceData(service, facts) !== undefined)
    return { first: [], last: [], findings: [] }
  const { peer, former, emptied } = membership
  const newcomers = membership.newcomers.filter(
    one => lookUpAnswer(healthQuery(service, one), facts) !== undefined,
  )
  const quorum = buildServiceQuorum(service, facts)
  const { up, members } = countQuorum(quorum, facts)
  const hasVotes = hasCommand(service, 'members.remove')
  const isGivenUp = (word: string) => givenUp.some(({ name, address }) => word === name || word === address)
  const leaving = former.filter(({ host, word }) =>
    prune ? hasVotes || host !== undefined : hasVotes && isGivenUp(word),
  )
  const dead = leaving.filter(({ isRunning }) => hasVotes && !isRunning)
  const leavingFirst =
    up >= countNeededMembers(quorum, members - 1) ? dead : dead.filter(({ word }) => isGivenUp(word))
  const staying = former.filter(member => !leaving.includes(member))
  const size = members - leavingFirst.length
  const joinsWhileRunning = !hasCommand(service, 'members.add')
  // A single-member service always loses its quorum briefly when a second member is added, so allow that.
  const mayAdd =
    size === 1 || joinsWhileRunning || up + emptied.length >= countNeededMembers(quorum, size + 1)
  const remove = (member: FormerMember): Step => buildRemoveStep(service, peer, member, facts)
  // The removed member may have been the leader, so a removal step ends only when the remaining members are healthy again.
  const awaitHealth = {
    await: service.members.map(member => buildHealthyCheck(service, member)),
    withinSeconds: service.withinSeconds,
  }
  const removeLast = (member: FormerMember): Step => {
    const step = remove(member)
    return {
      ...step,
      run: [...planLeadershipTransferBeforeRemoval(service, member), ...step.run, awaitHealth],
    }
  }
  const add = (member: ServiceMember): Step => buildAddStep(service, peer, member, facts)
  return {
    first: [
      ...leavingFirst.map(remove),
      ...emptied.flatMap(member => [buildRemoveWipedMemberStep(service, peer, member), add(member)]),
      ...newcomers.map(add),
    ],
    last: leaving.filter(member => !leavingFirst.includes(member)).map(removeLast),
    findings: [
      ...staying.map(member => reportFormerMember(service, member)),
      ...(newcomers[0] && !mayAdd ? [refuseNewcomer(service, newcomers[0], staying)] : []),
    ],
  }
}

function planLeadershipTransferBeforeRemoval(
  service: CustomService,
  { host, isRunning }: FormerMember,
): readonly Op[] {
  const leaving = service.otherHosts.find(other => other.host === host)
  if (!leaving || !isRunning) return []
  const withLeaving = { ...service, members: [...service.members, leaving] }
  return buildHandOverOps(withLeaving, leaving).map(op => ({ ...op, on: leaving.host }))
}

function buildAddStep(
  service: CustomService,
  peer: ServiceMember,
  member: ServiceMember,
  facts: Facts,
): Step {
  const { name, withinSeconds } = service
  return buildServiceStep(service, member.host, {
    kind: 'service.add',
    title: `Add ${member.host} to ${name}`,
    notes: [`by: ${withoutStrictness(member.commands['members.add'] ?? 'its settings')}`],
    run: [
      ...buildAddAndStartMemberOps(service, peer, member),
      { await: listChecksThatMemberHasRejoined(service, member, facts), withinSeconds },
    ],
    goal: [
      buildListedCheck(service, peer, listNameAndAddress(member)),
      buildHealthyCheck(service, member),
      ...listHasIdChecks(service, member),
    ],
    ...RETRIES,
  })
}

function buildRemoveWipedMemberStep(
  service: CustomService,
  peer: ServiceMember,
  member: ServiceMember,
): Step {
  const isListed = false
  return buildServiceStep(service, member.host, {
    kind: 'service.remove',
    title: `Remove ${member.host}, which has lost its data, from ${service.name}`,
    notes: [`by: ${withoutStrictness(peer.commands['members.remove'] ?? '')}`],
    // Skip the removal if the member is healthy by now. Installing its package may have started it after the plan was made.
    ...skipStepIf(buildHealthyCheck(service, member)),
    run: [buildRemoveMemberOp(service, peer, listNameAndAddress(member))],
    goal: [buildListedCheck(service, peer, listNameAndAddress(member), isListed)],
    ...RETRIES,
  })
}

function buildRemoveStep(
  service: CustomService,
  peer: ServiceMember,
  former: FormerMember,
  facts: Facts,
): Step {
  const { word, host, running } = former
  const command = peer.commands['members.remove']
  const units = running && lookUpAnswer(running, facts) ? service.units : []
  const isOff = { active: false, enabled: false }
  return buildServiceStep(service, peer.host, {
    id: `service.remove@${peer.host}:${service.name}:${word}`,
    kind: 'service.remove',
    title: `Remove ${host ?? word} from ${service.name}`,
    ...(command !== undefined && { notes: [`by: ${withoutStrictness(command)}`] }),
    run: [
      ...(command === undefined ? [] : [buildRemoveMemberOp(service, peer, [word])]),
      ...units.map(unit => execOp(['systemctl', 'disable', '--now', unit], service.withinSeconds, host)),
    ],
    goal: [
      buildListedCheck(service, peer, [word], false),
      ...units.map(name => ({ ...factQuery(serviceFact, host ?? '', { name }), is: isOff })),
    ],
    withinSeconds: service.withinSeconds,
    ...RETRIES,
  })
}

function reportFormerMember(service: CustomService, { word: listedName, host }: FormerMember): Finding {
  const message = `${host ?? listedName} is a member of ${service.name}, and the playbook does not list it there`
  const canPrune = host !== undefined || hasCommand(service, 'members.remove')
  const help = canPrune
    ? '`runbook apply FILE --prune` removes it'
    : `stop ${service.units.join(' and ')} there, or list it under hosts for \`runbook apply FILE --prune\``
  return createFinding('RB1429', service.path, message, help)
}

function refuseNewcomer(
  service: CustomService,
  { host }: ServiceMember,
  membersToPrune: readonly FormerMember[],
) {
  const message = `${service.name} would have no quorum between adding ${host} and starting that member`
  const namesToPrune = membersToPrune.map(({ host: knownHost, word: listedName }) => knownHost ?? listedName)
  const help =
    namesToPrune.length > 0
      ? `remove ${namesToPrune.join(', ')} first: \`runbook apply FILE --prune\``
      : `repair the other members first: \`runbook apply FILE --without ${host}\``
  return createFinding('RB1430', service.path, message, help)
}
