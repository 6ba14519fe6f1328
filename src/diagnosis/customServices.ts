import { isAccepted } from '../compile/accept.ts'
import { NOT_ONE_CLUSTER } from '../findings/customServices.ts'
import { machineQuery } from '../os/facts.ts'
import { checkHolds } from '../plan/check.ts'
import { type Facts, lookUpAnswer } from '../plan/fact.ts'
import { countQuorum, isMajorityLost, type Margin } from '../plan/quorum.ts'
import type { HostName, Quorum, Voter, Check } from '../plan/step.ts'
import { getDataFolder, listBackedUpServices, serviceDataQuery } from '../products/customServices/data.ts'
import {
  hasCommand,
  listCustomServices,
  type CustomService,
  type ServiceMember,
} from '../products/customServices/declared.ts'
import { buildHealthyCheck, healthQuery, listCommandResultQueries } from '../products/customServices/facts.ts'
import { ID_OF_EMPTY_MEMBER } from '../products/customServices/identity.ts'
import { buildListedCheck, listNameAndAddress } from '../products/customServices/roster.ts'
import type { Diagnosis } from './diagnosis.ts'
import type { RecoveryContext } from './recoveryContext.ts'
import {
  adviseOnSplitOrReplacedCluster,
  compareClusters,
  explainDisagreement,
  findClusterIdOfMember,
  listHostsOfOtherClusters,
} from './serviceIdentity.ts'
import { diagnoseMembership, type Membership, readServiceMembers } from './serviceRoster.ts'
import { listWanted } from './nextMove.ts'

type ServiceWithoutQuorum = Diagnosis['servicesWithoutQuorum'][number]

/**
 * The health of a service that the playbook declares under `services:`. 'absent' means that it is not installed on
 * any reachable host.
 */
export interface CustomServiceState extends Margin {
  readonly is: 'absent' | 'healthy' | 'degraded' | 'lost' | 'unknown'
}

function isOnNoHost(service: CustomService, facts: Facts): boolean {
  const answers = service.members.map(member => lookUpAnswer(healthQuery(service, member), facts))
  return answers.includes(null) && !answers.some(Boolean)
}

/**
 * Builds the list of a service's voting members. A member on a wiped host still counts, because the other members still expect
 * its vote. For a service with a `members.remove` command, we take the voters from the service's own member list.
 */
export function buildServiceQuorum(service: CustomService, facts: Facts): Quorum {
  const isFirstInstallation = isOnNoHost(service, facts)
  const membership = hasCommand(service, 'members.remove') ? diagnoseMembership(service, facts) : undefined
  const buildHasVoteCheck = (member: ServiceMember): Check => {
    if (membership?.newcomers.includes(member))
      return buildListedCheck(service, membership.peer, listNameAndAddress(member))
    const votesOnceInstalled = { ...healthQuery(service, member), is: {} }
    const votesEvenIfWiped = { ...machineQuery(member.host), is: {} }
    return isFirstInstallation ? votesOnceInstalled : votesEvenIfWiped
  }
  const declaredVoters = service.members.map(member => {
    const healthyCheck = { ...buildHealthyCheck(service, member), is: { healthy: true } }
    const unknownCheck = { ...healthQuery(service, member), is: { healthy: null } }
    return { name: member.host, member: buildHasVoteCheck(member), up: healthyCheck, untold: unknownCheck }
  })
  const formerVoters = membership ? listVotersNotInPlaybook(service, membership) : []
  const { name, needs } = service
  return { name, ...(needs !== 'majority' && { needs }), voters: [...declaredVoters, ...formerVoters] }
}

function listVotersNotInPlaybook(service: CustomService, membership: Membership): readonly Voter[] {
  const { peer: healthyMember, former: stillListedByService } = membership
  return stillListedByService.map(({ word, host, running, isRunning }): Voter => {
    const listed = buildListedCheck(service, healthyMember, [word])
    if (running) return { name: host ?? word, member: listed, up: running }
    // We cannot query this member, because its machine is not in the playbook.
    // So it counts as up only if we saw it running earlier.
    const never = { ...listed, is: { isListed: false } }
    return { name: word, member: listed, ...(isRunning ? { up: listed } : { up: never, untold: listed }) }
  })
}

export function diagnoseCustomService(service: CustomService, facts: Facts): CustomServiceState {
  const counts = countQuorum(buildServiceQuorum(service, facts), facts)
  if (isOnNoHost(service, facts)) return { ...counts, is: 'absent' }
  const hasQuorum = counts.spare >= 0
  if (hasQuorum) return { ...counts, is: counts.up === counts.members ? 'healthy' : 'degraded' }
  // The unreachable members may still have a quorum. Report a lost quorum only if the members that we can reach prove it.
  const answers = service.members.flatMap(member => lookUpAnswer(healthQuery(service, member), facts) ?? [])
  const running = answers.filter(({ unit }) => unit === 'running')
  const areAllRunningUnhealthy = running.length > 0 && running.every(({ healthy }) => healthy === false)
  return { ...counts, is: isMajorityLost(counts) || areAllRunningUnhealthy ? 'lost' : 'unknown' }
}

export function listLeaders(service: CustomService, facts: Facts): readonly string[] {
  return listCommandResultQueries(service, 'leader').flatMap(query =>
    lookUpAnswer(query, facts)?.passes ? query.host : [],
  )
}

/**
 * True if followers can serve clients, so that we can expect the `client.read` test to pass on every member.
 * In some services, only the leader serves clients. The test may also fail everywhere until a later step has run.
 */
export function doFollowersServeClients(service: CustomService, facts: Facts): boolean {
  const leaders = service.members.length > 1 ? listLeaders(service, facts) : []
  const servingNonLeaders = listCommandResultQueries(service, 'client.read').filter(
    query => lookUpAnswer(query, facts)?.passes === true && !leaders.includes(query.host),
  )
  const possibleLeadersAmongThem = mayHaveUndetectableLeader(service) ? 1 : 0
  return servingNonLeaders.length > possibleLeadersAmongThem
}

/** True if the service may have a leader that we cannot identify, because the playbook gives us no command to find it. */
export function mayHaveUndetectableLeader(service: CustomService): boolean {
  return service.members.length > 1 && !hasCommand(service, 'leader') && !hasCommand(service, 'identity')
}

/**
 * Decides whether the service needs its `bootstrap` command to start.
 * A service with enough running members is never bootstrapped, even if it looks unhealthy: its `healthy` command may be broken.
 */
export function diagnoseColdStart(service: CustomService, facts: Facts): 'no' | 'due' | 'awaitsAnswers' {
  // Never bootstrap a service that has members outside the playbook. They may have the newest data, and we cannot inspect them.
  if (!hasCommand(service, 'bootstrap') || service.outsiders?.length) return 'no'
  const group = readServiceMembers(service, facts)
  const [running, silent] = [listWanted(group, 'up'), listWanted(group, 'silent')]
  const mayAnyBeHealthy = service.members.some(member => {
    const health = lookUpAnswer(healthQuery(service, member), facts)
    return health && health.healthy !== false
  })
  if (running.length >= service.needed || mayAnyBeHealthy || silent.length === service.members.length)
    return 'no'
  return silent.length > 0 ? 'awaitsAnswers' : 'due'
}

/** True if fewer members are running than the quorum needs, and some other members are installed but stopped. */
export function awaitsStoppedMembers(service: CustomService, facts: Facts): boolean {
  const installed = service.members.flatMap(member => lookUpAnswer(healthQuery(service, member), facts) ?? [])
  const running = installed.filter(({ unit }) => unit === 'running')
  return running.length < Math.min(service.needed, installed.length)
}

function isMemberEmpty(service: CustomService, member: ServiceMember, facts: Facts): boolean {
  return findClusterIdOfMember(service, member, facts) === ID_OF_EMPTY_MEMBER
}

/**
 * True if the service is half reinstalled and has no data.
 * An interrupted repair after a disk replacement leaves this state behind.
 */
export function isLeftWithEmptyMembers(service: CustomService, facts: Facts): boolean {
  return (
    service.members.every(member => isMemberEmpty(service, member, facts)) &&
    service.members.some(member => lookUpAnswer(healthQuery(service, member), facts) === null)
  )
}

/** Returns the cluster id that every member must have. Returns undefined for a cluster that is new, lost or split. */
export function findExpectedClusterId(service: CustomService, facts: Facts): string | undefined {
  const { is: verdict, notedId: idAtLastApply, observedId } = compareClusters(service, facts)
  const areMembersOneCluster = verdict === 'agreed'
  if (!areMembersOneCluster || explainMissingServiceData(service, facts) !== undefined) return undefined
  return idAtLastApply ?? observedId
}

/** Reports a running member that belongs to the wrong cluster. Such a member is a risk because clients can reach it. */
export function explainRunningMemberOfOtherCluster(service: CustomService, facts: Facts): string | undefined {
  const agreement = compareClusters(service, facts)
  const foreignHosts = listHostsOfOtherClusters(agreement)
  const foreignMembers = service.members.filter(({ host }) => foreignHosts.includes(host))
  const isAnyRunning = foreignMembers.some(
    member => lookUpAnswer(healthQuery(service, member), facts)?.unit === 'running',
  )
  return isAnyRunning ? explainDisagreement(agreement) : undefined
}

/** Lists the hosts on which the service's systemd unit or its data is known to be missing. */
function listHostsWithoutUnitOrData(service: CustomService, facts: Facts): readonly HostName[] {
  // A missing cluster id shows data loss only if the service had an id before.
  // We assume that it had an id if we saved the id earlier, or if a replaced disk may have taken the saved id with it.
  const isIdExpected =
    compareClusters(service, facts).notedId !== undefined || isLeftWithEmptyMembers(service, facts)
  const emptyMembers = service.members.filter(member => {
    const isFolderEmpty = lookUpAnswer(serviceDataQuery(service, member), facts)?.isFilled === false
    const isUnitMissing = lookUpAnswer(healthQuery(service, member), facts) === null
    const hasLostId = isIdExpected && isMemberEmpty(service, member, facts)
    return isFolderEmpty || isUnitMissing || hasLostId
  })
  return emptyMembers.map(({ host }) => host)
}

/**
 * Explains why a service's data is missing, as a phrase that follows the service's name, such as 'has no data on db1'.
 * Returns undefined if the data is not missing. An unreachable host is assumed to have its data.
 */
export function explainMissingServiceData(service: CustomService, facts: Facts): string | undefined {
  const { members, needed, outsiders = [] } = service
  const answers = members.map(member => lookUpAnswer(serviceDataQuery(service, member), facts))
  if (answers.some(data => data?.restore?.done === false)) return 'is only partly restored'
  const agreement = compareClusters(service, facts)
  const clusterCount = agreement.sides.length
  const isReplacedByOtherCluster = agreement.is === 'gone' && clusterCount > 0
  if (isReplacedByOtherCluster) return explainDisagreement(agreement)
  const { up, spare } = diagnoseCustomService(service, facts)
  const healthyWithoutData = members.filter(
    member => checkHolds(buildHealthyCheck(service, member), facts) && isMemberEmpty(service, member, facts),
  )
  const upWithData = up - healthyWithoutData.length
  const isBootstrapped = hasCommand(service, 'bootstrap') && clusterCount === 1
  const canFetchFromHealthyMember = upWithData > 0 && (spare >= 0 || isBootstrapped)
  if (upWithData >= needed || canFetchFromHealthyMember) return undefined
  const bare = listHostsWithoutUnitOrData(service, facts)
  const sign = healthyWithoutData.length > 0 ? ", where its 'identity' command prints nothing" : ''
  return members.length + outsiders.length - bare.length < needed
    ? `has no data on ${bare.join(', ')}${sign}`
    : undefined
}

/** Formats text to follow a colon. Multi-line text starts on a new line. */
function formatAfterColon(text: string): string {
  const lines = text.trim()
  return (lines.includes('\n') ? '\n' : ' ') + lines
}

/** For a service that has lost its data, returns advice on the members that still have files. Undefined if there are none. */
export function describeSurvivors(service: CustomService, facts: Facts): string | undefined {
  const { name, members, whenLost } = service
  const answers = members.map(member => lookUpAnswer(serviceDataQuery(service, member), facts))
  if (answers.some(data => data?.restore?.done === false)) return undefined
  const bare = listHostsWithoutUnitOrData(service, facts)
  // If only the system disk was replaced, the data files can survive without their systemd unit.
  const hasFiles = (member: ServiceMember, i: number): boolean =>
    answers[i]?.isFilled === true &&
    (getDataFolder(member) === undefined
      ? !bare.includes(member.host)
      : !isMemberEmpty(service, member, facts))
  const hosts = members.filter(hasFiles).map(({ host }) => host)
  if (hosts.length === 0) return undefined
  const newer = `the data on ${hosts.join(', ')} may be newer than the backup`
  if (hasCommand(service, 'bootstrap') || compareClusters(service, facts).is === 'gone')
    return `${newer}. To continue with that data, accept RB1427 for one apply`
  const procedure =
    whenLost === undefined
      ? 'as its documentation describes'
      : `by your procedure:${formatAfterColon(whenLost)}`
  return `${newer}. To keep it, rebuild ${name} from that data ${procedure}`
}

/** Advises on the first service that is split into several clusters, unless the playbook accepts the split. */
export function adviseOnSplitService({ topology, facts }: RecoveryContext): string | undefined {
  if (isAccepted(topology, NOT_ONE_CLUSTER)) return undefined
  const split = listCustomServices(topology).find(service => compareClusters(service, facts).is === 'split')
  return split && adviseOnSplitOrReplacedCluster(split, compareClusters(split, facts))
}

/** True if a service, such as etcd, still lists a member that was removed from the playbook and is not known to be running. */
export function hasDeadFormerMember({ topology, facts }: RecoveryContext): boolean {
  const services = listCustomServices(topology).filter(service => hasCommand(service, 'members.remove'))
  const former = services.flatMap(service => diagnoseMembership(service, facts)?.former ?? [])
  return former.some(({ isRunning }) => !isRunning)
}

/** True if a service reports all its members as healthy, but the playbook's `client.read` test fails on every member. */
export function isClientLockedOut({ topology, facts }: RecoveryContext): boolean {
  return listCustomServices(topology).some(service => {
    const replies = listCommandResultQueries(service, 'client.read').flatMap(
      query => lookUpAnswer(query, facts) ?? [],
    )
    const isRefused = replies.length > 0 && replies.every(({ passes }) => passes === false)
    return isRefused && diagnoseCustomService(service, facts).is === 'healthy'
  })
}

/** Lists the services that have lost their quorum, or cannot have one without the unreachable hosts. */
export function listServicesWithoutQuorum(context: RecoveryContext): readonly ServiceWithoutQuorum[] {
  const { topology, facts, lost } = context
  return listCustomServices(topology).flatMap(service => {
    const { name, whenLost, members, needed } = service
    const areTooFewLeft = members.filter(({ host }) => !lost.includes(host)).length < needed
    const isLost = areTooFewLeft || diagnoseCustomService(service, facts).is === 'lost'
    if (!isLost) return []
    const isBackedUp = listBackedUpServices(topology).includes(service)
    const canBootstrap = hasCommand(service, 'bootstrap')
    return { name, ...(whenLost !== undefined && { whenLost }), canBootstrap, isBackedUp }
  })
}

export function describeWayToQuorum(service: ServiceWithoutQuorum): string {
  const { name, whenLost, canBootstrap, isBackedUp } = service
  if (whenLost !== undefined) return `follow your procedure for ${name}:${formatAfterColon(whenLost)}`
  const way = canBootstrap
    ? `edit the hosts of ${name} and apply, which loses any data that was only on the lost hosts`
    : `repair ${name} as its documentation describes`
  if (isBackedUp)
    return `${way}. Or replace the lost machines: \`runbook repair FILE\` then restores the backup`
  return canBootstrap ? way : `${way}; runbook cannot repair it`
}

export function findSickMember({ topology, facts }: RecoveryContext): Diagnosis['sickMember'] {
  const isDegraded = (service: CustomService) => diagnoseCustomService(service, facts).is === 'degraded'
  for (const service of listCustomServices(topology).filter(isDegraded))
    for (const member of service.members) {
      const health = lookUpAnswer(healthQuery(service, member), facts)
      if (health?.unit === 'running' && health.healthy === false)
        return { name: service.name, host: member.host, unit: service.units[0] ?? service.name }
    }
  return undefined
}
