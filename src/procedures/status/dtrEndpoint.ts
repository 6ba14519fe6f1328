/** DTR's health from the point of view of its clients. */
import type { DataItem, ClientEndpoint, Service } from '../../compile/endpoint.ts'
import { type DtrMembership, isDtrGone, readDtrMembership } from '../../diagnosis/dtrMembers.ts'
import { diagnoseDtrHealth } from '../../diagnosis/dtrVerdict.ts'
import { getDtrQuorums } from '../../diagnosis/quorums.ts'
import type { Facts } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'
import { explainClientPushFailure, getClientPullTestResult } from '../../products/acceptance/clientTest.ts'
import { hasOrWillGetLicense, registryName } from '../../products/acceptance/converge.ts'
import { doBalancersForwardToProduct } from '../../products/balancer/front.ts'
import { asDtrTopology } from '../../products/dtr/queries.ts'
import { countMembers, NOT_INSTALLED } from './swarmEndpoint.ts'
import { withTestsOfMembers } from './members.ts'
import { readReplicas } from '../../diagnosis/replicaGroup.ts'
import { hasLeader } from '../../diagnosis/swarmHealth.ts'

export const NO_REQUEST_WORKS: Service = { state: 'down', detail: 'pulls and pushes fail' }

export function buildRegistryClientEndpoint(address: string, judge: ClientEndpoint['judge']): ClientEndpoint {
  const name = address.startsWith('registry') ? address : `registry ${address}`
  return { name, use: `pull or push at ${address}`, testClients: ['pull', 'push'], judge }
}

export function describeRefusedPushes(name: string): Service {
  return { state: 'down', detail: 'pulls work, pushes fail', refused: `push to ${name}` }
}

export function listDtrEndpoints(topology: Topology): readonly ClientEndpoint[] {
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology) return []
  const name = registryName(dtrTopology.dtr.externalUrl)
  const judge = (facts: Facts): Service => {
    const membership = readDtrMembership(dtrTopology, facts)
    if (isDtrGone(membership, facts)) return NOT_INSTALLED
    return {
      ...(judgeRegistryByTestPull(topology, facts, membership, name) ??
        inferFromReplicas(topology, facts, membership)),
      ...countMembers('replica', getDtrQuorums(topology, facts), facts),
    }
  }
  return [
    {
      ...buildRegistryClientEndpoint(name, withTestsOfMembers(topology, name, judge)),
      certificate: { item: 'DTR certificate', section: 'dtr' },
    },
  ]
}

function judgeRegistryByTestPull(
  topology: Topology,
  facts: Facts,
  { database }: DtrMembership,
  name: string,
): Service | undefined {
  const test = getClientPullTestResult(topology, facts)
  // Ignore a failure that affects only the test: a name or certificate unknown to the testing host,
  // or a wrong password in the playbook.
  const isTestItselfMisconfigured = test?.isLocal || database === 'refused'
  if (!test || isTestItselfMisconfigured) return undefined
  if (test.pulled === 'failed') return NO_REQUEST_WORKS
  const registryIsUp = (detail: string): Service => ({ state: 'served', detail })
  if (test.pulled === 'broken') return registryIsUp('test image is damaged')
  if (explainClientPushFailure(topology, facts) !== undefined) return describeRefusedPushes(name)
  if (test.push !== undefined) return registryIsUp('pulls and pushes work')
  if (test.pulled === 'whole') return registryIsUp('pulls work')
  return registryIsUp(hasOrWillGetLicense({ topology, facts }) ? 'logins work' : 'logins work; no licence')
}

/** If no host could run a test pull, infers from the replicas and the load balancers whether clients are served. */
function inferFromReplicas(topology: Topology, facts: Facts, membership: DtrMembership): Service {
  const { members } = readReplicas({ topology, facts, lost: [] })
  const health = members.filter(({ isWanted }) => isWanted).map(({ isServing }) => isServing)
  const isOpen = doBalancersForwardToProduct(topology, facts, 'dtr')
  // After a migration, the load balancer sends DTR's clients to another registry, so a failure of DTR no longer affects them.
  const isReplaced = topology.loadBalancer?.dtr?.servedBy !== undefined
  const hasFailed =
    ['lost', 'no-login'].includes(diagnoseDtrHealth(membership).verdict) ||
    (health.filter(one => one !== false).length <= health.length / 2 && !health.includes(true)) ||
    hasLeader(topology, facts) === false
  if (isOpen === false || (hasFailed && !isReplaced)) return NO_REQUEST_WORKS
  return isOpen && (isReplaced || health.includes(true))
    ? { state: 'served', detail: 'answers; pull not tested' }
    : { state: 'unknown', detail: 'could not tell' }
}

/**
 * Describes DTR's database, which holds the repositories and tags, for `runbook status` and backups.
 * Image layers are listed separately.
 */
export function listDtrDataItems(topology: Topology): readonly DataItem[] {
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology) return []
  const judge: DataItem['judge'] = facts => {
    const membership = readDtrMembership(dtrTopology, facts)
    if (isDtrGone(membership, facts)) return 'absent'
    return membership.database === 'listed' || membership.installed.length > 0 ? 'there' : 'unknown'
  }
  return [{ name: "DTR's database", inBackup: topology.backup ? 'copy' : 'no', lostWith: ['dtr'], judge }]
}
