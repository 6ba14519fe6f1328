import type { StatusRow } from '../../compile/product.ts'
import { getHaltReason } from '../../diagnosis/hosts.ts'
import { pickPrimaryManager } from '../../diagnosis/primaryManager.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology, UcpSpec } from '../../playbook/topology.ts'
import { buildLicenseStoredCheck } from '../../products/ucp/cluster.ts'
import { licenseQuery, ucpNodeQuery, ucpPingQuery, ucpWebCertificateQuery } from '../../products/ucp/facts.ts'
import { swarmOutageLabels, lookUpAnswerUnlessSwarmDown, buildNodeStatusRow } from './swarm.ts'
import { buildCertificateRow } from './certificateRow.ts'

export function buildUcpStatusRows(topology: Topology, facts: Facts): readonly StatusRow[] {
  const { ucp } = topology
  if (!ucp) return []
  const primary = pickPrimaryManager(ucp, facts)
  return [
    ...ucp.managers.map(host => buildManagerStatusRow(ucp, host, facts)),
    ...ucp.workers.map(host =>
      buildNodeStatusRow('UCP worker', host, primary, facts, 'active', row =>
        addUcpToWorkerRow(host, row, facts),
      ),
    ),
    ...ucp.managers.flatMap(host => buildCertificateStatusRows(ucp, host, facts)),
    ...(ucp.license ? [buildLicenseStatusRow(primary, facts)] : []),
  ]
}

function buildManagerStatusRow(ucp: UcpSpec, host: HostName, facts: Facts): StatusRow {
  const row = { item: 'UCP manager', host }
  const node = lookUpAnswer(ucpNodeQuery(host), facts)
  const ping = lookUpAnswer(ucpPingQuery(ucp, host), facts)
  if (node === undefined) return { ...row, state: 'unknown', detail: 'could not be determined' }
  const swarmOutage = getHaltReason(facts, host)
  if (swarmOutage) return { ...row, state: 'degraded', detail: swarmOutageLabels[swarmOutage] }
  if (node === null) return { ...row, state: 'absent', detail: 'UCP is not installed' }
  const { version } = node
  if (ping === undefined)
    return { ...row, state: 'unknown', detail: `${version}, health could not be determined` }
  if (ping === null)
    return { ...row, state: 'degraded', detail: `${version}, does not listen on ${ucp.controllerPort}` }
  if (!ping.healthy) return { ...row, state: 'degraded', detail: `${version}, /_ping answers ${ping.status}` }
  const detail = `${version}, ${version === ucp.version ? 'healthy' : `wanted ${ucp.version}`}`
  return { ...row, state: 'ok', detail }
}

function addUcpToWorkerRow(host: HostName, row: StatusRow, facts: Facts): StatusRow {
  const node = lookUpAnswer(ucpNodeQuery(host), facts)
  if (node === undefined)
    return { ...row, state: 'unknown', detail: 'ready; could not check whether UCP is running' }
  if (node === null) return { ...row, state: 'degraded', detail: 'ready, without UCP' }
  return { ...row, detail: `${node.version}, ${row.detail}` }
}

function buildLicenseStatusRow(primaryManager: HostName, facts: Facts): StatusRow {
  const item = 'UCP licence'
  const stored = lookUpAnswerUnlessSwarmDown(buildLicenseStoredCheck(primaryManager), facts)
  if (stored === undefined) return { item, state: 'unknown', detail: 'could not be determined' }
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
