import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { type Pool, toListener } from './pool.ts'

export interface Endpoint {
  readonly port: number
  readonly scheme: 'http' | 'https'
}

/**
 * Returns the load balancer's pool of registry hosts. Its health check accepts 401, since a healthy registry may require a login.
 * @param endpoints overrides for hosts that still use an old port or URL scheme
 */
export function registryPools(
  { registry, loadBalancer, hosts }: Topology,
  endpoints: ReadonlyMap<HostName, Endpoint> = new Map(),
): readonly Pool[] {
  const frontend = loadBalancer?.registry
  if (!registry || !frontend) return []
  const servers = registry.hosts.map(host => {
    const { port = registry.port, scheme } = endpoints.get(host) ?? {}
    const address = hosts[host]?.address ?? host
    return { host, address, port, checkPort: port, ...(scheme && { scheme }) }
  })
  const check = { path: '/v2/', answers: [200, 401], isPlain: registry.certificates === undefined }
  return [{ name: 'registry', product: 'registry', ...toListener(frontend), servers, check }]
}
