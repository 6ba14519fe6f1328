import type { Finding, RulePage } from '../../plan/finding.ts'
import type { Topology } from '../../playbook/topology.ts'
import { settle } from '../accept.ts'
import { byIpv6, hostsInOverlays, networkPages } from '../ucp/networkRules.ts'
import { managerCount, managerSites, sizingPages } from './sizing.ts'

export const pages: readonly RulePage[] = [...sizingPages, ...networkPages]

/** Validates the `swarm` section of the playbook without contacting any host. */
export function rules(topology: Topology): readonly Finding[] {
  const { swarm } = topology
  if (!swarm) return []
  const path = ['swarm', 'managers']
  return settle(topology, pages, [
    ...managerCount(path, swarm.managers.length),
    ...managerSites(topology, path, swarm.managers),
    ...hostsInOverlays(topology),
    ...byIpv6(topology),
  ])
}
