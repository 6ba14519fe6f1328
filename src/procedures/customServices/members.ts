import type { Member } from '../../compile/member.ts'
import {
  awaitsStoppedMembers,
  diagnoseColdStart,
  diagnoseCustomService,
  doFollowersServeClients,
  explainMissingServiceData,
  isLeftWithEmptyMembers,
  listLeaders,
} from '../../diagnosis/customServices.ts'
import { compareClusters, findClusterIdOfMember } from '../../diagnosis/serviceIdentity.ts'
import { machineQuery } from '../../os/facts.ts'
import { checkHolds } from '../../plan/check.ts'
import { type Facts, lookUpAnswer } from '../../plan/fact.ts'
import type { Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listBackedUpServices } from '../../products/customServices/data.ts'
import {
  hasCommand,
  listCustomServices,
  type CustomService,
  type ServiceMember,
} from '../../products/customServices/declared.ts'
import {
  commandResultQuery,
  describeHealth,
  healthQuery,
  listCommandResultQueries,
} from '../../products/customServices/facts.ts'
import { buildHandOverOps } from '../../products/customServices/handOver.ts'
import { identityQuery, listHasIdChecks, ID_OF_EMPTY_MEMBER } from '../../products/customServices/identity.ts'
import { idsOf } from '../customSteps/place.ts'
import { planColdStart, listHostsToAddAfterColdStart } from './coldStart.ts'
import { planMemberChanges } from './membership.ts'
import { listChecksThatMemberHasRejoined } from './returnChecks.ts'
import { diagnoseMembership } from '../../diagnosis/serviceRoster.ts'

export function listServiceMembers(topology: Topology, facts: Facts): readonly Member[] {
  return listCustomServices(topology).flatMap(service => {
    const membershipStepIds = idsOf(planMembershipStepsBeforeStart(topology, service, facts))
    const failingDueToEdit = listHostsThatMayFailDueToPlaybookEdit(topology, service, facts)
    // Starting only some members of a stopped service leaves it without a majority.
    // So mark all members as waiting for a quorum, which keeps other changes out of this plan.
    const startsInPart = listHostsToAddAfterColdStart(topology, service, facts).length > 0
    const awaitingQuorum = startsInPart
      ? service.members.map(({ host }) => host)
      : listHostsAwaitingQuorum(service, facts)
    return describeMembers(service, facts).map(member => ({
      ...member,
      membershipStepIds,
      isOnlyStopped: service.members.some(
        one => one.host === member.host && isOnlyStopped(service, one, facts),
      ),
      awaitsQuorum: awaitingQuorum.includes(member.host),
      mayFailDueToEdit: failingDueToEdit.includes(member.host),
    }))
  })
}

/**
 * True if the member is stopped but otherwise intact: it has worked before and still has its data.
 * A saved cluster id proves that it has worked, because runbook saves the id only on a working member.
 */
function isOnlyStopped(service: CustomService, member: ServiceMember, facts: Facts): boolean {
  const hasServed =
    hasCommand(service, 'identity') && lookUpAnswer(identityQuery(service, member), facts)?.note !== undefined
  const hasData = findClusterIdOfMember(service, member, facts) !== ID_OF_EMPTY_MEMBER
  return hasServed && hasData && lookUpAnswer(healthQuery(service, member), facts)?.unit === 'stopped'
}

/**
 * Lists the hosts that cannot be repaired while too few of the service's members run for a quorum.
 * Without a quorum, a running member cannot become healthy, and a member without data cannot be added.
 */
function listHostsAwaitingQuorum(service: CustomService, facts: Facts) {
  const readHealth = (member: ServiceMember) => lookUpAnswer(healthQuery(service, member), facts)
  const running = service.members.filter(member => readHealth(member)?.unit === 'running')
  const startsAnew =
    diagnoseColdStart(service, facts) === 'due' || explainMissingServiceData(service, facts) !== undefined
  const canChangeMembers =
    running.some(member => readHealth(member)?.healthy) && !awaitsStoppedMembers(service, facts)
  if (running.length >= service.needed || startsAnew || canChangeMembers) return []
  const toAdd = hasCommand(service, 'members.add')
    ? service.members.filter(member => readHealth(member) === null)
    : []
  return [...running, ...toAdd].map(({ host }) => host)
}

/**
 * Lists the hosts on which a service may be failing because of a playbook edit, and not because of damage. runbook does not save
 * the last applied `services:` section, so it guesses from two signs:
 * - No host has the systemd unit.
 * - Enough members run for a quorum, but none passes the health check.
 */
function listHostsThatMayFailDueToPlaybookEdit(topology: Topology, service: CustomService, facts: Facts) {
  const hosts = service.members.map(({ host }) => host)
  const answers = service.members.map(member => lookUpAnswer(healthQuery(service, member), facts))
  const isUnitMissingEverywhere = answers.every(health => health === null)
  // A repair must never start a service from scratch with no data, so it leaves these hosts alone.
  // The exception is a service with backups: a restore installs it on all members, after asking for confirmation.
  if (isUnitMissingEverywhere || isLeftWithEmptyMembers(service, facts))
    return listBackedUpServices(topology).includes(service) ? [] : hosts
  const runningHosts = hosts.filter((_, i) => answers[i]?.unit === 'running')
  const isQuorumRunning = runningHosts.length >= service.needed
  const mayEditHaveBrokenHealthCheck = isQuorumRunning && !answers.some(health => health?.healthy)
  return mayEditHaveBrokenHealthCheck ? runningHosts : []
}

export function planMembershipStepsBeforeStart(
  topology: Topology,
  service: CustomService,
  facts: Facts,
): readonly Step[] {
  return [...planColdStart(topology, service, facts), ...planMemberChanges(topology, service, facts).first]
}

/** Describes the current state of a service's members, with one entry per host and systemd unit. */
export function describeMembers(service: CustomService, facts: Facts): readonly Member[] {
  const { name, needs, units, packages, withinSeconds } = service
  const state = diagnoseCustomService(service, facts)
  const hasQuorum = state.is === 'healthy' || state.is === 'degraded'
  const leaders = listLeaders(service, facts)
  return service.members.flatMap(member => {
    const query = healthQuery(service, member)
    const health = lookUpAnswer(query, facts)
    const isDown = health !== undefined && health?.healthy !== true
    const unexplainedFault = findUnexplainedFault(service, member, facts)
    return units.map(unit => ({
      host: member.host,
      group: { name, needs, isSetUpByCustomSteps: true },
      livesOn: { unit, boundTo: [`${unit}@*`], packages },
      running: { ...query, is: { unit: 'running' } },
      down: [{ ...query, is: { healthy: false } }],
      up: listChecksThatMemberHasRejoined(service, member, facts),
      returnSeconds: withinSeconds,
      isLeader: leaders.includes(member.host),
      handOver: hasQuorum ? buildHandOverOps(service, member) : [],
      // A failing member can recover by itself only if another member is healthy.
      isDownInLiveGroup:
        state.up > 0 && (isDown || explainWhyClientsAreRefused(service, member, facts) !== undefined),
      ...(unexplainedFault && { unexplainedFault }),
    }))
  })
}

/**
 * Returns a message if one of a member's commands (`healthy`, `identity` or `leader`) gives no usable answer. The message is
 * worded to follow "NAME on HOST". Returns undefined for an unreachable host.
 */
export function explainInconclusiveCommand(
  service: CustomService,
  member: ServiceMember,
  facts: Facts,
): string | undefined {
  const health = lookUpAnswer(healthQuery(service, member), facts)
  const isHostSilent = health === undefined && !lookUpAnswer(machineQuery(member.host), facts)
  if (isHostSilent) return undefined
  const isHealthUnknown = health === undefined || health?.healthy === null
  if (isHealthUnknown) return describeHealth(health)
  if (!health?.healthy) return undefined
  if (findClusterIdOfMember(service, member, facts) === ID_OF_EMPTY_MEMBER)
    return "runs without data: 'identity' prints nothing"
  const hasClusterId = listHasIdChecks(service, member).every(check => checkHolds(check, facts))
  if (!hasClusterId && !isClusterIdYetToBeCreated(service, member, facts))
    return "could not report its cluster id: 'identity' fails, or prints nothing"
  const leaderQuery = listCommandResultQueries(service, 'leader').find(({ host }) => host === member.host)
  const reply = leaderQuery && lookUpAnswer(leaderQuery, facts)
  return reply?.passes === null
    ? `could not report whether it is the leader: 'leader' ${reply.why ?? ''}`
    : undefined
}

/**
 * True if the cluster has no id yet: no member has ever had one, and this member's `identity` command prints nothing.
 * That is not an error, because a later step may create the id.
 */
function isClusterIdYetToBeCreated(service: CustomService, member: ServiceMember, facts: Facts): boolean {
  const { notedId: idRecordedByEarlierRun, observedId: idOnAnyMember } = compareClusters(service, facts)
  const memberReportsNoId = lookUpAnswer(identityQuery(service, member), facts)?.id === ID_OF_EMPTY_MEMBER
  return memberReportsNoId && idRecordedByEarlierRun === undefined && idOnAnyMember === undefined
}

/**
 * Returns a message if a member passes its health check but fails the `client.read` test.
 * The message is worded to follow "NAME on HOST".
 */
export function explainWhyClientsAreRefused(
  service: CustomService,
  member: ServiceMember,
  facts: Facts,
): string | undefined {
  if (!doFollowersServeClients(service, facts)) return undefined
  const isHealthy = lookUpAnswer(healthQuery(service, member), facts)?.healthy === true
  const reply = lookUpAnswer(commandResultQuery(service, member, 'client.read'), facts)
  return isHealthy && reply?.passes === false
    ? `does not answer clients: 'client.read' ${reply.why ?? 'fails'}`
    : undefined
}

function findUnexplainedFault(
  service: CustomService,
  member: ServiceMember,
  facts: Facts,
): Member['unexplainedFault'] {
  const { host } = member
  const whyUnknown = explainInconclusiveCommand(service, member, facts)
  if (whyUnknown !== undefined)
    return {
      text: `the member on ${host} ${whyUnknown}`,
      help: `correct that command in the playbook, or repair the service on ${host}`,
    }
  const refusal = explainWhyClientsAreRefused(service, member, facts)
  if (refusal !== undefined)
    return {
      text: `the member on ${host} ${refusal}`,
      help: `correct the service's configuration on ${host}`,
    }
  const isYetToJoin = diagnoseMembership(service, facts)?.newcomers.includes(member)
  if (isYetToJoin || diagnoseColdStart(service, facts) === 'due') return undefined
  const health = lookUpAnswer(healthQuery(service, member), facts)
  const running = service.members.filter(
    one => lookUpAnswer(healthQuery(service, one), facts)?.unit === 'running',
  )
  // If too few members run for a quorum, this member is expected to be unhealthy, so there is nothing to report.
  if (health?.unit !== 'running' || health.healthy || running.length < service.needed) return undefined
  const stop = `systemctl stop ${service.units.join(' ')}`
  const help =
    diagnoseCustomService(service, facts).spare >= 0
      ? `repair ${host} first, or continue with --without ${host}`
      : `check that 'healthy' is correct. If ${service.name} really is down, run \`${stop}\` on every member: apply then starts them together`
  return { text: `the member on ${host} ${describeHealth(health)}`, help }
}
