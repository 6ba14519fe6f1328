/** The swarm and UCP as their clients meet them, and what is wrong with their nodes. */
import { getClusterSpec, listClusterManagers } from '../../compile/clusterSpec.ts'
import type {
  DowntimeQuery,
  DataItem,
  Members,
  ClientEndpoint,
  Problem,
  Service,
} from '../../compile/endpoint.ts'
import { describeClosedNode, listClosedNodes } from '../../diagnosis/closedNodes.ts'
import {
  diagnoseHost,
  findManagersWithQuorum,
  getHaltReason,
  hasManagerState,
} from '../../diagnosis/hosts.ts'
import { listDeadUnlistedNodes } from '../../diagnosis/nodesToRemove.ts'
import { getSwarmQuorums, getUcpQuorums } from '../../diagnosis/quorums.ts'
import { diagnoseSwarm, isSwarmStateOnAnyHost } from '../../diagnosis/swarm.ts'
import { hasEvenManagerCount } from '../../diagnosis/swarmHealth.ts'
import { listStoppedUcpContainers } from '../../diagnosis/ucpNodes.ts'
import { factQuery, type Facts, lookUpAnswer } from '../../plan/fact.ts'
import { countQuorum, isMajorityLost } from '../../plan/quorum.ts'
import type { HostName, Quorum } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { doBalancersForwardToProduct } from '../../products/balancer/front.ts'
import {
  listReplicasCutOffFromUcpBalancer,
  isUcpBalancerUnreachable,
  listRouteOpenChecks,
} from '../../products/balancer/ucpRoute.ts'
import { describeFullDataRoot } from '../../products/docker/dataRoot.ts'
import { nodeDowntimeFact } from '../../products/docker/downtime.ts'
import { ucpPingQuery } from '../../products/ucp/facts.ts'
import { swarmOutageLabels } from './swarm.ts'

/** Counts the members of the weakest of these groups. */
export function countMembers(noun: string, quorums: readonly Quorum[], facts: Facts): { members?: Members } {
  const [weakest] = quorums.map(quorum => countQuorum(quorum, facts)).sort((a, b) => a.spare - b.spare)
  if (!weakest || weakest.members === 0) return {}
  return { members: { noun, up: weakest.up, of: weakest.members, spare: weakest.spare } }
}

/** Tells whether the swarm has a leader; undefined if a majority of the managers could not be asked. */
export function hasLeader(topology: Topology, facts: Facts): boolean | undefined {
  const { quorum, givenUp } = diagnoseSwarm(topology, facts)
  if (quorum === 'unknown') return mayHaveLeaderOutOfSight(topology, facts) ? undefined : false
  // Managers that were given up know nothing of the swarm that has gone on without them.
  const seesOutdatedLeader = (host: string) => diagnoseHost(facts, host).seesLeader && givenUp.includes(host)
  const mayNewSwarmLiveOn = quorum === 'lost' && listClusterManagers(topology).some(seesOutdatedLeader)
  return mayNewSwarmLiveOn ? undefined : quorum === 'held'
}

function mayHaveLeaderOutOfSight(topology: Topology, facts: Facts): boolean {
  const doesAnyHostSeeQuorum = findManagersWithQuorum(Object.keys(topology.hosts), facts).length > 0
  if (doesAnyHostSeeQuorum) return true
  const managers = listClusterManagers(topology)
  const unreachableManagers = managers.filter(host => {
    const { is: state, engine } = diagnoseHost(facts, host)
    return state === 'unknown' && engine !== 'stopped' && engine !== 'none'
  })
  return unreachableManagers.length > managers.length / 2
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
    const pings = ucp.managers.map(host => lookUpAnswer(ucpPingQuery(ucp, host), facts))
    const isHealthy = pings.some(ping => ping?.healthy)
    const isOpen =
      doBalancersForwardToProduct(topology, facts, 'ucp') ?? canReplicasReachUcpBalancer(topology, facts)
    if (hasLeader(topology, facts) === false || (!isHealthy && !pings.includes(undefined)))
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

/** DTR's replicas try UCP's balanced name, which tells of a balancer that does not answer by SSH. */
function canReplicasReachUcpBalancer(topology: Topology, facts: Facts): boolean | undefined {
  if (isUcpBalancerUnreachable(topology, facts)) return false
  const answered = listRouteOpenChecks(topology).filter(check => lookUpAnswer(check, facts) !== undefined)
  const didAnyGetThrough = answered.length > listReplicasCutOffFromUcpBalancer(topology, facts).length
  return didAnyGetThrough ? true : undefined
}

/** The managers keep the services, secrets and configs, and with UCP its users and grants. */
export function listSwarmDataItems(topology: Topology): readonly DataItem[] {
  const judge: DataItem['judge'] = facts => {
    const { quorum, orphans } = diagnoseSwarm(topology, facts)
    if (getClusterSpec(topology)?.managers.some(host => hasManagerState(facts, host))) return 'there'
    // A host that the playbook does not list as a manager may have the swarm, or one that it once left.
    if (quorum !== 'absent' || isSwarmStateOnAnyHost(topology, facts)) return 'unknown'
    return orphans.length > 0 ? 'lost' : 'absent'
  }
  const name = topology.ucp ? "UCP's state" : "the swarm's state"
  return [{ name, inBackup: topology.backup ? 'copy' : 'no', lostWith: ['cluster'], judge }]
}

export function listNodeProblems(topology: Topology, facts: Facts): readonly Problem[] {
  const swarm = diagnoseSwarm(topology, facts)
  const { managers = [], workers = [] } = getClusterSpec(topology) ?? {}
  const blockingNodes = listClosedNodes(topology, facts).filter(({ replica }) => replica === 'blocked')
  const describeNode = (host: HostName): string | undefined => {
    const { is, engine } = diagnoseHost(facts, host)
    const halt = getHaltReason(facts, host)
    const wasMember = swarm.nodes.some(({ hostname }) => hostname === host)
    const hadReplica = topology.roles['dtr']?.includes(host)
    if (engine === 'none' && wasMember)
      return `looks reinstalled: Docker ${hadReplica ? 'and its replica are' : 'is'} gone`
    if (engine === 'none') return 'Docker Engine is not installed'
    if (engine === 'stopped') return 'Docker Engine is stopped'
    if (halt) return swarmOutageLabels[halt]
    if (is === 'givenUp')
      return 'given up by a recovery, but running again, which can form a second swarm. Stop Docker there now'
    if (swarm.givenUp.includes(host) && is !== 'empty') return 'removed from the swarm by a recovery'
    if (is === 'empty' && [...managers, ...workers].includes(host))
      return 'in no swarm, like a new or wiped host'
    if (swarm.downNodes.includes(host)) return 'no contact with the swarm'
    const blockingNode = blockingNodes.find(node => node.host === host)
    return blockingNode && describeClosedNode(blockingNode)
  }
  return [
    ...topology.docker.hosts.flatMap(host => {
      const text = describeFullDataRoot(host, facts) ?? describeNode(host)
      return text === undefined ? [] : { host, text }
    }),
    ...listDeadUnlistedNodes(topology, facts).map(host => ({
      host,
      text: 'no longer in the playbook, but still in the swarm',
    })),
    ...(swarm.quorum === 'lost' && hasLeader(topology, facts) === false
      ? [{ text: 'the managers have no quorum; running containers are not affected' }]
      : []),
    ...(hasEvenManagerCount(topology, facts) ? [{ text: 'the number of managers is even' }] : []),
  ]
}

export function listUcpProblems(topology: Topology, facts: Facts): readonly Problem[] {
  const { ucp } = topology
  // Without a leader, no manager's UCP is healthy.
  if (!ucp || !hasLeader(topology, facts)) return []
  const lost = getUcpQuorums(topology, facts).filter(quorum => isMajorityLost(countQuorum(quorum, facts)))
  return [
    ...ucp.managers.flatMap(host => {
      const stopped = listStoppedUcpContainers(host, facts)
      if (stopped.length > 0) return { host, text: `stopped: ${stopped.join(', ')}` }
      const ping = lookUpAnswer(ucpPingQuery(ucp, host), facts)
      return ping === undefined || ping?.healthy ? [] : { host, text: 'UCP is not healthy' }
    }),
    ...lost.map(({ name }) => ({ text: `${name} has no quorum` })),
  ]
}

export function listNodeDowntimeQueries(topology: Topology, facts: Facts): readonly DowntimeQuery[] {
  return diagnoseSwarm(topology, facts)
    .withLeader.slice(0, 1)
    .map(host => factQuery(nodeDowntimeFact, host))
}
