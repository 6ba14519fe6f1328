/** How the service's own list of members differs from the playbook's. */
import { serviceFact } from '../os/facts.ts'
import { checkHolds } from '../plan/check.ts'
import { factQuery, type Facts, lookUpAnswer } from '../plan/fact.ts'
import type { Check, HostName } from '../plan/step.ts'
import { getDataFolder, serviceDataQuery } from '../products/customServices/data.ts'
import { hasCommand, type CustomService, type ServiceMember } from '../products/customServices/declared.ts'
import { buildHealthyCheck, healthQuery } from '../products/customServices/facts.ts'
import { NO_ID } from '../products/customServices/identity.ts'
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
  const former = listedNames.filter(name => !isDeclared(name)).map(name => locateFormerMember(service, name))
  const hasExplicitMembership = hasCommand(service, 'members.remove')
  if (!hasExplicitMembership) return { peer, former, newcomers: [], emptied: [] }
  const down = service.members.filter(member => !checkHolds(buildHealthyCheck(service, member), facts))
  const newcomers = down.filter(member => !includesMember(listedNames, member))
  // A member that joins by its settings fetches its data by itself, and might never be taken back after a removal.
  const canRemoveAndAddAgain = hasCommand(service, 'members.add')
  const replaceable = canRemoveAndAddAgain ? down.filter(member => !newcomers.includes(member)) : []
  const emptied = replaceable.filter(member => isSeenWithoutData(service, member, facts))
  return { peer, former, newcomers, emptied }
}

function locateFormerMember({ otherHosts, units }: CustomService, listedName: string): FormerMember {
  const host = otherHosts.find(other => listNameAndAddress(other).includes(listedName))?.host
  if (host === undefined) return { word: listedName }
  const unitActiveCheck = { ...factQuery(serviceFact, host, { name: units[0] ?? '' }), is: { active: true } }
  return { word: listedName, host, running: unitActiveCheck }
}

function isSeenWithoutData(service: CustomService, member: ServiceMember, facts: Facts): boolean {
  if (getDataFolder(member) !== undefined)
    return lookUpAnswer(serviceDataQuery(service, member), facts)?.isFilled === false
  const isUninstalled = lookUpAnswer(healthQuery(service, member), facts) === null
  return isUninstalled || findClusterIdOfMember(service, member, facts) === NO_ID
}
