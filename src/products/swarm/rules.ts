import type { Finding } from '../../findings/finding.ts'
import type { Topology } from '../../playbook/topology.ts'
import { checkIpv6Nodes, checkHostAddressesInOverlayRanges } from './networkRules.ts'
import { checkManagerCount, checkSwarmSurvivesSiteLoss } from './sizing.ts'

export function checkSwarmSpec(topology: Topology): readonly Finding[] {
  const { swarm } = topology
  if (!swarm) return []
  const path = ['swarm', 'managers']
  return [
    ...checkManagerCount(path, swarm.managers.length),
    ...checkSwarmSurvivesSiteLoss(topology, path, swarm.managers),
    ...checkHostAddressesInOverlayRanges(topology),
    ...checkIpv6Nodes(topology),
  ]
}
