/** How the service's own list of members differs from the playbook's. */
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

/** A member that the service lists, and the playbook does not. */
export interface FormerMember {
  /** The word by which the service lists it. */
  readonly word: string
  /** Set if its host is still in the playbook. */
  readonly host?: HostName
  readonly running?: Check
}

export interface Membership {
  /** The healthy member whose list this is. */
  readonly peer: ServiceMember
  readonly former: readonly FormerMember[]
  /** The members that the service does not list yet. */
  readonly newcomers: readonly ServiceMember[]
  /** The members that are listed, and have lost their data. They are removed, and added again. */
  readonly emptied: readonly ServiceMember[]
}

/** Returns undefined if no healthy member gives a list. */
export function diagnoseMembership(service: CustomService, facts: Facts): Membership | undefined {
  const [list] = readMemberLists(service, facts)
  if (!list) return undefined
  const { member: peer, listedNames } = list
  const isDeclared = (name: string): boolean => service.members.some(member => includesMember([name], member))
  const undeclaredNames = listedNames.filter(name => !isDeclared(name))
  return {
    peer,
    former: undeclaredNames.map(name => describeMemberThatLeftPlaybook(service, name)),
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

/** A member that joins by its settings fetches its data by itself, and might never be taken back after a removal. */
function listWipedMembersToAddAgain(service: CustomService, listedNames: readonly string[], facts: Facts) {
  const canRemoveAndAdd = hasCommand(service, 'members.remove') && hasCommand(service, 'members.add')
  if (!canRemoveAndAdd) return []
  const listed = service.members.filter(member => includesMember(listedNames, member))
  return listed.filter(member => isDown(service, member, facts) && isSeenWithoutData(service, member, facts))
}

function describeMemberThatLeftPlaybook(service: CustomService, listedName: string): FormerMember {
  const host = service.otherHosts.find(other => listNameAndAddress(other).includes(listedName))?.host
  if (host === undefined) return { word: listedName }
  const [mainUnit = ''] = service.units
  const runningCheck = { ...factQuery(serviceFact, host, { name: mainUnit }), is: { active: true } }
  return { word: listedName, host, running: runningCheck }
}

function isSeenWithoutData(service: CustomService, member: ServiceMember, facts: Facts): boolean {
  if (getDataFolder(member) !== undefined)
    return lookUpAnswer(serviceDataQuery(service, member), facts)?.isFilled === false
  const isUninstalled = lookUpAnswer(healthQuery(service, member), facts) === null
  return isUninstalled || findClusterIdOfMember(service, member, facts) === ID_OF_EMPTY_MEMBER
}
