/** DTR as its clients meet it, and what is wrong with its replicas. */
import type { DataItem, ClientEndpoint, Problem, Service } from '../../compile/endpoint.ts'
import { type DtrMembership, isDtrGone, readDtrMembership } from '../../diagnosis/dtrMembers.ts'
import { diagnoseDtrHealth } from '../../diagnosis/dtrVerdict.ts'
import { diagnoseHost } from '../../diagnosis/hosts.ts'
import { getDtrQuorums } from '../../diagnosis/quorums.ts'
import { type Facts, lookUpAnswer } from '../../plan/fact.ts'
import type { ReplicaSpec, Topology } from '../../playbook/topology.ts'
import { explainClientPushFailure, getClientPullTestResult } from '../../products/acceptance/clientTest.ts'
import { hasOrWillGetLicense, registryName } from '../../products/acceptance/converge.ts'
import { doBalancersForwardToProduct } from '../../products/balancer/front.ts'
import { asDtrTopology, dtrPingQuery, type DtrTopology } from '../../products/dtr/queries.ts'
import { findReplicasWithStorageErrors } from '../../products/dtr/withoutStorage.ts'
import { countMembers, hasLeader, NOT_INSTALLED } from './swarmEndpoint.ts'
import { withTestsOfMembers } from './members.ts'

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
        inferFromReplicas(dtrTopology, facts, membership)),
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
  // A name or certificate that only the asking host does not know, and a wrong password in the playbook, keep no client out.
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

/** Infers from the replicas and the balancers what clients get, where no host could try it. */
function inferFromReplicas({ topology, dtr }: DtrTopology, facts: Facts, membership: DtrMembership): Service {
  const isHealthy = (replica: ReplicaSpec): boolean | undefined => {
    const ping = lookUpAnswer(dtrPingQuery(replica), facts)
    if (['none', 'stopped'].includes(diagnoseHost(facts, replica.host).engine) || ping === null) return false
    return ping?.code === 0 ? undefined : ping?.healthy
  }
  const health = dtr.replicas.map(isHealthy)
  const isOpen = doBalancersForwardToProduct(topology, facts, 'dtr')
  // After a cutover, DTR's name leads to another registry.
  const isReplaced = topology.loadBalancer?.dtr?.servedBy !== undefined
  const hasFailed =
    ['lost', 'no-login'].includes(diagnoseDtrHealth(membership).verdict) ||
    (health.filter(one => one !== false).length <= health.length / 2 && !health.includes(true)) ||
    hasLeader(topology, facts) === false
  if (isOpen === false || (hasFailed && !isReplaced)) return NO_REQUEST_WORKS
  return isOpen && (isReplaced || health.includes(true))
    ? { state: 'served', detail: 'answers; no pull tried' }
    : { state: 'unknown', detail: 'could not tell' }
}

/** DTR's database has the repositories and their tags. The images' layers are a data item of their own. */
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

const MEMBER_PROBLEMS = {
  stopped: 'the DTR replica is stopped',
  half: 'the DTR replica is incomplete, as after an interrupted join',
  ghost: 'the DTR replica is gone, and still listed',
  failed: 'the DTR replica is not healthy',
} as const

export function listDtrProblems(topology: Topology, facts: Facts): readonly Problem[] {
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology) return []
  const membership = readDtrMembership(dtrTopology, facts)
  const { members, installed, leftovers, unreadableHosts, failingManagers } = membership
  const { verdict, hasEvenReplicaCount } = diagnoseDtrHealth(membership)
  const { replicas } = dtrTopology.dtr
  const blame = (hosts: readonly { readonly host: string }[], text: string): readonly Problem[] =>
    hosts.map(({ host }) => ({ host, text }))
  const failing =
    failingManagers.length === 0 ? '' : `, which is not healthy on ${failingManagers.join(', ')}`
  const clusterProblems = {
    'DTR has no quorum': verdict === 'lost',
    [`DTR cannot check logins with UCP${failing}`]: verdict === 'no-login',
    'the number of DTR replicas is even': hasEvenReplicaCount,
  }
  const lacksReplica = ({ host }: ReplicaSpec): boolean =>
    !unreadableHosts.includes(host) && !installed.some(replica => replica.host === host)
  const stoppedReplicas = installed.filter(({ running }) => !running)
  const silentReplicas = replicas.filter(replica => lookUpAnswer(dtrPingQuery(replica), facts)?.code === 0)
  return [
    ...blame(findReplicasWithStorageErrors(topology, facts), 'DTR cannot reach its storage'),
    ...members.flatMap(({ id, host = id, state }) =>
      state === 'healthy' ? [] : { host, text: MEMBER_PROBLEMS[state] },
    ),
    ...blame(leftovers, 'has leftovers of a replica that DTR does not list'),
    ...blame(stoppedReplicas, MEMBER_PROBLEMS.stopped),
    ...blame(replicas.filter(lacksReplica), 'no DTR replica'),
    ...blame(silentReplicas, "DTR's health request gets no answer"),
    ...Object.entries(clusterProblems).flatMap(([text, isSo]) => (isSo ? { text } : [])),
  ]
}
