/** Compares a service's own list of members with the members in the playbook. */
import { serviceFact } from '../os/facts.ts'
import { checkHolds } from '../plan/check.ts'
import { factQuery, type Facts, lookUpAnswer } from '../plan/fact.ts'
import type { Check, HostName } from '../plan/step.ts'
import { getDataFolder, serviceDataQuery } from '../products/customServices/data.ts'
import { hasCommand, type CustomService, type ServiceMember } from '../products/customServices/declared.ts'
import { buildHealthyCheck, healthQuery } from '../products/customServices/facts.ts'
import { ID_OF_EMPTY_MEMBER } from '../products/customServices/identity.ts'
import { listNameAndAddress } from '../products/customServices/roster.ts'
import { findClusterIdOfMember } from './serviceIdentity.ts'
import { includesMember, readMemberLists } from './serviceLists.ts'
import type { Machine } from '../plan/machine.ts'
import type { Topology } from '../playbook/topology.ts'
import type { Group, GroupMember } from './nextMove.ts'

/** A member that the service still lists, although it is not in the playbook. */
export interface FormerMember {
  /** The member's name or address, as it appears in the service's member list. */
  readonly word: string
  /** The member's host, if that host is still in the playbook for some other purpose. */
  readonly host?: HostName
  readonly running?: Check
  /** True if the member's systemd unit is known to be running. */
  readonly isRunning: boolean
}

export interface Membership {
  /** The healthy member from which the service's member list was read. */
  readonly peer: ServiceMember
  readonly former: readonly FormerMember[]
  /** The members that the service does not list yet. */
  readonly newcomers: readonly ServiceMember[]
  /** Members that have lost their data. They must be removed from the service and added again. */
  readonly emptied: readonly ServiceMember[]
}

/** Compares the service's member list with the playbook. Returns undefined if no healthy member could print that list. */
export function diagnoseMembership(service: CustomService, facts: Facts): Membership | undefined {
  const [list] = readMemberLists(service, facts)
  if (!list) return undefined
  const { member: peer, listedNames } = list
  const isDeclared = (name: string): boolean => service.members.some(member => includesMember([name], member))
  const undeclaredNames = listedNames.filter(name => !isDeclared(name))
  return {
    peer,
    former: undeclaredNames.map(name => describeMemberThatLeftPlaybook(service, name, facts)),
    newcomers: listMembersYetToJoin(service, listedNames, facts),
    emptied: listWipedMembersToAddAgain(service, listedNames, facts),
  }
}

function isDown(service: CustomService, member: ServiceMember, facts: Facts): boolean {
  return !checkHolds(buildHealthyCheck(service, member), facts)
}

function listMembersYetToJoin(service: CustomService, listedNames: readonly string[], facts: Facts) {
  const managesMemberList = hasCommand(service, 'members.remove')
  if (!managesMemberList) return []
  const notServingYet = service.members.filter(member => isDown(service, member, facts))
  return notServingYet.filter(member => !includesMember(listedNames, member))
}

/**
 * Lists the wiped members to remove from the service and add again. This needs a `members.add` command, because a removed member
 * might never get back in without it. A service without that command resyncs a wiped member by itself.
 */
function listWipedMembersToAddAgain(service: CustomService, listedNames: readonly string[], facts: Facts) {
  const canRemoveAndAdd = hasCommand(service, 'members.remove') && hasCommand(service, 'members.add')
  if (!canRemoveAndAdd) return []
  const listed = service.members.filter(member => includesMember(listedNames, member))
  return listed.filter(member => isDown(service, member, facts) && isSeenWithoutData(service, member, facts))
}

function describeMemberThatLeftPlaybook(
  service: CustomService,
  listedName: string,
  facts: Facts,
): FormerMember {
  const host = service.otherHosts.find(other => listNameAndAddress(other).includes(listedName))?.host
  const isOutsider = ({ name, address }: Machine): boolean => [name, address].includes(listedName)
  if (host === undefined) return { word: listedName, isRunning: service.outsiders?.some(isOutsider) === true }
  const [mainUnit = ''] = service.units
  const runningCheck = { ...factQuery(serviceFact, host, { name: mainUnit }), is: { active: true } }
  return { word: listedName, host, running: runningCheck, isRunning: checkHolds(runningCheck, facts) }
}

function isSeenWithoutData(service: CustomService, member: ServiceMember, facts: Facts): boolean {
  if (getDataFolder(member) !== undefined)
    return lookUpAnswer(serviceDataQuery(service, member), facts)?.isFilled === false
  const isUninstalled = lookUpAnswer(healthQuery(service, member), facts) === null
  return isUninstalled || findClusterIdOfMember(service, member, facts) === ID_OF_EMPTY_MEMBER
}

/**
 * Returns the state of each member of a user-defined service. If the service cannot list its members, we assume that every host
 * has joined. The exception is an empty host that replaces a lost machine.
 */
export function readServiceMembers(
  service: CustomService,
  facts: Facts,
  { givenUp = [] }: Pick<Topology, 'givenUp'> = {},
): Pick<Group, 'members'> {
  const membership = diagnoseMembership(service, facts)
  const wanted = service.members.map((member): GroupMember => {
    const health = lookUpAnswer(healthQuery(service, member), facts)
    const isEmpty = findClusterIdOfMember(service, member, facts) === ID_OF_EMPTY_MEMBER
    const isSuccessor = givenUp.some(({ successors }) => successors?.some(({ name }) => name === member.host))
    const stateIfInstalled = health?.unit === 'running' ? 'up' : 'stopped'
    return {
      host: member.host,
      isWanted: true,
      isListed: membership ? !membership.newcomers.includes(member) : !(isSuccessor && isEmpty),
      state:
        health === undefined
          ? 'silent'
          : health === null || (isEmpty && !health.healthy)
            ? 'empty'
            : stateIfInstalled,
    }
  })
  const former =
    membership?.former ?? (service.outsiders ?? []).map(({ name }) => ({ word: name, isRunning: true }))
  const unwanted = former.map(({ word, isRunning }): GroupMember => ({
    host: word,
    isWanted: false,
    isListed: true,
    state: isRunning ? 'up' : 'silent',
  }))
  return { members: [...wanted, ...unwanted] }
}
