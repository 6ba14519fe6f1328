import { checkHolds } from '../plan/check.ts'
import { lookUpAnswer, type Facts } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import { compareVersions } from '../plan/version.ts'
import type { UcpSpec } from '../playbook/topology.ts'
import { containersQuery } from '../products/docker/facts.ts'
import type { UpgradePath } from '../products/hops.ts'
import { ucpNodeQuery } from '../products/ucp/facts.ts'
import { customCertificateQuery, buildCertificateServedCheck } from '../products/ucp/customCertificate.ts'
import { findUcpUpgradePath } from '../products/ucp/upgradePath.ts'
import { reportsNoSwarm } from './hosts.ts'

/** Returns the UCP version on a node, if known. UCP containers on a host outside any swarm are leftovers, and are ignored. */
export function getUcpVersion(host: HostName, facts: Facts): string | undefined {
  return reportsNoSwarm(facts, host) ? undefined : lookUpAnswer(ucpNodeQuery(host), facts)?.version
}

export function isUcpInstalled(ucp: UcpSpec, facts: Facts): boolean {
  return ucp.managers.some(host => lookUpAnswer(ucpNodeQuery(host), facts))
}

export function isUcpOnHost(facts: Facts, host: HostName): boolean {
  return getUcpVersion(host, facts) !== undefined
}

/**
 * During a switch to a new CA, lists the UCP managers that do not serve the new certificate yet.
 * Having the new CA's file is not enough. For example, an interrupted step can leave a manager serving the old certificate.
 */
export function findManagersAwaitingNewCa(ucp: UcpSpec, facts: Facts): readonly HostName[] {
  const { certificates } = ucp
  if (!certificates) return []
  const getCa = (host: HostName) => lookUpAnswer(customCertificateQuery(ucp, host), facts)?.ca
  const managers = ucp.managers.filter(host => isUcpOnHost(facts, host) && getCa(host) !== undefined)
  if (managers.every(host => getCa(host) === certificates.ca.sha256)) return []
  const installedManagersFirst = [...new Set([...managers, ...ucp.managers])]
  return installedManagersFirst.filter(
    host => !checkHolds(buildCertificateServedCheck(ucp, certificates, host), facts),
  )
}

export function getOldestUcpVersion(ucp: UcpSpec, facts: Facts): string | undefined {
  return listUcpVersions(ucp, facts)[0]
}

function listUcpVersions(ucp: UcpSpec, facts: Facts): readonly string[] {
  return [...ucp.managers, ...ucp.workers]
    .flatMap(host => getUcpVersion(host, facts) ?? [])
    .sort(compareVersions)
}

export function planUcpUpgradePath(ucp: UcpSpec, facts: Facts): UpgradePath | undefined {
  const versions = listUcpVersions(ucp, facts)
  const [from] = versions
  return from === undefined ? undefined : findUcpUpgradePath(from, ucp.version, versions.at(-1))
}

/** Matches swarm task containers (SERVICE.SLOT.TASK). Swarm replaces stopped tasks by itself. */
const SWARM_TASK = /^[^.]+\.[^.]+\.[^.]+$/

/** Lists a manager's stopped containers of UCP. Omits `ucp-reconcile`, for which being stopped is normal. */
export function listStoppedUcpContainers(host: HostName, facts: Facts): readonly string[] {
  return Object.entries(lookUpAnswer(containersQuery(host, 'ucp-'), facts) ?? {})
    .flatMap(([name, { up }]) => (up || name === 'ucp-reconcile' || SWARM_TASK.test(name) ? [] : name))
    .sort()
}
