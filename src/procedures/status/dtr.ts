import type { StatusRow } from '../../compile/product.ts'
import { readDtrMembership } from '../../diagnosis/dtrMembers.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { ReplicaSpec, Topology } from '../../playbook/topology.ts'
import { isMemberHealthy, MAX_REPORT_AGE_SECONDS } from '../../products/dtr/clusterStatus.ts'
import { listRequiredContainers, type ReplicaContainers } from '../../products/dtr/containers.ts'
import {
  dtrClusterQuery,
  dtrPingQuery,
  dtrReplicaQuery,
  healthReportsQuery,
  dtrWebCertificateQuery,
  chooseContactReplica,
  type DtrTopology,
  asDtrTopology,
} from '../../products/dtr/queries.ts'
import { buildCertificateRow } from './certificateRow.ts'

export function dtrStatus(topology: Topology, facts: Facts): readonly StatusRow[] {
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology) return []
  return [
    ...dtrTopology.dtr.replicas.map(replica => buildReplicaStatusRow(dtrTopology, replica, facts)),
    ...buildCertificateStatusRows(dtrTopology, facts),
    buildDatabaseStatusRow(dtrTopology, facts),
  ]
}

function buildReplicaStatusRow(dtrTopology: DtrTopology, replica: ReplicaSpec, facts: Facts): StatusRow {
  const row = { item: `DTR replica ${replica.id}`, host: replica.host }
  const onHost = lookUpAnswer(dtrReplicaQuery(replica), facts)
  if (onHost === undefined) return { ...row, state: 'unknown', detail: 'could not tell' }
  if (onHost === null) return { ...row, state: 'absent', detail: 'not installed' }
  const containers = onHost[replica.id]
  if (!containers) return { ...row, state: 'absent', detail: 'another replica is on this host' }
  const { version } = containers
  if (!containers.running)
    return { ...row, state: 'degraded', detail: `${version}: ${describeRunningContainers(containers)}` }
  const ping = lookUpAnswer(dtrPingQuery(replica), facts)
  if (ping === undefined)
    return { ...row, state: 'unknown', detail: `${version}: its /_ping endpoint could not be queried` }
  if (ping?.code === 200)
    return { ...row, state: 'ok', detail: version + describeHealthReportAge(dtrTopology, replica.id, facts) }
  const answer = ping ? `${ping.code} ${ping.error}`.trimEnd() : 'refused'
  return { ...row, state: 'degraded', detail: `${version}: _ping ${answer}` }
}

function buildDatabaseStatusRow(dtrTopology: DtrTopology, facts: Facts): StatusRow {
  const item = 'DTR database'
  const cluster = lookUpAnswer(dtrClusterQuery(dtrTopology, chooseContactReplica(dtrTopology, facts)), facts)
  if (readDtrMembership(dtrTopology, facts).database === 'no-login')
    return { item, state: 'degraded', detail: 'has its quorum; logins fail, so members cannot be listed' }
  if (cluster === undefined) return { item, state: 'unknown', detail: 'could not tell' }
  if (cluster === null) return { item, state: 'absent', detail: 'no replica answers' }
  if (cluster.code !== undefined) return { item, state: 'degraded', detail: `answers ${cluster.code}` }
  const withoutCopies = cluster.ids.filter(id => cluster.members[id]?.copies === false)
  const notes = [
    ...(withoutCopies.length > 0 ? [`tables without a copy on ${withoutCopies.join(', ')}`] : []),
    ...(cluster.even ? ['even number of members'] : []),
    ...cluster.issues,
  ]
  // The last report of a replica stays fresh for a while after its host has died.
  const unconfirmed = dtrTopology.dtr.replicas.filter(replica => {
    const member = cluster.members[replica.id]
    return member && isMemberHealthy(member) && lookUpAnswer(dtrPingQuery(replica), facts)?.code !== 200
  })
  const healthy = cluster.healthy - unconfirmed.length
  const detail = [`${healthy} of ${cluster.count} members healthy`, ...notes].join('; ')
  const isWell = cluster.whole && !cluster.even && unconfirmed.length === 0
  return { item, state: isWell ? 'ok' : 'degraded', detail }
}

function describeRunningContainers({ version, containers, up, half }: ReplicaContainers): string {
  if (!half) return `${up} of ${containers} containers up`
  return `${up} of ${listRequiredContainers(version).length} containers up; the others were never made or are gone`
}

/** Formats the age of a DTR replica's last health report, such as ', last health report 12 s ago'. */
function describeHealthReportAge(dtrTopology: DtrTopology, id: string, facts: Facts): string {
  const query = healthReportsQuery(dtrTopology, chooseContactReplica(dtrTopology, facts))
  const age = lookUpAnswer(query, facts)?.[id]?.ageSeconds
  if (age === undefined || age === null) return ''
  return `, last health report ${Math.max(0, age)} s ago${age > MAX_REPORT_AGE_SECONDS ? ', which is overdue' : ''}`
}

/** Returns one status row per distinct expiry date among the web certificates of the DTR replicas. */
function buildCertificateStatusRows(dtrTopology: DtrTopology, facts: Facts): readonly StatusRow[] {
  const firstRowByExpiry = new Map<string, StatusRow>()
  for (const replica of dtrTopology.dtr.replicas) {
    const certificate = lookUpAnswer(dtrWebCertificateQuery(replica), facts)
    if (certificate && !firstRowByExpiry.has(certificate.expires))
      firstRowByExpiry.set(
        certificate.expires,
        buildCertificateRow('DTR certificate', replica.host, certificate),
      )
  }
  return [...firstRowByExpiry.values()]
}
