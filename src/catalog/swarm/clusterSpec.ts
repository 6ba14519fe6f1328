import type { SwarmSpec, Topology, UcpSpec } from '../../playbook/topology.ts'

export type ClusterSpec = UcpSpec | SwarmSpec

export function getClusterSpec({ ucp, swarm }: Pick<Topology, 'ucp' | 'swarm'>): ClusterSpec | undefined {
  return ucp ?? swarm
}

/** Returns the playbook section that lists the swarm's nodes, 'ucp' or 'swarm'. This name also prefixes the ids of the steps. */
export function getClusterSectionName({ ucp }: Pick<Topology, 'ucp'>): 'ucp' | 'swarm' {
  return ucp ? 'ucp' : 'swarm'
}
