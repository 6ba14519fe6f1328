import { getClusterSpec, type ClusterSpec } from '../compile/clusterSpec.ts'
import type { HostName } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'

/** Removes the lost hosts from the cluster description, and lists their swarm nodes and DTR replicas for removal (`absent`). */
export function withoutLostHosts(topology: Topology, lostHosts: readonly HostName[]): Topology {
  if (lostHosts.length === 0) return topology
  const isRemaining = (host: HostName): boolean => !lostHosts.includes(host)
  const { ucp, swarm, dtr, registry, loadBalancer, absent, ...otherSections } = topology
  const { managers = [], workers = [] } = getClusterSpec(topology) ?? {}
  const lostNodes = [...managers, ...workers].filter(host => !isRemaining(host))
  const lostReplicaIds = dtr?.replicas.filter(({ host }) => !isRemaining(host)).map(({ id }) => id) ?? []
  const replicas = dtr?.replicas.filter(({ host }) => isRemaining(host)) ?? []
  const withoutLostNodes = <Spec extends ClusterSpec>(spec: Spec): Spec => ({
    ...spec,
    managers: spec.managers.filter(isRemaining),
    workers: spec.workers.filter(isRemaining),
  })
  const members = registry?.hosts.filter(isRemaining) ?? []
  return {
    ...otherSections,
    hosts: Object.fromEntries(Object.entries(topology.hosts).filter(([host]) => isRemaining(host))),
    docker: { ...topology.docker, hosts: topology.docker.hosts.filter(isRemaining) },
    absent: {
      nodes: [...new Set([...(absent?.nodes ?? []), ...lostNodes])],
      replicas: [...new Set([...(absent?.replicas ?? []), ...lostReplicaIds])],
    },
    ...(ucp && { ucp: withoutLostNodes(ucp) }),
    ...(swarm && { swarm: withoutLostNodes(swarm) }),
    ...(dtr && replicas.length > 0 && { dtr: { ...dtr, replicas } }),
    ...(registry && members.length > 0 && { registry: { ...registry, hosts: members } }),
    ...(loadBalancer && {
      loadBalancer:
        loadBalancer.kind === 'external'
          ? loadBalancer
          : { ...loadBalancer, hosts: loadBalancer.hosts.filter(isRemaining) },
    }),
  }
}
