import type { ProductHealth } from '../../compile/product.ts'
import { readDtrMembership } from '../../diagnosis/dtrMembers.ts'
import {
  ALLOWED_OPERATIONS,
  diagnoseDtrHealth,
  type DtrDiagnosis,
  type Verdict,
} from '../../diagnosis/dtrVerdict.ts'
import type { Facts } from '../../plan/fact.ts'
import type { FactRef } from '../../plan/step.ts'
import { compareVersions } from '../../plan/version.ts'
import type { Topology } from '../../playbook/topology.ts'
import { explainClientPullFailure, explainClientPushFailure } from '../../products/acceptance/clientTest.ts'
import { doBalancersForwardToProduct } from '../../products/balancer/front.ts'
import {
  healthReportsQuery,
  dtrWebCertificateQuery,
  chooseContactReplica,
  asDtrTopology,
} from '../../products/dtr/queries.ts'
import { explainBrokenImages } from '../../products/inventory/status.ts'
import { checkClockSkew } from '../apply/dtr/clockFindings.ts'

const VERDICT_LABELS: { readonly [verdict in Verdict]: string } = {
  none: 'not installed',
  healthy: 'healthy',
  degraded: 'degraded',
  unwell: 'unwell',
  'no-login': 'logins fail',
  lost: 'lost majority',
  ghost: 'ghost',
  unknown: 'could not tell',
}

export function assessDtrHealth(topology: Topology, facts: Facts): ProductHealth {
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology) throw new Error('the playbook wants no registry')
  const membership = readDtrMembership(dtrTopology, facts)
  const diagnosis = diagnoseDtrHealth(membership)
  const { verdict, hasEvenReplicaCount, leftoverIds } = diagnosis
  const memberVersions = membership.members.map(({ version }) => version).filter(version => version !== '')
  const fallbackVersions = membership.version === undefined ? [] : [membership.version]
  const versions = memberVersions.length > 0 ? [...new Set(memberVersions)] : fallbackVersions
  const common = { product: 'DTR', versions: versions.sort(compareVersions), wanted: dtrTopology.dtr.version }
  const isUnread = verdict === 'none' && membership.unreadableHosts.length > 0
  if (isUnread || checkClockSkew(dtrTopology, membership, facts).length > 0)
    return { ...common, state: 'unknown', verdict: [VERDICT_LABELS.unknown] }
  const failure =
    explainClientPullFailure(topology, facts) ??
    explainBrokenImages(topology, facts) ??
    explainClientPushFailure(topology, facts)
  const allows = ALLOWED_OPERATIONS[verdict]
  if (
    verdict === 'healthy' &&
    (failure !== undefined || doBalancersForwardToProduct(topology, facts, 'dtr') === false)
  )
    return { ...common, state: 'degraded', verdict: [VERDICT_LABELS.degraded], allows }
  const labels = [
    VERDICT_LABELS[verdict],
    ...(leftoverIds.length > 0 ? ['stray'] : []),
    ...(hasEvenReplicaCount ? ['even'] : []),
  ]
  return { ...common, state: toHealthState(diagnosis), verdict: labels, allows }
}

function toHealthState(diagnosis: DtrDiagnosis): ProductHealth['state'] {
  const { verdict, hasEvenReplicaCount, leftoverIds } = diagnosis
  if (verdict === 'none') return 'absent'
  if (verdict === 'lost' || verdict === 'unknown') return verdict
  return verdict === 'healthy' && !hasEvenReplicaCount && leftoverIds.length === 0 ? 'healthy' : 'degraded'
}

export function listDtrStatusQueries(topology: Topology, facts: Facts): readonly FactRef[] {
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology) return []
  return [
    healthReportsQuery(dtrTopology, chooseContactReplica(dtrTopology, facts)),
    ...dtrTopology.dtr.replicas.map(dtrWebCertificateQuery),
  ]
}
