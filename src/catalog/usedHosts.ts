import type { HostName } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import { getClusterSpec } from './swarm/clusterSpec.ts'

/** Returns the hosts to query and lock: no pure jump hosts and, without a swarm, only hosts that are used. */
export function usedHosts(topology: Topology): HostName[] {
  const { jumpHosts, named, all } = groupHostsByUse(topology)
  if (named.size === 0) return all
  return all.filter(
    host => named.has(host) || (getClusterSpec(topology) !== undefined && !jumpHosts.has(host)),
  )
}

/** Returns all hosts that an earlier run may have locked: every host except pure jump hosts. */
export function lockableHosts(topology: Topology): HostName[] {
  const { jumpHosts, named, all } = groupHostsByUse(topology)
  return all.filter(host => named.has(host) || !jumpHosts.has(host))
}

/** Returns the hosts of a swarm's playbook that nothing in it uses. */
export function listSpareHosts(topology: Topology): HostName[] {
  const { named } = groupHostsByUse(topology)
  return getClusterSpec(topology) ? usedHosts(topology).filter(host => !named.has(host)) : []
}

function groupHostsByUse(topology: Topology) {
  const { hosts, docker, registry, roles, steps = [], loadBalancer, backup, absent } = topology
  const named = new Set([
    ...docker.hosts,
    ...(registry?.hosts ?? []),
    ...(roles['loadBalancer'] ?? []),
    ...(loadBalancer?.kind === 'external' ? [loadBalancer.host] : []),
    ...(backup !== undefined && 'host' in backup.store ? [backup.store.host] : []),
    ...(backup?.images?.kind === 'snapshot' ? [backup.images.host] : []),
    ...(absent?.nodes ?? []),
    ...steps.flatMap(step => step.hosts),
  ])
  const jumpHosts = new Set(Object.values(hosts).flatMap(({ jump }) => jump ?? []))
  return { named, jumpHosts, all: Object.keys(hosts) }
}
