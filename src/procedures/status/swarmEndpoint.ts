/** The health of the swarm and UCP from the point of view of their clients, and their cluster-wide problems. */
import { getClusterSpec } from '../../compile/clusterSpec.ts'
import type {
  DowntimeQuery,
  DataItem,
  Members,
  ClientEndpoint,
  Problem,
  Service,
} from '../../compile/endpoint.ts'
import { hasManagerState } from '../../diagnosis/hosts.ts'
import { listDeadUnlistedNodes } from '../../diagnosis/nodesToRemove.ts'
import { getSwarmQuorums, getUcpQuorums } from '../../diagnosis/quorums.ts'
import { diagnoseSwarm, isSwarmStateOnAnyHost } from '../../diagnosis/swarm.ts'
import { hasEvenManagerCount, hasLeader } from '../../diagnosis/swarmHealth.ts'
import { nameQuorums } from '../../plan/quorumNames.ts'
import { factQuery, type Facts, lookUpAnswer } from '../../plan/fact.ts'
import { countQuorum } from '../../plan/quorum.ts'
import type { Quorum } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { doBalancersForwardToProduct } from '../../products/balancer/front.ts'
import {
  listReplicasCutOffFromUcpBalancer,
  isUcpBalancerUnreachable,
  listRouteOpenChecks,
} from '../../products/balancer/ucpRoute.ts'
import { nodeDowntimeFact } from '../../products/docker/downtime.ts'
import { readGroups } from '../../diagnosis/groups.ts'
import type { Group } from '../../diagnosis/nextMove.ts'
import { listUcpDatabasesWithoutQuorum } from '../../diagnosis/ucpGroup.ts'
import { listMemberProblems } from './members.ts'

/** Returns the member counts of the weakest quorum, that is, the one that can lose the fewest members. */
export function countMembers(noun: string, quorums: readonly Quorum[], facts: Facts): { members?: Members } {
  const [weakest] = quorums.map(quorum => countQuorum(quorum, facts)).sort((a, b) => a.spare - b.spare)
  if (!weakest || weakest.members === 0) return {}
  return { members: { noun, up: weakest.up, of: weakest.members, spare: weakest.spare } }
}

const UNKNOWN: Service = { state: 'unknown', detail: 'could not tell' }
export const NOT_INSTALLED: Service = { state: 'down', detail: 'not installed' }

export function listSwarmEndpoints(topology: Topology): readonly ClientEndpoint[] {
  const judge = (facts: Facts): Service => {
    if (diagnoseSwarm(topology, facts).quorum === 'absent') return NOT_INSTALLED
    const members = countMembers('manager', getSwarmQuorums(topology, facts), facts)
    const isLed = hasLeader(topology, facts)
    if (isLed === undefined) return { ...UNKNOWN, ...members }
    return isLed
      ? { state: 'served', detail: 'has a leader', ...members }
      : { state: 'down', detail: 'has no leader', ...members }
  }
  return [{ name: 'swarm', use: 'deploy to the swarm', judge }]
}

export function listUcpEndpoints(topology: Topology): readonly ClientEndpoint[] {
  const { ucp, loadBalancer } = topology
  if (!ucp) return []
  const judge = (facts: Facts): Service => {
    if (diagnoseSwarm(topology, facts).quorum === 'absent') return NOT_INSTALLED
    const quorums = [...getSwarmQuorums(topology, facts), ...getUcpQuorums(topology, facts)]
    const members = countMembers('manager', quorums, facts)
    const nodes = readGroups({ topology, facts, lost: [] }).ucp.members
    const health = nodes.filter(({ host }) => ucp.managers.includes(host)).map(({ isServing }) => isServing)
    const isHealthy = health.includes(true)
    const isOpen =
      doBalancersForwardToProduct(topology, facts, 'ucp') ?? canReplicasReachUcpBalancer(topology, facts)
    if (hasLeader(topology, facts) === false || (!isHealthy && !health.includes(undefined)))
      return { state: 'down', detail: 'is not healthy', ...members }
    if (isOpen === false) return { state: 'down', detail: 'cannot be reached', ...members }
    return { ...(isHealthy && isOpen ? { state: 'served', detail: 'answers' } : UNKNOWN), ...members }
  }
  const name = loadBalancer?.ucp?.name
  return [
    {
      name: name === undefined ? 'UCP' : `UCP ${name}`,
      use: 'use UCP',
      judge,
      certificate: { item: 'UCP certificate', section: 'ucp' },
    },
  ]
}

/**
 * DTR's replicas connect to UCP through the load balancer. That shows whether it works, even if its host is unreachable over SSH.
 */
function canReplicasReachUcpBalancer(topology: Topology, facts: Facts): boolean | undefined {
  if (isUcpBalancerUnreachable(topology, facts)) return false
  const answered = listRouteOpenChecks(topology).filter(check => lookUpAnswer(check, facts) !== undefined)
  const didAnyGetThrough = answered.length > listReplicasCutOffFromUcpBalancer(topology, facts).length
  return didAnyGetThrough ? true : undefined
}

/** Describes the managers' data for `runbook status` and backups: services, secrets and configs, plus UCP's users and grants. */
export function listSwarmDataItems(topology: Topology): readonly DataItem[] {
  const judge: DataItem['judge'] = facts => {
    const { quorum, orphans } = diagnoseSwarm(topology, facts)
    if (getClusterSpec(topology)?.managers.some(host => hasManagerState(facts, host))) return 'there'
    // Some other host may still have swarm state.
    // We cannot tell whether that state is from this swarm, so the data may not be lost.
    if (quorum !== 'absent' || isSwarmStateOnAnyHost(topology, facts)) return 'unknown'
    return orphans.length > 0 ? 'lost' : 'absent'
  }
  const name = topology.ucp ? "UCP's state" : "the swarm's state"
  return [{ name, inBackup: topology.backup ? 'copy' : 'no', lostWith: ['cluster'], judge }]
}

export function listSwarmProblems(topology: Topology, facts: Facts, ucp: Group): readonly Problem[] {
  const swarm = diagnoseSwarm(topology, facts)
  // Report UCP's databases only if the swarm has a leader. Without a leader, they are bound to fail.
  const lostDatabases = swarm.quorum === 'held' ? listUcpDatabasesWithoutQuorum(topology, facts) : []
  return [
    ...listDeadUnlistedNodes(topology, facts).map(host => ({
      host,
      text: 'no longer in the playbook, but still in the swarm',
    })),
    ...(swarm.quorum === 'lost' && hasLeader(topology, facts) === false
      ? [{ text: 'the managers have no quorum; running containers are not affected' }]
      : []),
    ...(hasEvenManagerCount(topology, facts) ? [{ text: 'the number of managers is even' }] : []),
    ...listMemberProblems(ucp),
    ...lostDatabases.map(name => ({ text: `${nameQuorums([name])} has no quorum` })),
  ]
}

export function listNodeDowntimeQueries(topology: Topology, facts: Facts): readonly DowntimeQuery[] {
  return diagnoseSwarm(topology, facts)
    .withLeader.slice(0, 1)
    .map(host => factQuery(nodeDowntimeFact, host))
}
