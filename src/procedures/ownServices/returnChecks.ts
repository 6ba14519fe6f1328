import { findExpectedClusterId, doFollowersServeClients } from '../../diagnosis/ownServices.ts'
import type { Facts } from '../../plan/fact.ts'
import type { Check } from '../../plan/step.ts'
import type { OwnService, ServiceMember } from '../../products/ownServices/declared.ts'
import { buildHealthyCheck, buildServesCheck } from '../../products/ownServices/facts.ts'
import { identityQuery } from '../../products/ownServices/identity.ts'

/** Lists the checks that a member is back: it is healthy, belongs to the same cluster as before, and serves a client. */
export function listReturnChecks(service: OwnService, member: ServiceMember, facts: Facts): readonly Check[] {
  const id = findExpectedClusterId(service, facts)
  return [
    buildHealthyCheck(service, member),
    ...(id === undefined ? [] : [{ ...identityQuery(service, member), is: { id } }]),
    ...(doFollowersServeClients(service, facts) ? [buildServesCheck(service, member)] : []),
  ]
}
