import { findExpectedClusterId, doFollowersServeClients } from '../../diagnosis/customServices.ts'
import type { Facts } from '../../plan/fact.ts'
import type { Check } from '../../plan/step.ts'
import type { CustomService, ServiceMember } from '../../products/customServices/declared.ts'
import { buildHealthyCheck, buildServesCheck } from '../../products/customServices/facts.ts'
import { identityQuery } from '../../products/customServices/identity.ts'

/**
 * Lists the checks that show that a member has rejoined: it is healthy, has the same cluster id as before, and answers a client.
 */
export function listChecksThatMemberHasRejoined(
  service: CustomService,
  member: ServiceMember,
  facts: Facts,
): readonly Check[] {
  const id = findExpectedClusterId(service, facts)
  return [
    buildHealthyCheck(service, member),
    ...(id === undefined ? [] : [{ ...identityQuery(service, member), is: { id } }]),
    ...(doFollowersServeClients(service, facts) ? [buildServesCheck(service, member)] : []),
  ]
}
