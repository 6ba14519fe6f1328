import { readDtrMembership } from '../../diagnosis/dtrMembers.ts'
import { isEngineStopped, getHaltReason } from '../../diagnosis/hosts.ts'
import { getUcpVersion } from '../../diagnosis/ucpNodes.ts'
import { type Finding, createFinding } from '../../findings/finding.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import { isVersionAtLeast } from '../../plan/version.ts'
import type { Topology } from '../../playbook/topology.ts'
import { formatCompatibilityRule } from '../../products/compatibility.ts'
import { asDtrTopology } from '../../products/dtr/queries.ts'
import { ucpPingQuery } from '../../products/ucp/facts.ts'
import { planInterleavedUpgrade, findUpgradeOrder } from './interleaved.ts'

export function checkUpgrades(topology: Topology, facts: Facts): readonly Finding[] {
  return [...checkUpgradeOrder(topology, facts), ...warnOfSimultaneousWorkerRestarts(topology, facts)]
}

function warnOfSimultaneousWorkerRestarts({ ucp }: Topology, facts: Facts): readonly Finding[] {
  if (!ucp || !isVersionAtLeast(ucp.version, '3.8')) return []
  const outdatedWorkers = ucp.workers.filter(
    host => !isVersionAtLeast(getUcpVersion(host, facts) ?? ucp.version, '3.8'),
  )
  if (outdatedWorkers.length < 2 || (ucp.upgrade?.workersAtOnce ?? Infinity) < outdatedWorkers.length)
    return []
  const message = `the upgrade to MKE 3.8 can restart the containers of all ${outdatedWorkers.length} workers at the same time`
  const help = 'to upgrade one worker at a time, add ucp.upgrade: {workersAtOnce: 1} to the playbook'
  return [createFinding('RB1145', ['ucp', 'version'], message, help)]
}

/** Reports what blocks an upgrade that must alternate between Docker Engine, UCP and DTR. */
function checkUpgradeOrder(topology: Topology, facts: Facts): readonly Finding[] {
  const order = findUpgradeOrder(topology, facts)
  if (order?.kind === 'blocked') {
    const { engine, ucp, dtr } = order.stuckAt
    const versions = [`Docker Engine ${engine}`, `UCP ${ucp}`, ...(dtr === undefined ? [] : [`DTR ${dtr}`])]
    const message = `the upgrade cannot continue past the versions ${versions.join(', ')}, because every next step would break a compatibility rule: ${order.brokenRules.map(formatCompatibilityRule).join('; ')}`
    const help = order.brokenRules.some(({ since, requires }) => [since[0], requires[0]].includes('engine'))
      ? 'add an intermediate Docker Engine version that is compatible with both the old and the new products: docker.upgrade: {through: [{version: …, packages: […]}]}'
      : 'upgrade in stages: first apply versions between the running ones and the target'
    return [createFinding('RB0815', ['ucp', 'version'], message, help)]
  }
  const unhealthy = planInterleavedUpgrade(topology, facts) ? listUnhealthyMembers(topology, facts) : []
  if (unhealthy.length === 0) return []
  const message = `the cluster must be healthy before Docker Engine, UCP and DTR can be upgraded together, but it is not: ${unhealthy.join(', ')}`
  const help =
    'set the versions in the playbook back to the running ones and run apply to repair the cluster; then set the new versions again'
  return [createFinding('RB0814', ['ucp', 'version'], message, help)]
}

/** Lists unhealthy UCP nodes and DTR replicas, except those whose failure is expected in the middle of an unfinished upgrade. */
function listUnhealthyMembers(topology: Topology, facts: Facts): readonly string[] {
  const { ucp } = topology
  if (!ucp) return []
  const nodes = [...ucp.managers, ...ucp.workers]
  const installed = nodes.filter(host => getUcpVersion(host, facts) !== undefined)
  const stopped = nodes.filter(
    host => isEngineStopped(facts, host) || getHaltReason(facts, host) !== undefined,
  )
  const hasMixedUcpVersions = new Set(installed.map(host => getUcpVersion(host, facts))).size > 1
  const unhealthyManagers = ucp.managers
    .filter(host => installed.includes(host) && !stopped.includes(host))
    .filter(host => lookUpAnswer(ucpPingQuery(ucp, host), facts)?.healthy === false)
  const dtrTopology = asDtrTopology(topology)
  const dtrMembership = dtrTopology && readDtrMembership(dtrTopology, facts)
  return [
    ...stopped.map(host => `Docker Engine on ${host} is stopped or out of service`),
    ...(hasMixedUcpVersions ? [] : unhealthyManagers.map(host => `UCP on ${host} is not healthy`)),
    ...(dtrMembership === undefined || dtrMembership.hasMixedVersions
      ? []
      : dtrMembership.members
          .filter(member => member.state !== 'healthy')
          .map(member => `replica ${member.id} is ${member.state}`)),
  ]
}
