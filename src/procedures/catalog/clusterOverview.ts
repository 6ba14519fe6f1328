import type { ClusterOverview } from '../../plan/clusterOverview.ts'
import type { StorageSpec, Topology } from '../../playbook/topology.ts'
import { isMainPool, listPools, MIGRATED_POOL } from '../../products/balancer/pools.ts'
import { listCustomServices } from '../../products/customServices/declared.ts'
import { replicaHosts } from '../../products/storage/target.ts'

export function buildClusterOverview(topology: Topology): ClusterOverview {
  const { name, ucp, dtr, registry, docker, loadBalancer, storage } = topology
  const software = Object.entries({ UCP: ucp, DTR: dtr, registry, 'Docker Engine': docker }).flatMap(
    ([product, spec]) => (spec?.version ? `${product} ${spec.version}` : []),
  )
  const frontends = listPools(topology)
    .filter(isMainPool)
    .map(pool => ({
      name: pool.port === 443 ? pool.clientName : `${pool.clientName}:${pool.port}`,
      // After a registry migration, this pool's servers belong to the new registry's playbook, so they are not listed here.
      backends: pool.name === MIGRATED_POOL ? [] : pool.servers.map(({ host }) => host),
    }))
  const services = listCustomServices(topology).map(
    one => [one.name, one.members.map(({ host }) => host)] as const,
  )
  const balancerHosts = topology.roles['loadBalancer'] ?? []
  return {
    cluster: name,
    software,
    ...(services.length > 0 && { services: Object.fromEntries(services) }),
    ...(loadBalancer && { balancer: { kind: loadBalancer.kind, hosts: balancerHosts, frontends } }),
    ...(storage.kind !== 'local' && {
      storage: { kind: storage.kind, location: getLocation(storage), users: replicaHosts(topology) },
    }),
  }
}

function getLocation(storage: Exclude<StorageSpec, { kind: 'local' }>): string {
  if (storage.kind === 'path') return storage.path
  if (storage.kind === 'nfs') return storage.url.replace('nfs://', '')
  return 'bucket' in storage ? storage.bucket : storage.container
}
