import { checkHolds } from '../../plan/check.ts'
import { lookUpAnswer, factQuery, type Facts } from '../../plan/fact.ts'
import type { Check, HostName } from '../../plan/step.ts'
import type { UcpSpec } from '../../playbook/topology.ts'
import { containersQuery } from '../docker/facts.ts'
import { swarmConfigFact } from '../docker/swarmFacts.ts'
import { buildSwarmManagerChecks, buildSwarmWorkerChecks } from '../swarm/checks.ts'
import { ucpConfigQuery, licenseQuery, ucpPingQuery } from './facts.ts'
import { parseLicenseExpiryMs } from './license.ts'

export function findManagerWithCertificate(
  { certificates, managers }: UcpSpec,
  facts: Facts,
): HostName | undefined {
  if (!certificates) return undefined
  const { ca, cert } = certificates
  const expectedFiles = { ca: ca.sha256, cert: cert.sha256, key: true }
  return managers.find(host => checkHolds({ fact: 'ucp.certificates', host, is: expectedFiles }, facts))
}

export function buildUcpHealthyCheck(ucp: UcpSpec, host: HostName): Check {
  return { ...ucpPingQuery(ucp, host), is: { status: 200, healthy: true } }
}

export function buildDatabasesRunningCheck(host: HostName): Check {
  return { ...containersQuery(host, 'ucp-'), is: { 'ucp-auth-store': { up: true }, 'ucp-kv': { up: true } } }
}

/** Returns a check that UCP's two databases (etcd and the auth store) are down on a manager, as expected while it is stopped. */
export function buildUcpDatabasesDownCheck(host: HostName): Check {
  return {
    ...containersQuery(host, 'ucp-'),
    is: { 'ucp-kv': { up: false }, 'ucp-auth-store': { up: false } },
  }
}

export function buildUcpVersionCheck(ucp: UcpSpec, host: HostName): Check {
  return { fact: 'ucp.node', host, is: { version: ucp.version } }
}

export function buildUcpManagerChecks(
  ucp: UcpSpec,
  host: HostName,
  primaryManager: HostName,
): readonly Check[] {
  return [
    ...buildSwarmManagerChecks(host, primaryManager),
    buildUcpVersionCheck(ucp, host),
    buildDatabasesRunningCheck(host),
    buildUcpHealthyCheck(ucp, host),
  ]
}

export function buildUcpWorkerChecks(
  ucp: UcpSpec,
  host: HostName,
  primaryManager: HostName,
): readonly Check[] {
  return [...buildSwarmWorkerChecks(host, primaryManager), buildUcpVersionCheck(ucp, host)]
}

/** Checks that a licence is stored in the swarm's configs. Does not check that the licence is valid. */
export function buildLicenseStoredCheck(primaryManager: HostName): Check {
  return { ...storedLicenseQuery(primaryManager), is: { name: LICENSE_CONFIG_NAME } }
}

export function storedLicenseQuery(host: HostName) {
  return factQuery(swarmConfigFact, host, { name: LICENSE_CONFIG_NAME })
}

const LICENSE_CONFIG_NAME = 'com.docker.license'

/** Checks that administrators may run containers on managers and DTR nodes, which DTR's installer needs. */
export function buildAdminSchedulingCheck(ucp: UcpSpec, primaryManager: HostName): Check {
  return {
    ...ucpConfigQuery(ucp, primaryManager, 'scheduling_configuration'),
    is: { login: 'ok', settings: { enable_admin_ucp_scheduling: true } },
  }
}

export function getPlaybookLicenseExpiryIfLater(
  { license }: UcpSpec,
  facts: Facts,
  host: HostName,
): string | undefined {
  const newExpiryMs = parseLicenseExpiryMs(license?.signed ?? '')
  const installed = lookUpAnswer(licenseQuery(host), facts)
  if (newExpiryMs === undefined || !installed || newExpiryMs <= Date.parse(installed.expires))
    return undefined
  return new Date(newExpiryMs).toISOString()
}
