import { getClusterSpec } from '../compile/clusterSpec.ts'
import type { ProductHealth } from '../compile/product.ts'
import { lookUpAnswer, type Facts } from '../plan/fact.ts'
import { compareVersions } from '../plan/version.ts'
import type { Topology } from '../playbook/topology.ts'
import { describeFullDataRoot } from '../products/docker/dataRoot.ts'
import { engineQuery } from '../products/docker/engineState.ts'
import { classifyNodeState } from '../products/docker/nodeState.ts'
import { getHaltReason, diagnoseHost } from './hosts.ts'
import { diagnoseSwarm } from './swarm.ts'

type Verdict = Pick<ProductHealth, 'state' | 'verdict'>

export function collectEngineVersions(
  topology: Topology,
  facts: Facts,
): Pick<ProductHealth, 'versions' | 'wanted'> {
  const engines = topology.docker.hosts.map(host => lookUpAnswer(engineQuery(topology, host), facts))
  const versions = [...new Set(engines.flatMap(engine => engine?.version ?? []))]
  return { versions: versions.sort(compareVersions), wanted: topology.docker.version }
}

/** Reports the health of the Docker Engines. With UCP, the report also covers the swarm. */
export function assessDockerHealth(topology: Topology, facts: Facts): ProductHealth {
  const hasSeparateSwarmReport = topology.swarm !== undefined
  const verdict = hasSeparateSwarmReport ? assessEngines(topology, facts) : assessSwarm(topology, facts)
  const isAnyDiskFull = topology.docker.hosts.some(host => describeFullDataRoot(host, facts) !== undefined)
  return {
    product: 'Docker Engine',
    ...collectEngineVersions(topology, facts),
    ...(verdict.state === 'healthy' && isAnyDiskFull ? DEGRADED : verdict),
  }
}

function assessEngines(topology: Topology, facts: Facts): Verdict {
  const engines = topology.docker.hosts.map(host => lookUpAnswer(engineQuery(topology, host), facts))
  if (engines.some(engine => engine?.running === false)) return DEGRADED
  if (engines.includes(undefined)) return UNKNOWN_HEALTH
  return engines.includes(null) ? NOT_INSTALLED : HEALTHY
}

/** Assesses swarm health. Quorum counts as lost only if the responding managers see no leader. */
export function assessSwarm(topology: Topology, facts: Facts): Verdict {
  const { managers = [], workers = [] } = getClusterSpec(topology) ?? {}
  if (managers.length === 0) return assessEngines(topology, facts)
  const swarm = diagnoseSwarm(topology, facts)
  if (swarm.quorum !== 'held')
    return { absent: NOT_INSTALLED, unknown: UNKNOWN_HEALTH, lost: QUORUM_LOST }[swarm.quorum]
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
  if (isNodeOut || isEngineDown) return DEGRADED
  const areAllNodesKnown = nodes.length > 0 && nodes.every(node => classifyNodeState(node) !== 'unknown')
  return areAllNodesKnown ? HEALTHY : UNKNOWN_HEALTH
}

/** Leaves out the nodes that have their id in place of a hostname. Failed attempts to join have left them (RB0846). */
function listNamedNodes(topology: Topology, facts: Facts) {
  return diagnoseSwarm(topology, facts).nodes.filter(node => node.hostname !== node.id)
}

/** An even number of managers tolerates no more failures than one manager fewer. */
export function hasEvenManagerCount(topology: Topology, facts: Facts): boolean {
  const nodes = listNamedNodes(topology, facts)
  return nodes.length > 0 && nodes.filter(({ role }) => role === 'manager').length % 2 === 0
}

const HEALTHY = { state: 'healthy', verdict: ['healthy'] } as const
const DEGRADED = { state: 'degraded', verdict: ['degraded'] } as const
const QUORUM_LOST = { state: 'lost', verdict: ['lost majority'] } as const
const NOT_INSTALLED = { state: 'absent', verdict: ['not installed'] } as const
const UNKNOWN_HEALTH = { state: 'unknown', verdict: ['could not tell'] } as const
