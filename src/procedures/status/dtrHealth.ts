import type { ProductHealth } from '../../compile/product.ts'
import { readDtrMembership } from '../../diagnosis/dtrMembers.ts'
import {
  ALLOWED_OPERATIONS,
  diagnoseRegistry,
  type DtrDiagnosis,
  ADVICE_BY_VERDICT,
  type Verdict,
} from '../../diagnosis/dtrVerdict.ts'
import type { Facts } from '../../plan/fact.ts'
import type { FactRef } from '../../plan/step.ts'
import { compareVersions } from '../../plan/version.ts'
import type { Topology } from '../../playbook/topology.ts'
import { explainClientPullFailure, explainClientPushFailure } from '../../products/acceptance/clientTest.ts'
import { getBalancedAddress, isBalancedNameDown } from '../../products/balancer/ucpRoute.ts'
import {
  healthReportsQuery,
  dtrWebCertificateQuery,
  chooseContactReplica,
  asDtrTopology,
} from '../../products/dtr/queries.ts'
import { findReplicasWithStorageErrors } from '../../products/dtr/withoutStorage.ts'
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
  const diagnosis = diagnoseRegistry(membership)
  const { verdict, hasEvenReplicaCount, leftoverIds } = diagnosis
  const versions = [
    ...new Set(membership.members.map(member => member.version).filter(version => version !== '')),
  ]
  const knownVersions =
    versions.length > 0 ? versions : membership.version === undefined ? [] : [membership.version]
  const common = {
    product: 'DTR',
    versions: knownVersions.sort(compareVersions),
    wanted: dtrTopology.dtr.version,
  }
  const [clockSkew] = checkClockSkew(dtrTopology, membership, facts)
  if (clockSkew)
    return { ...common, state: 'unknown', verdict: [VERDICT_LABELS.unknown], recipe: clockSkew.message }
  if (verdict === 'none' && membership.unreadableHosts.length > 0)
    return {
      ...common,
      state: 'unknown',
      verdict: [VERDICT_LABELS.unknown],
      recipe: `${membership.unreadableHosts.join(', ')} could not be checked for DTR replicas: make sure that ${membership.unreadableHosts.length === 1 ? 'the host answers and its engine runs' : 'these hosts answer and their engines run'}`,
    }
  const pullFailure = explainClientPullFailure(topology, facts) ?? explainBrokenImages(topology, facts)
  const failure = pullFailure ?? explainClientPushFailure(topology, facts)
  if (verdict === 'healthy' && failure !== undefined)
    return {
      ...common,
      state: 'degraded',
      verdict: [VERDICT_LABELS.degraded],
      allows: ALLOWED_OPERATIONS[verdict],
      recipe: `every replica is healthy, but a ${pullFailure === undefined ? 'push to' : 'pull from'} ${dtrTopology.dtr.externalUrl} fails: ${failure}`,
    }
  const hostsWithoutStorage = findReplicasWithStorageErrors(topology, facts).map(({ host }) => host)
  const failingManagers = verdict === 'no-login' ? membership.failingManagers : []
  const recipe =
    hostsWithoutStorage.length > 0 && (verdict === 'degraded' || verdict === 'unwell')
      ? `${hostsWithoutStorage.join(', ')} cannot reach the image storage: repair the storage, and do not remove any replica; \`runbook recover storage-loss\` verifies the storage and restarts replicas that stay unhealthy`
      : failingManagers.length > 0
        ? `UCP is not healthy on ${failingManagers.join(', ')}; ${ADVICE_BY_VERDICT['no-login']}`
        : verdict === 'no-login' && isBalancedNameDown(topology, facts)
          ? `nothing listens at ${getBalancedAddress(topology) ?? ''}; ${ADVICE_BY_VERDICT['no-login']}`
          : suggestFixForDtrDiagnosis(diagnosis)
  return {
    ...common,
    state: toHealthState(diagnosis),
    verdict: [
      VERDICT_LABELS[verdict],
      ...(leftoverIds.length > 0 ? ['stray'] : []),
      ...(hasEvenReplicaCount ? ['even'] : []),
    ],
    allows: ALLOWED_OPERATIONS[verdict],
    ...(recipe !== undefined && { recipe }),
  }
}

function toHealthState(diagnosis: DtrDiagnosis): ProductHealth['state'] {
  const { verdict, hasEvenReplicaCount, leftoverIds } = diagnosis
  if (verdict === 'none') return 'absent'
  if (verdict === 'lost' || verdict === 'unknown') return verdict
  return verdict === 'healthy' && !hasEvenReplicaCount && leftoverIds.length === 0 ? 'healthy' : 'degraded'
}

function suggestFixForDtrDiagnosis(diagnosis: DtrDiagnosis): string | undefined {
  const { verdict, leftoverIds, vanishedIds, failedIds, stoppedIds, incompleteIds } = diagnosis
  const formatIds = (ids: readonly string[]): string => (ids.length === 0 ? '' : ` (${ids.join(', ')})`)
  if (incompleteIds.length > 0 && verdict === 'degraded')
    return `an interrupted join left an incomplete replica: \`runbook apply\` removes it and joins it again${formatIds(incompleteIds)}`
  if (verdict === 'ghost') return `${ADVICE_BY_VERDICT.ghost}${formatIds(vanishedIds)}`
  if (verdict === 'degraded')
    return `${ADVICE_BY_VERDICT.degraded}${formatIds([...failedIds, ...stoppedIds])}`
  if (verdict === 'unwell' && stoppedIds.length > 0)
    return `containers of replicas have not started: \`runbook apply FILE\` starts them${formatIds(stoppedIds)}`
  if (verdict !== 'healthy') return ADVICE_BY_VERDICT[verdict]
  if (leftoverIds.length > 0)
    return `found leftovers of a replica that is not a database member: apply with --prune removes them${formatIds(leftoverIds)}`
  return diagnosis.hasEvenReplicaCount
    ? 'an even number of replicas adds no fault tolerance: add or remove one replica'
    : undefined
}

export function listDtrStatusQueries(topology: Topology, facts: Facts): readonly FactRef[] {
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology) return []
  return [
    healthReportsQuery(dtrTopology, chooseContactReplica(dtrTopology, facts)),
    ...dtrTopology.dtr.replicas.map(dtrWebCertificateQuery),
  ]
}
