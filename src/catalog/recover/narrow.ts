import { filterStepsKeepingDependencies } from '../../plan/dependencies.ts'
import { type Facts } from '../../plan/fact.ts'
import type { HostName, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { getClusterSpec } from '../swarm/clusterSpec.ts'
import { pickPrimaryManager } from '../ucp/cluster.ts'
import { ucpSpecAtVersion } from '../ucp/hops.ts'
import { getUcpVersion } from '../ucp/facts.ts'

/** Removes the lost hosts from the topology and lists their nodes and replicas as absent. */
export function withoutLostHosts(topology: Topology, lostHosts: readonly HostName[]): Topology {
  if (lostHosts.length === 0) return topology
  const isRemaining = (host: HostName): boolean => !lostHosts.includes(host)
  const { ucp, swarm, dtr, registry, loadBalancer, absent } = topology
  const { managers = [], workers = [] } = getClusterSpec(topology) ?? {}
  const nodes = [...managers, ...workers]
  const replicas = dtr?.replicas.filter(({ host }) => isRemaining(host)) ?? []
  const members = registry?.hosts.filter(isRemaining) ?? []
  return {
    ...withoutProducts(topology),
    hosts: Object.fromEntries(Object.entries(topology.hosts).filter(([host]) => isRemaining(host))),
    docker: { ...topology.docker, hosts: topology.docker.hosts.filter(isRemaining) },
    absent: {
      nodes: unique([...(absent?.nodes ?? []), ...nodes.filter(host => !isRemaining(host))]),
      replicas: unique([
        ...(absent?.replicas ?? []),
        ...(dtr?.replicas ?? []).filter(({ host }) => !isRemaining(host)).map(({ id }) => id),
      ]),
    },
    ...(ucp && {
      ucp: { ...ucp, managers: ucp.managers.filter(isRemaining), workers: ucp.workers.filter(isRemaining) },
    }),
    ...(swarm && {
      swarm: {
        ...swarm,
        managers: swarm.managers.filter(isRemaining),
        workers: swarm.workers.filter(isRemaining),
      },
    }),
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

function withoutProducts(topology: Topology): Topology {
  const { ucp: _ucp, swarm: _swarm, dtr: _dtr, registry: _registry, ...others } = topology
  const { loadBalancer: _balancer, absent: _absent, ...rest } = others
  return rest
}

/** Sets the topology's UCP version to the running version, because a recovery never upgrades. */
export function withRunningUcpVersion(topology: Topology, facts: Facts): Topology {
  const { ucp } = topology
  if (!ucp) return topology
  const version = getUcpVersion(pickPrimaryManager(ucp, facts), facts)
  return typeof version === 'string' ? { ...topology, ucp: ucpSpecAtVersion(ucp, version) } : topology
}

export function filterStepsByKind(steps: readonly Step[], kinds: readonly string[]): readonly Step[] {
  return filterStepsKeepingDependencies(steps, ({ kind }) => kinds.includes(kind))
}

function unique(names: readonly string[]): readonly string[] {
  return [...new Set(names)]
}
