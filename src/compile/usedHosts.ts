import { listStepHosts } from '../plan/order.ts'
import type { HostName, Plan } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import { getClusterSpec } from './clusterSpec.ts'

/**
 * Returns the hosts that a run queries and locks: all hosts that have a role in the playbook.
 * If the playbook has a swarm, hosts without a role are included too, except SSH jump hosts.
 */
export function usedHosts(topology: Topology): HostName[] {
  const { jumpHosts, hostsWithRole, allHosts } = groupHostsByUse(topology)
  if (hostsWithRole.size === 0) return allHosts
  const hasSwarm = getClusterSpec(topology) !== undefined
  return allHosts.filter(host => hostsWithRole.has(host) || (hasSwarm && !jumpHosts.has(host)))
}

/** Returns all hosts that an earlier run may have locked: every host except those that only serve as SSH jump hosts. */
export function lockableHosts(topology: Topology): HostName[] {
  const { jumpHosts, hostsWithRole, allHosts } = groupHostsByUse(topology)
  return allHosts.filter(host => hostsWithRole.has(host) || !jumpHosts.has(host))
}

/** Returns the hosts that a swarm's playbook lists without giving them any role. */
export function listSpareHosts(topology: Topology): HostName[] {
  const { hostsWithRole } = groupHostsByUse(topology)
  return getClusterSpec(topology) ? usedHosts(topology).filter(host => !hostsWithRole.has(host)) : []
}

function groupHostsByUse(topology: Topology) {
  const { hosts, docker, registry, roles, steps = [], services = [], loadBalancer, backup, absent } = topology
  const hostsWithRole = new Set([
    ...docker.hosts,
    ...(registry?.hosts ?? []),
    ...(roles['loadBalancer'] ?? []),
    ...(loadBalancer?.kind === 'external' ? [loadBalancer.host] : []),
    ...(backup !== undefined && 'host' in backup.store ? [backup.store.host] : []),
    ...(backup?.images?.kind === 'snapshot' ? [backup.images.host] : []),
    ...(absent?.nodes ?? []),
    ...[...steps, ...services].flatMap(section => section.hosts),
  ])
  const jumpHosts = new Set(Object.values(hosts).flatMap(({ jump }) => jump ?? []))
  return { hostsWithRole, jumpHosts, allHosts: Object.keys(hosts) }
}

/**
 * Returns the hosts that `runbook apply` may skip if they are unreachable.
 * This includes a host without a role, unless a step needs it. It may be a former registry member that no longer exists.
 */
export function listOptionalHosts(topology: Topology, { steps }: Pick<Plan, 'steps'>): HostName[] {
  const needed = new Set([...usedHosts(topology), ...steps.flatMap(listStepHosts)])
  const withoutRole = topology.prune ? [] : lockableHosts(topology).filter(host => !needed.has(host))
  return [...(topology.absent?.nodes ?? []), ...withoutRole]
}
