import { getClusterSpec, listClusterManagers } from '../compile/clusterSpec.ts'
import type { ProductHealth } from '../compile/product.ts'
import type { Facts } from '../plan/fact.ts'
import type { Topology } from '../playbook/topology.ts'
import { classifyNodeState } from '../products/docker/nodeState.ts'
import { findManagersWithQuorum, getHaltReason, diagnoseHost } from './hosts.ts'
import { diagnoseSwarm } from './swarm.ts'
import { readEngines } from './engines.ts'
import type { Group } from './nextMove.ts'

type Verdict = Pick<ProductHealth, 'state' | 'verdict'>

const LABELS = {
  healthy: 'healthy',
  degraded: 'degraded',
  lost: 'lost majority',
  absent: 'not installed',
  unknown: 'could not tell',
} as const

export const toVerdict = (state: ProductHealth['state']): Verdict => ({ state, verdict: [LABELS[state]] })

export function assessEngines({ members }: Group): Verdict {
  const states = members.map(({ state }) => state)
  if (states.includes('stopped')) return toVerdict('degraded')
  if (states.includes('unknown')) return toVerdict('unknown')
  return toVerdict(states.includes('empty') ? 'absent' : 'healthy')
}

/** Assesses the swarm's health. Unreachable managers alone do not prove that the quorum is lost. */
export function assessSwarm(topology: Topology, facts: Facts): Verdict {
  const { managers = [], workers = [] } = getClusterSpec(topology) ?? {}
  if (managers.length === 0) return assessEngines(readEngines(topology, facts))
  const swarm = diagnoseSwarm(topology, facts)
  if (swarm.quorum !== 'held') return toVerdict(swarm.quorum)
  const nodes = listNamedNodes(topology, facts)
  const otherManagers = nodes.flatMap(node => (node.role === 'manager' ? node.hostname : []))
  const isNodeOut =
    [...managers, ...workers, ...otherManagers].some(host => getHaltReason(facts, host)) ||
    nodes.some(
      node => classifyNodeState(node) === 'down' && getHaltReason(facts, node.hostname) === undefined,
    )
  const isEngineDown = topology.docker.hosts.some(host =>
    ['none', 'stopped'].includes(diagnoseHost(facts, host).engine),
  )
  if (hasEvenManagerCount(topology, facts))
    return { state: 'degraded', verdict: [isNodeOut ? 'degraded' : 'healthy', 'even'] }
  if (isNodeOut || isEngineDown) return toVerdict('degraded')
  const areAllNodesKnown = nodes.length > 0 && nodes.every(node => classifyNodeState(node) !== 'unknown')
  return toVerdict(areAllNodesKnown ? 'healthy' : 'unknown')
}

/** Lists the swarm's nodes without the leftovers of failed joins (RB0846). Such a leftover has its node id as its hostname. */
function listNamedNodes(topology: Topology, facts: Facts) {
  return diagnoseSwarm(topology, facts).nodes.filter(node => node.hostname !== node.id)
}

/** An even number of managers tolerates no more failures than one manager fewer. */
export function hasEvenManagerCount(topology: Topology, facts: Facts): boolean {
  const nodes = listNamedNodes(topology, facts)
  return nodes.length > 0 && nodes.filter(({ role }) => role === 'manager').length % 2 === 0
}

/** Tells whether the swarm has a leader; undefined if a majority of the managers could not be asked. */
export function hasLeader(topology: Topology, facts: Facts): boolean | undefined {
  const { quorum, givenUp } = diagnoseSwarm(topology, facts)
  if (quorum === 'unknown') return mayHaveLeaderOutOfSight(topology, facts) ? undefined : false
  // Managers that were removed from the swarm cannot tell us whether the real swarm has a leader.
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
