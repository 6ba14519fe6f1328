import type { StatusRow } from '../../compile/product.ts'
import { findDtrMembership, readDtrMembership } from '../../diagnosis/dtrMembers.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'
import { isMemberHealthy, MAX_REPORT_AGE_SECONDS } from '../../products/dtr/clusterStatus.ts'
import {
  dtrClusterQuery,
  healthReportsQuery,
  dtrWebCertificateQuery,
  chooseContactReplica,
  type DtrTopology,
  asDtrTopology,
} from '../../products/dtr/queries.ts'
import { buildCertificateRow } from './certificateRow.ts'
import type { Problem } from '../../compile/endpoint.ts'
import { diagnoseDtrHealth } from '../../diagnosis/dtrVerdict.ts'
import type { Group } from '../../diagnosis/nextMove.ts'
import { HAS_LEFTOVERS } from '../../diagnosis/replicaGroup.ts'
import type { FactRef } from '../../plan/step.ts'
import { listMemberProblems, toRow } from './members.ts'

export function listDtrStatusQueries(topology: Topology, facts: Facts): readonly FactRef[] {
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology) return []
  return [
    healthReportsQuery(dtrTopology, chooseContactReplica(dtrTopology, facts)),
    ...dtrTopology.dtr.replicas.map(dtrWebCertificateQuery),
  ]
}

export function buildDtrRows(topology: Topology, facts: Facts, replicas: Group): readonly StatusRow[] {
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology) return []
  const ofReplicas = dtrTopology.dtr.replicas.flatMap(({ id, host }) => {
    const member = replicas.members.find(one => one.id === id)
    if (!member) return []
    const remark =
      member.remark ?? (member.isServing ? describeHealthReportAge(dtrTopology, id, facts) : undefined)
    return toRow(`DTR replica ${id}`, { ...member, host, remark })
  })
  return [
    ...ofReplicas,
    ...buildDtrCertificateRows(topology, facts),
    buildDatabaseStatusRow(dtrTopology, facts, replicas),
  ]
}

export function listDtrProblems(topology: Topology, facts: Facts, replicas: Group): readonly Problem[] {
  const membership = findDtrMembership(topology, facts)
  if (!membership) return []
  const { leftovers, failingManagers } = membership
  const { verdict, hasEvenReplicaCount } = diagnoseDtrHealth(membership)
  const failing =
    failingManagers.length === 0 ? '' : `, which is not healthy on ${failingManagers.join(', ')}`
  return [
    ...listMemberProblems(replicas),
    ...leftovers.map(({ host }) => ({ host, text: HAS_LEFTOVERS })),
    ...(verdict === 'lost' ? [{ text: 'DTR has no quorum' }] : []),
    ...(verdict === 'no-login' ? [{ text: `DTR cannot check logins with UCP${failing}` }] : []),
    ...(hasEvenReplicaCount ? [{ text: 'the number of DTR replicas is even' }] : []),
  ]
}

/** Builds the status row for DTR's database, from the cluster status that DTR itself reports. */
function buildDatabaseStatusRow(dtrTopology: DtrTopology, facts: Facts, { members }: Group): StatusRow {
  const item = 'DTR database'
  const cluster = lookUpAnswer(dtrClusterQuery(dtrTopology, chooseContactReplica(dtrTopology, facts)), facts)
  if (readDtrMembership(dtrTopology, facts).database === 'no-login')
    return { item, state: 'degraded', detail: 'has a quorum, but logins fail, so replicas cannot be listed' }
  if (cluster === undefined) return { item, state: 'unknown', detail: 'could not tell' }
  if (cluster === null) return { item, state: 'absent', detail: 'no replica answers' }
  if (cluster.code !== undefined) return { item, state: 'degraded', detail: `answers ${cluster.code}` }
  const withoutCopies = cluster.ids.filter(id => cluster.members[id]?.copies === false)
  const notes = [
    ...(withoutCopies.length > 0 ? [`some tables have no copy on ${withoutCopies.join(', ')}`] : []),
    ...(cluster.even ? ['even number of replicas'] : []),
    ...cluster.issues,
  ]
  // DTR keeps reporting a replica as healthy for a while after its host has died, so do not count replicas that are not serving.
  const unconfirmed = members.filter(({ id = '', isWanted, isServing }) => {
    const report = cluster.members[id]
    return isWanted && report && isMemberHealthy(report) && !isServing
  })
  const healthy = cluster.healthy - unconfirmed.length
  const detail = [`${healthy} of ${cluster.count} replicas healthy`, ...notes].join('; ')
  const isWell = cluster.whole && !cluster.even && unconfirmed.length === 0
  return { item, state: isWell ? 'ok' : 'degraded', detail }
}

/** Formats the age of a DTR replica's last health report, such as 'last health report 12 s ago'. */
function describeHealthReportAge(dtrTopology: DtrTopology, id: string, facts: Facts): string | undefined {
  const query = healthReportsQuery(dtrTopology, chooseContactReplica(dtrTopology, facts))
  const age = lookUpAnswer(query, facts)?.[id]?.ageSeconds
  if (age === undefined || age === null) return undefined
  return `last health report ${Math.max(0, age)} s ago${age > MAX_REPORT_AGE_SECONDS ? ', which is overdue' : ''}`
}

/** Returns one status row per distinct expiry date among the web certificates of the DTR replicas. */
export function buildDtrCertificateRows({ dtr }: Topology, facts: Facts): readonly StatusRow[] {
  const firstRowByExpiry = new Map<string, StatusRow>()
  for (const replica of dtr?.replicas ?? []) {
    const certificate = lookUpAnswer(dtrWebCertificateQuery(replica), facts)
    if (certificate && !firstRowByExpiry.has(certificate.expires))
      firstRowByExpiry.set(
        certificate.expires,
        buildCertificateRow('DTR certificate', replica.host, certificate),
      )
  }
  return [...firstRowByExpiry.values()]
}
