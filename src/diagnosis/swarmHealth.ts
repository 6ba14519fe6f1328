import { getClusterSectionName, getClusterSpec } from '../compile/clusterSpec.ts'
import type { ProductHealth } from '../compile/product.ts'
import { lookUpAnswer, type Facts } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import { compareVersions } from '../plan/version.ts'
import type { Topology } from '../playbook/topology.ts'
import { describeFullDataRoot } from '../products/docker/dataRoot.ts'
import { engineQuery } from '../products/docker/engineState.ts'
import { classifyNodeState } from '../products/docker/nodeState.ts'
import { getHalt, diagnoseHost } from './hosts.ts'
import { chooseSurvivingManager } from './survivingManager.ts'
import { diagnoseSwarm } from './swarm.ts'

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
  const full = topology.docker.hosts.filter(host => describeFullDataRoot(host, facts) !== undefined)
  const recipe = `make room on ${full.join(', ')}: \`docker system df\` there says what fills the disk`
  return {
    product: 'Docker Engine',
    ...collectEngineVersions(topology, facts),
    ...(verdict.state === 'healthy' && full.length > 0 ? { ...DEGRADED, recipe } : verdict),
  }
}

function assessEngines(topology: Topology, facts: Facts): Verdict {
  const engines = topology.docker.hosts.map(host => lookUpAnswer(engineQuery(topology, host), facts))
  if (engines.some(engine => engine?.running === false))
    return { ...DEGRADED, recipe: 'run apply to start Docker Engine where it is stopped' }
  return engines.includes(undefined) ? UNKNOWN_HEALTH : engines.includes(null) ? NOT_INSTALLED : HEALTHY
}

/** Assesses swarm health. Quorum counts as lost only if the responding managers see no leader. */
export function assessSwarm(topology: Topology, facts: Facts): Verdict {
  const { managers = [], workers = [] } = getClusterSpec(topology) ?? {}
  if (managers.length === 0) return assessEngines(topology, facts)
  const section = getClusterSectionName(topology)
  const swarm = diagnoseSwarm(topology, facts)
  if (swarm.quorum === 'absent') return NOT_INSTALLED
  const outageAdvice = listAdviceForSwarmOutages(facts, managers, section)
  if (swarm.quorum !== 'held' && outageAdvice.length > 0) {
    const recipe = `do not remove nodes or create a new swarm: ${outageAdvice.join('; ')}`
    return { ...(swarm.quorum === 'lost' ? QUORUM_LOST : UNKNOWN_HEALTH), recipe }
  }
  if (swarm.quorum === 'unknown') return UNKNOWN_HEALTH
  if (swarm.quorum === 'lost')
    return {
      ...QUORUM_LOST,
      recipe: `the managers have no leader: start Docker Engine on the missing managers. If they are permanently lost, back up /var/lib/docker/swarm on ${chooseSurvivingManager({ topology, facts, lost: [] }) ?? ''} and run \`runbook recover ${section}-quorum-loss\`, which rebuilds the swarm${section === 'ucp' ? " and UCP's databases" : ''} from one manager and then rejoins the others`,
    }
  // Ignore swarm nodes that have their id in place of a hostname. They are left over from failed attempts to join, and are
  // reported separately (RB0846).
  const nodes = swarm.nodes.filter(node => node.hostname !== node.id)
  const otherManagers = nodes.flatMap(node => (node.role === 'manager' ? node.hostname : []))
  const members = [...new Set([...managers, ...workers, ...otherManagers])]
  const recoveryAdvice = listAdviceForSwarmOutages(facts, members, section)
  const downNodes = nodes.filter(
    node => classifyNodeState(node) === 'down' && getHalt(facts, node.hostname) === undefined,
  )
  const areStatesKnown = nodes.length > 0 && !nodes.some(node => classifyNodeState(node) === 'unknown')
  const isEvenCount = nodes.filter(node => node.role === 'manager').length % 2 === 0 && nodes.length > 0
  const isEngineDown = topology.docker.hosts.some(host =>
    ['none', 'stopped'].includes(diagnoseHost(facts, host).engine),
  )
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
const DEGRADED = { state: 'degraded', verdict: ['degraded'] } as const
const QUORUM_LOST = { state: 'lost', verdict: ['lost majority'] } as const
const NOT_INSTALLED = { state: 'absent', verdict: ['not installed'] } as const
const UNKNOWN_HEALTH = { state: 'unknown', verdict: ['could not tell'] } as const

export function listAdviceForSwarmOutages(
  facts: Facts,
  hosts: readonly HostName[],
  section: 'ucp' | 'swarm' = 'ucp',
): readonly string[] {
  const locked = hosts.filter(host => getHalt(facts, host) === 'locked')
  const broken = hosts.filter(host => getHalt(facts, host) === 'error')
  const pending = hosts.filter(host => getHalt(facts, host) === 'pending')
  const unlockAdvice = `the swarm is locked on ${locked.join(', ')}: \`runbook recover ${section}-locked FILE\`, or type \`docker swarm unlock\` there`
  return [
    ...(locked.length > 0 ? [unlockAdvice] : []),
    ...broken.map(host => `the swarm on ${host} is in an error state: see \`journalctl -u docker\` there`),
    ...pending.map(host => `${host} is reconnecting to the swarm: check again in half a minute`),
  ]
}
