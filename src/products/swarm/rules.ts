import { downgradeAcceptedFindings } from '../../compile/accept.ts'
import type { Finding, RulePage } from '../../plan/finding.ts'
import type { Topology } from '../../playbook/topology.ts'
import { checkIpv6Nodes, checkHostAddressesInOverlayRanges, networkPages } from './networkRules.ts'
import { checkManagerCount, checkSwarmSurvivesSiteLoss, sizingPages } from './sizing.ts'

export const swarmRulePages: readonly RulePage[] = [...sizingPages, ...networkPages]

export function checkSwarmSpec(topology: Topology): readonly Finding[] {
  const { swarm } = topology
  if (!swarm) return []
  const path = ['swarm', 'managers']
  return downgradeAcceptedFindings(topology, swarmRulePages, [
    ...checkManagerCount(path, swarm.managers.length),
    ...checkSwarmSurvivesSiteLoss(topology, path, swarm.managers),
    ...checkHostAddressesInOverlayRanges(topology),
    ...checkIpv6Nodes(topology),
  ])
}
