import type { ProductHealth } from '../../compile/product.ts'
import { findManagersWithQuorum } from '../../diagnosis/hosts.ts'
import { pickPrimaryManager } from '../../diagnosis/primaryManager.ts'
import { getUcpQuorums } from '../../diagnosis/quorums.ts'
import { listAdviceForSwarmOutages } from '../../diagnosis/swarmHealth.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import { isMajorityLost, countQuorum } from '../../plan/quorum.ts'
import type { FactRef, HostName } from '../../plan/step.ts'
import { compareVersions } from '../../plan/version.ts'
import type { Topology } from '../../playbook/topology.ts'
import { containersQuery } from '../../products/docker/facts.ts'
import { licenseQuery, ucpNodeQuery, ucpPingQuery } from '../../products/ucp/facts.ts'

/** Assesses UCP's health from the quorum of its two databases and the health check of each manager. */
export function assessUcpHealth(topology: Topology, facts: Facts): ProductHealth {
  const { ucp } = topology
  if (!ucp) throw new Error('the playbook wants no UCP')
  const nodes = [...ucp.managers, ...ucp.workers].map(host => lookUpAnswer(ucpNodeQuery(host), facts))
  const versions = [...new Set(nodes.flatMap(node => node?.version ?? []))].sort(compareVersions)
  const common = { product: 'UCP', versions, wanted: ucp.version }
  const withUcp = ucp.managers.filter((_, i) => nodes[i])
  const recoveryAdvice = listAdviceForSwarmOutages(facts, ucp.managers)
  if (withUcp.length === 0) {
    const isCertain = ucp.managers.every((_, i) => nodes[i] === null) && recoveryAdvice.length === 0
    return isCertain
      ? { ...common, state: 'absent', verdict: ['not installed'] }
      : { ...common, state: 'unknown', verdict: ['could not tell'] }
  }
  // A manager that could not be queried may be up, so only observed failures count towards quorum loss.
  const lostQuorums = getUcpQuorums(topology, facts).filter(quorum =>
    isMajorityLost(countQuorum(quorum, facts)),
  )
  const startAdvice = ucp.managers.flatMap(host => suggestStartingStoppedContainers(host, facts))
  const allAdvice = [...recoveryAdvice, ...startAdvice].join('; ')
  if (lostQuorums.length > 0) {
    const names = lostQuorums.map(quorum => quorum.name).join(' and ')
    const lost = (recipe: string): ProductHealth => ({
      ...common,
      state: 'lost',
      verdict: ['lost majority'],
      recipe,
    })
    if (recoveryAdvice.length > 0) return lost(`${names} without a quorum: ${allAdvice}`)
    // Advise starting UCP's stopped containers only if the swarm still has its own quorum. UCP cannot recover without it.
    if (startAdvice.length > 0 && findManagersWithQuorum(ucp.managers, facts).length > 0)
      return lost(
        `${names} without a quorum, and the swarm has its own: ${allAdvice}; where they do not become healthy, restore UCP from its backup`,
      )
    return lost(
      `${names} without a quorum: bring managers back (engine, network, disk); when they are gone for good, \`runbook recover ucp-quorum-loss\`, or restore UCP from its backup`,
    )
  }
  const degraded = { ...common, state: 'degraded', verdict: ['degraded'] } as const
  if (recoveryAdvice.length > 0) return { ...degraded, recipe: `a manager is unhealthy: ${allAdvice}` }
  const pings = withUcp.map(host => lookUpAnswer(ucpPingQuery(ucp, host), facts))
  if (pings.some(ping => ping === null || ping?.healthy === false) || withUcp.length < ucp.managers.length) {
    const recipe = `a manager is unhealthy: ${allAdvice || 'see its row'}; a controller that was started a while ago and does not become healthy is replaced by a new manager`
    return { ...degraded, recipe }
  }
  return pings.includes(undefined)
    ? { ...common, state: 'unknown', verdict: ['could not tell'] }
    : { ...common, state: 'healthy', verdict: ['healthy'] }
}

/** Matches swarm task containers (SERVICE.SLOT.TASK). Swarm replaces stopped tasks by itself. */
const SWARM_TASK = /^[^.]+\.[^.]+\.[^.]+$/

/**
 * Suggests the command that starts a manager's stopped UCP containers. Omits `ucp-reconcile`, for which being stopped is normal.
 */
function suggestStartingStoppedContainers(host: HostName, facts: Facts): readonly string[] {
  const containers = lookUpAnswer(containersQuery(host, 'ucp-'), facts)
  const stoppedNames = Object.entries(containers ?? {})
    .filter(([name, { up }]) => !up && name !== 'ucp-reconcile' && !SWARM_TASK.test(name))
    .map(([name]) => name)
  return stoppedNames.length === 0 ? [] : [`on ${host}: docker start ${stoppedNames.sort().join(' ')}`]
}

export function listUcpStatusQueries({ ucp }: Topology, facts: Facts): readonly FactRef[] {
  return ucp?.license ? [licenseQuery(pickPrimaryManager(ucp, facts))] : []
}
