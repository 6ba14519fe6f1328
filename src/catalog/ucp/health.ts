import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { FactRef, HostName } from '../../plan/step.ts'
import { isMajorityLost, countQuorum } from '../../plan/quorum.ts'
import { compareVersions } from '../../plan/version.ts'
import type { Topology } from '../../playbook/topology.ts'
import { findManagersWithQuorum, describeSwarmRecovery } from '../docker/preflight.ts'
import { askContainers } from '../docker/facts.ts'
import type { ProductHealth } from '../product.ts'
import { pickPrimaryManager } from './cluster.ts'
import { askLicense, askUcpNode, askUcpPing } from './facts.ts'
import { getUcpQuorums } from './quorums.ts'

/** Assesses UCP's health from the quorum of its two databases and each manager's /_ping. */
export function assessUcpHealth(topology: Topology, facts: Facts): ProductHealth {
  const { ucp } = topology
  if (!ucp) throw new Error('the playbook wants no UCP')
  const nodes = [...ucp.managers, ...ucp.workers].map(host => lookUpAnswer(askUcpNode(host), facts))
  const versions = [...new Set(nodes.flatMap(node => node?.version ?? []))].sort(compareVersions)
  const common = { product: 'UCP', versions, wanted: ucp.version }
  const withUcp = ucp.managers.filter((_, i) => nodes[i])
  const recoveryAdvice = describeSwarmRecovery(facts, ucp.managers)
  if (withUcp.length === 0) {
    const isCertain = ucp.managers.every((_, i) => nodes[i] === null) && recoveryAdvice.length === 0
    return isCertain
      ? { ...common, state: 'absent', verdict: ['not installed'] }
      : { ...common, state: 'unknown', verdict: ['could not tell'] }
  }
  // A manager that could not be queried may be up, so only observed failures count towards quorum loss.
  const lost = getUcpQuorums(topology, facts).filter(quorum => isMajorityLost(countQuorum(quorum, facts)))
  const startAdvice = ucp.managers.flatMap(host => suggestStartingStoppedContainers(host, facts))
  const names = lost.map(quorum => quorum.name).join(' and ')
  if (lost.length > 0 && recoveryAdvice.length > 0)
    return {
      ...common,
      state: 'lost',
      verdict: ['lost majority'],
      recipe: `${names} without a majority: ${[...recoveryAdvice, ...startAdvice].join('; ')}`,
    }
  // Restarting the stopped containers is enough only if the swarm itself still has a leader.
  if (lost.length > 0 && startAdvice.length > 0 && findManagersWithQuorum(ucp.managers, facts).length > 0)
    return {
      ...common,
      state: 'lost',
      verdict: ['lost majority'],
      recipe: `${names} without a majority, and the swarm has its own: ${startAdvice.join('; ')}; where they do not get well, restore UCP from its backup`,
    }
  if (lost.length > 0)
    return {
      ...common,
      state: 'lost',
      verdict: ['lost majority'],
      recipe: `${names} without a majority: bring managers back (engine, network, disk); when they are gone for good, \`runbook recover ucp-quorum-loss\`, or restore UCP from its backup`,
    }
  if (recoveryAdvice.length > 0)
    return {
      ...common,
      state: 'degraded',
      verdict: ['degraded'],
      recipe: `a manager is not well: ${[...recoveryAdvice, ...startAdvice].join('; ')}`,
    }
  const pings = withUcp.map(host => lookUpAnswer(askUcpPing(ucp, host), facts))
  if (pings.some(ping => ping === null || ping?.healthy === false) || withUcp.length < ucp.managers.length)
    return {
      ...common,
      state: 'degraded',
      verdict: ['degraded'],
      recipe: `a manager is not well: ${startAdvice.length > 0 ? startAdvice.join('; ') : 'see its row'}; a controller that was started a while ago and does not get well is replaced by a new manager`,
    }
  return pings.includes(undefined)
    ? { ...common, state: 'unknown', verdict: ['could not tell'] }
    : { ...common, state: 'healthy', verdict: ['healthy'] }
}

/** Matches swarm task containers (SERVICE.SLOT.TASK). Swarm replaces stopped tasks by itself. */
const SWARM_TASK = /^[^.]+\.[^.]+\.[^.]+$/

/** Returns the command that starts a manager's stopped UCP containers. `ucp-reconcile` exits by design. */
function suggestStartingStoppedContainers(host: HostName, facts: Facts): readonly string[] {
  const containers = lookUpAnswer(askContainers(host, 'ucp-'), facts)
  const stoppedNames = Object.entries(containers ?? {})
    .filter(([name, { up }]) => !up && name !== 'ucp-reconcile' && !SWARM_TASK.test(name))
    .map(([name]) => name)
  return stoppedNames.length === 0 ? [] : [`on ${host}: docker start ${stoppedNames.sort().join(' ')}`]
}

/** Returns the extra fact that the status report needs: the licence expiry. */
export function listUcpStatusQueries({ ucp }: Topology, facts: Facts): readonly FactRef[] {
  return ucp?.license ? [askLicense(pickPrimaryManager(ucp, facts))] : []
}
