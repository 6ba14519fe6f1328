import { type ClusterSpec, getClusterSectionName } from '../../../compile/clusterSpec.ts'
import { getHaltReason } from '../../../diagnosis/hosts.ts'
import { findNodesToRemove } from '../../../diagnosis/nodesToRemove.ts'
import { listSwarmNodes } from '../../../diagnosis/swarmNodes.ts'
import { type Finding, createFinding } from '../../../findings/finding.ts'
import { lookUpAnswer, type Facts } from '../../../plan/fact.ts'
import type { HostName } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { engineQuery } from '../../../products/docker/engineState.ts'
import { classifyNodeState } from '../../../products/docker/nodeState.ts'
import { findSwarmOutage } from './nodeFindings.ts'

/**
 * Reports that adding a manager is unsafe while another manager is down.
 * The new manager raises the size of the required majority before it can vote. If its join then fails, the
 * quorum is lost for good.
 */
export function checkJoinKeepsQuorum(
  topology: Topology,
  spec: ClusterSpec,
  facts: Facts,
): readonly Finding[] {
  const deadIds = findNodesToRemove(topology, facts).flatMap(({ alive, id }) => (alive ? [] : [id]))
  const voters = listSwarmNodes(spec, facts).filter(
    node => node.role === 'manager' && !deadIds.includes(node.id),
  )
  const voterNames = voters.map(node => node.hostname)
  const joining = spec.managers.find(
    host => !voterNames.includes(host) && getHaltReason(facts, host) === undefined,
  )
  if (joining === undefined) return []
  // True if the plan will repair this stopped manager before the new manager joins. Managers are handled in playbook order.
  // An unreachable, locked, failed or pending manager is not repaired.
  const isRestoredBeforeJoin = (name: HostName): boolean =>
    spec.managers.slice(0, spec.managers.indexOf(joining)).includes(name) &&
    lookUpAnswer(engineQuery(topology, name), facts) !== undefined &&
    getHaltReason(facts, name) === undefined
  const managersInState = (state: ReturnType<typeof classifyNodeState>): readonly HostName[] =>
    voters
      .filter(node => classifyNodeState(node) === state)
      .map(node => node.hostname)
      .filter(name => !isRestoredBeforeJoin(name))
  const [down, unknown] = [managersInState('down'), managersInState('unknown')]
  const up = voters.length - down.length - unknown.length
  const needed = Math.floor((voters.length + 1) / 2) + 1
  if (down.length + unknown.length === 0 || up >= needed) return []
  const reason = [
    ...(down.length > 0 ? [`${down.join(', ')} ${down.length === 1 ? 'is' : 'are'} down`] : []),
    ...(unknown.length > 0
      ? [`it is unknown whether ${unknown.join(', ')} ${unknown.length === 1 ? 'is' : 'are'} up`]
      : []),
  ].join(' and ')
  const offline = down.filter(name => getHaltReason(facts, name) === undefined)
  const section = getClusterSectionName(topology)
  const advice = down.flatMap(host => findSwarmOutage(facts, host, section)?.help ?? [])
  if (unknown.length > 0) advice.push('the node states should be known within a minute: try again then')
  if (offline.length > 0)
    advice.push(
      `bring ${offline.join(', ')} back first; where that is impossible, write 'absent: {nodes: [${offline.join(', ')}]}': ${joining} then joins after the dead managers are removed`,
    )
  const message = `${joining} cannot safely join as a manager while ${reason}: during the join only ${up} of ${voters.length + 1} managers would be up, and a quorum needs ${needed}`
  const path = [section, 'managers']
  const help = advice.join('; ')
  return [createFinding('RB0827', path, message, help, joining)]
}
