import type { StatusRow } from '../../compile/product.ts'
import { getHaltReason } from '../../diagnosis/hosts.ts'
import { pickPrimaryManager } from '../../diagnosis/primaryManager.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { FactRef, HostName } from '../../plan/step.ts'
import type { Topology, UcpSpec } from '../../playbook/topology.ts'
import { buildLicenseStoredCheck } from '../../products/ucp/cluster.ts'
import { licenseQuery, ucpWebCertificateQuery } from '../../products/ucp/facts.ts'
import { buildCertificateRow } from './certificateRow.ts'

export function listUcpStatusQueries({ ucp }: Topology, facts: Facts): readonly FactRef[] {
  return ucp?.license ? [licenseQuery(pickPrimaryManager(ucp, facts))] : []
}

export function buildUcpLicenseRows({ ucp }: Topology, facts: Facts): readonly StatusRow[] {
  return ucp?.license ? [buildLicenseStatusRow(pickPrimaryManager(ucp, facts), facts)] : []
}

export function buildUcpCertificateRows({ ucp }: Topology, facts: Facts): readonly StatusRow[] {
  return ucp?.managers.flatMap(host => buildCertificateStatusRows(ucp, host, facts)) ?? []
}

function buildLicenseStatusRow(primaryManager: HostName, facts: Facts): StatusRow {
  const item = 'UCP licence'
  const stored = lookUpAnswer(buildLicenseStoredCheck(primaryManager), facts)
  // A manager that is locked, failed or pending gives no reliable answer.
  if (stored === undefined || getHaltReason(facts, primaryManager))
    return { item, state: 'unknown', detail: 'could not be determined' }
  if (stored === null) return { item, state: 'absent', detail: 'none is stored in the swarm' }
  const endsAt = lookUpAnswer(licenseQuery(primaryManager), facts)?.expires
  return endsAt !== undefined
    ? { item, state: 'ok', detail: `ends ${endsAt.slice(0, 10)}`, endsAt }
    : { item, state: 'ok', detail: 'stored in the swarm; its expiry date could not be read' }
}

function buildCertificateStatusRows(ucp: UcpSpec, host: HostName, facts: Facts): readonly StatusRow[] {
  const certificate = lookUpAnswer(ucpWebCertificateQuery(ucp, host), facts)
  if (!certificate) return []
  const row = buildCertificateRow('UCP certificate', host, certificate)
  if (certificate.missing.length === 0) return [row]
  // `runbook apply` can add host names only to certificates that UCP generated, so tell the user how to fix a custom
  // certificate.
  const advice = ucp.certificates
    ? ": put a certificate with these names into 'ucp.certificates', or remove them from 'ucp.sans'"
    : ''
  return [
    { ...row, state: 'degraded', detail: `${row.detail}, lacks ${certificate.missing.join(', ')}${advice}` },
  ]
}
