import type { HostName } from '../plan/step.ts'
import type { SwarmSpec, Topology, UcpSpec } from '../playbook/topology.ts'

export type ClusterSpec = UcpSpec | SwarmSpec

export function getClusterSpec({ ucp, swarm }: Pick<Topology, 'ucp' | 'swarm'>): ClusterSpec | undefined {
  return ucp ?? swarm
}

export function listClusterManagers(topology: Topology): readonly HostName[] {
  return getClusterSpec(topology)?.managers ?? []
}

/** Returns the name of the playbook section that lists the swarm's nodes. Step ids use the same name as their prefix. */
export function getClusterSectionName({ ucp }: Pick<Topology, 'ucp'>): 'ucp' | 'swarm' {
  return ucp ? 'ucp' : 'swarm'
}
