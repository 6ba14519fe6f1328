import { getClusterSectionName, getClusterSpec } from '../compile/clusterSpec.ts'
import type { ProductHealth } from '../compile/product.ts'
import { lookUpAnswer, type Facts } from '../plan/fact.ts'
import { compareVersions } from '../plan/version.ts'
import type { Topology } from '../playbook/topology.ts'
import {
  engineQuery,
  getSwarmNodeOutageState,
  findManagersWithQuorum,
  getSwarmField,
  listAdviceForSwarmOutages,
} from '../products/docker/engineState.ts'
import { classifyNodeState } from '../products/docker/nodeState.ts'
import { swarmNodesQuery } from '../products/docker/swarmFacts.ts'

type Verdict = Pick<ProductHealth, 'state' | 'verdict' | 'recipe'>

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
  const verdict = topology.swarm ? assessEngines(topology, facts) : assessSwarm(topology, facts)
  return { product: 'Docker Engine', ...collectEngineVersions(topology, facts), ...verdict }
}

function assessEngines(topology: Topology, facts: Facts): Verdict {
  const engines = topology.docker.hosts.map(host => lookUpAnswer(engineQuery(topology, host), facts))
  return engines.includes(undefined) ? UNKNOWN_HEALTH : engines.includes(null) ? NOT_INSTALLED : HEALTHY
}

/** Assesses swarm health. Quorum counts as lost only if the responding managers see no leader. */
export function assessSwarm(topology: Topology, facts: Facts): Verdict {
  const { managers = [], workers = [] } = getClusterSpec(topology) ?? {}
  if (managers.length === 0) return assessEngines(topology, facts)
  const section = getClusterSectionName(topology)
  const engines = topology.docker.hosts.map(host => lookUpAnswer(engineQuery(topology, host), facts))
  const responding = managers.filter(host => getSwarmField(facts, host, 'state') !== undefined)
  const activeManagers = responding.filter(host => getSwarmField(facts, host, 'manager') === true)
  const haltedManagers = managers.filter(host => getSwarmNodeOutageState(facts, host))
  if (activeManagers.length === 0 && haltedManagers.length === 0)
    return responding.length === managers.length ? NOT_INSTALLED : UNKNOWN_HEALTH
  const [primary] = findManagersWithQuorum(activeManagers, facts)
  if (primary === undefined && haltedManagers.length > 0) {
    // No manager has reported a swarm leader, but the leader could be among the managers that did not answer.
    // The quorum is certainly lost in two cases: a running manager sees no leader, or at least half of the
    // managers are out of service.
    const isLost = activeManagers.length > 0 || managers.length - haltedManagers.length <= managers.length / 2
    const recipe = `do not remove nodes or create a new swarm: ${listAdviceForSwarmOutages(facts, managers, section).join('; ')}`
    return { ...(isLost ? QUORUM_LOST : UNKNOWN_HEALTH), recipe }
  }
  if (primary === undefined)
    return {
      ...QUORUM_LOST,
      recipe: `the managers have no leader: start Docker Engine on the missing managers. If they are permanently lost, back up /var/lib/docker/swarm on ${activeManagers[0] ?? ''} and run \`runbook recover ${section}-quorum-loss\`, which rebuilds the swarm${section === 'ucp' ? " and UCP's databases" : ''} from one manager and then rejoins the others`,
    }
  // Ignore swarm nodes that have their id in place of a hostname. They are left over from failed attempts to join, and are
  // reported separately (RB0846).
  const nodes = (lookUpAnswer(swarmNodesQuery(primary), facts) ?? []).filter(
    node => node.hostname !== node.id,
  )
  const otherManagers = nodes.flatMap(node => (node.role === 'manager' ? node.hostname : []))
  const members = [...new Set([...managers, ...workers, ...otherManagers])]
  const recoveryAdvice = listAdviceForSwarmOutages(facts, members, section)
  const downNodes = nodes.filter(
    node => classifyNodeState(node) === 'down' && getSwarmNodeOutageState(facts, node.hostname) === undefined,
  )
  const areStatesKnown = nodes.length > 0 && !nodes.some(node => classifyNodeState(node) === 'unknown')
  const isEvenCount = nodes.filter(node => node.role === 'manager').length % 2 === 0 && nodes.length > 0
  const isEngineDown = engines.some(engine => engine === null || engine?.running === false)
  if (downNodes.length === 0 && recoveryAdvice.length === 0 && !isEvenCount && !isEngineDown)
    return areStatesKnown ? HEALTHY : UNKNOWN_HEALTH
  const downNames = downNodes.map(node => node.hostname).join(', ')
  const isDegraded = downNodes.length > 0 || recoveryAdvice.length > 0 || !isEvenCount
  const generalAdvice =
    downNodes.length > 0
      ? `bring back ${downNames}; to remove a permanently lost node, list it under absent.nodes and run apply, or run \`runbook recover ${section}-manager-loss\`${section === 'ucp' ? ' or dtr-node-loss' : ''}`
      : isEvenCount
        ? 'an even number of managers tolerates no more failures than one manager fewer: add or remove a manager'
        : 'run apply to start Docker Engine where it is stopped'
  return {
    state: 'degraded',
    verdict: [isDegraded ? 'degraded' : 'healthy', ...(isEvenCount ? ['even'] : [])],
    recipe: [
      ...recoveryAdvice,
      ...(recoveryAdvice.length > 0 && downNodes.length === 0 ? [] : [generalAdvice]),
    ].join('; '),
  }
}

const HEALTHY = { state: 'healthy', verdict: ['healthy'] } as const
const QUORUM_LOST = { state: 'lost', verdict: ['lost majority'] } as const
const NOT_INSTALLED = { state: 'absent', verdict: ['not installed'] } as const
const UNKNOWN_HEALTH = { state: 'unknown', verdict: ['could not tell'] } as const
