import { checkHolds } from '../../plan/check.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { UcpSpec } from '../../playbook/topology.ts'
import { getUcpVersion, ucpNodeQuery } from './facts.ts'
import { ownCertificateQuery, buildCertificateServedCheck } from './ownCertificate.ts'

export function isUcpInstalled(ucp: UcpSpec, facts: Facts): boolean {
  return ucp.managers.some(host => lookUpAnswer(ucpNodeQuery(host), facts))
}

export function isUcpOnHost(facts: Facts, host: HostName): boolean {
  return getUcpVersion(host, facts) !== undefined
}

/**
 * While UCP moves to another CA, returns the managers that do not serve the playbook's certificate yet. After an interrupted
 * step, a manager may have the new CA's file and still serve the old certificate. So may one that is yet to start or join.
 */
export function findManagersAwaitingNewCa(ucp: UcpSpec, facts: Facts): readonly HostName[] {
  const { certificates } = ucp
  if (!certificates) return []
  const getCa = (host: HostName) => lookUpAnswer(ownCertificateQuery(ucp, host), facts)?.ca
  const managers = ucp.managers.filter(host => isUcpOnHost(facts, host) && getCa(host) !== undefined)
  if (managers.every(host => getCa(host) === certificates.ca.sha256)) return []
  return [...new Set([...managers, ...ucp.managers])].filter(
    host => !checkHolds(buildCertificateServedCheck(ucp, certificates, host), facts),
  )
}
