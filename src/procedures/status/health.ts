/** Each product's overall health, summarized from its members and its client tests. */
import type { ProductHealth, StatusRow } from '../../compile/product.ts'
import type { Groups } from '../../diagnosis/groups.ts'
import { ALLOWED_OPERATIONS, diagnoseDtrHealth, type Verdict } from '../../diagnosis/dtrVerdict.ts'
import { readDtrMembership } from '../../diagnosis/dtrMembers.ts'
import { type Group, listListed } from '../../diagnosis/nextMove.ts'
import { assessEngines, assessSwarm, toVerdict } from '../../diagnosis/swarmHealth.ts'
import type { Facts } from '../../plan/fact.ts'
import { compareVersions } from '../../plan/version.ts'
import type { Topology, UcpSpec } from '../../playbook/topology.ts'
import { explainClientPullFailure, explainClientPushFailure } from '../../products/acceptance/clientTest.ts'
import { doBalancersForwardToProduct } from '../../products/balancer/front.ts'
import { asDtrTopology, type DtrTopology } from '../../products/dtr/queries.ts'
import { buildImageSamplePullStatusRows, explainBrokenImages } from '../../products/inventory/status.ts'
import { buildPushPullStatusRows } from '../../products/registry/client.ts'
import { checkClockSkew } from '../apply/dtr/clockFindings.ts'
import { listServiceHealth } from '../customServices/status.ts'
import { buildMemberRows } from './members.ts'

export function listProductHealth(
  topology: Topology,
  facts: Facts,
  groups: Groups,
): readonly ProductHealth[] {
  const { docker, ucp, swarm, registry } = topology
  const dtrTopology = asDtrTopology(topology)
  const health: ProductHealth[] = []
  const add = (product: string, { members }: Pick<Group, 'members'>, wanted: string, verdict: Summary) => {
    const versions = [...new Set(members.flatMap(({ version }) => version || []))].sort(compareVersions)
    health.push({ product, versions, wanted, ...verdict })
  }
  if (docker.hosts.length > 0)
    add('Docker Engine', groups.engines, docker.version, sumUpEngines(topology, facts, groups.engines))
  if (ucp) add('UCP', groups.ucp, ucp.version, toVerdict(sumUpUcp(ucp, groups.ucp)))
  if (swarm) add('Swarm', groups.engines, docker.version, assessSwarm(topology, facts))
  if (dtrTopology)
    add(
      'DTR',
      { members: listListed(groups.replicas) },
      dtrTopology.dtr.version,
      sumUpDtr(dtrTopology, facts),
    )
  if (registry) {
    const rows = [
      ...buildMemberRows('registry', registry.hosts, groups.registry),
      ...buildPushPullStatusRows(topology, facts),
      ...buildImageSamplePullStatusRows(topology, facts),
    ]
    add('registry', groups.registry, registry.version, toVerdict(sumUpRows(rows)))
  }
  return [...health, ...listServiceHealth(topology, facts)]
}

type Summary = Pick<ProductHealth, 'state' | 'verdict' | 'allows'>

function sumUpRows(rows: readonly StatusRow[]): ProductHealth['state'] {
  if (rows.every(({ state }) => state === 'ok')) return 'healthy'
  if (rows.every(({ state }) => state === 'absent')) return 'absent'
  return rows.every(({ state }) => state === 'ok' || state === 'unknown') ? 'unknown' : 'degraded'
}

/**
 * Summarizes the health of the Docker Engines.
 * With UCP, the status has no separate line for the swarm, so this includes the swarm.
 */
function sumUpEngines(topology: Topology, facts: Facts, engines: Group): Summary {
  const summary = topology.swarm ? assessEngines(engines) : assessSwarm(topology, facts)
  const hasFault = engines.members.some(({ reason }) => reason !== undefined)
  return summary.state === 'healthy' && hasFault ? toVerdict('degraded') : summary
}

function sumUpUcp(ucp: UcpSpec, group: Group): ProductHealth['state'] {
  const managers = group.members.filter(({ host }) => ucp.managers.includes(host))
  if (managers.every(({ state }) => state === 'empty')) return 'absent'
  if (managers.every(({ version }) => version === undefined)) return 'unknown'
  if (group.quorum === 'lost') return 'lost'
  if (managers.some(({ version, reason }) => version === undefined || reason !== undefined)) return 'degraded'
  return managers.some(({ state }) => state === 'unknown') ? 'unknown' : 'healthy'
}

const SUMMARY_OF_DTR: { readonly [verdict in Verdict]: Summary } = {
  none: toVerdict('absent'),
  healthy: toVerdict('healthy'),
  degraded: toVerdict('degraded'),
  lost: toVerdict('lost'),
  unknown: toVerdict('unknown'),
  unwell: { state: 'degraded', verdict: ['unwell'] },
  'no-login': { state: 'degraded', verdict: ['logins fail'] },
  ghost: { state: 'degraded', verdict: ['ghost'] },
}

function sumUpDtr(dtrTopology: DtrTopology, facts: Facts): Summary {
  const { topology } = dtrTopology
  const membership = readDtrMembership(dtrTopology, facts)
  const { verdict, hasEvenReplicaCount, leftoverIds } = diagnoseDtrHealth(membership)
  const isUnread = verdict === 'none' && membership.unreadableHosts.length > 0
  if (isUnread || checkClockSkew(dtrTopology, membership, facts).length > 0) return toVerdict('unknown')
  const allows = ALLOWED_OPERATIONS[verdict]
  const failure =
    explainClientPullFailure(topology, facts) ??
    explainBrokenImages(topology, facts) ??
    explainClientPushFailure(topology, facts)
  const failsClients = failure !== undefined || doBalancersForwardToProduct(topology, facts, 'dtr') === false
  if (verdict === 'healthy' && failsClients) return { ...toVerdict('degraded'), allows }
  const { state, verdict: labels } = SUMMARY_OF_DTR[verdict]
  const flaws = [...(leftoverIds.length > 0 ? ['stray'] : []), ...(hasEvenReplicaCount ? ['even'] : [])]
  return {
    state: state === 'healthy' && flaws.length > 0 ? 'degraded' : state,
    verdict: [...labels, ...flaws],
    allows,
  }
}
