import { stripIpv6Brackets } from '../../plan/ip.ts'
import type { HostName } from '../../plan/step.ts'
import type { Frontend, LoadBalancerSpec, Topology, AddressSpec } from '../../playbook/topology.ts'
import { findFlagValue } from '../extraFlags.ts'
import { bindsOverlap } from './bindAddress.ts'
import { type Server, type Pool, toListener } from './pool.ts'
import { registryPools } from './registryPools.ts'

/** A balancer that runbook installs and configures. */
export type ManagedSpec = Exclude<LoadBalancerSpec, { kind: 'external' }>
/** A balancer that runbook controls only through the playbook's add, remove and list commands. */
export type ExternalSpec = Extract<LoadBalancerSpec, { kind: 'external' }>

export function findManagedBalancer({ loadBalancer }: Topology): ManagedSpec | undefined {
  return loadBalancer?.kind === 'external' ? undefined : loadBalancer
}

/** True for the pool that serves a product's main port. External balancers get only these pools. */
export function isMainPool({ name }: Pool): boolean {
  return name === 'registry' || name.endsWith('_https')
}

/** Returns the load balancer's pools in a stable order: UCP, Kubernetes, DTR (HTTPS and HTTP), the open-source registry. */
export function listPools(topology: Topology): readonly Pool[] {
  const { loadBalancer, ucp, dtr } = topology
  if (!loadBalancer) return []
  const pools: Pool[] = []
  if (loadBalancer.ucp && ucp) {
    const { controllerPort, managers } = ucp
    const listener = toListener(loadBalancer.ucp)
    const servers = (port: number) => managers.map(host => buildServer(topology, host, port, controllerPort))
    const kubePort = Number(findFlagValue(ucp.extraFlags, '--kube-apiserver-port')?.value ?? KUBE_PORT)
    pools.push({ name: 'ucp_https', product: 'ucp', ...listener, servers: servers(controllerPort) })
    pools.push({ name: 'ucp_kube', product: 'ucp', ...listener, port: kubePort, servers: servers(kubePort) })
  }
  const frontend = loadBalancer.dtr
  if (frontend?.servedBy) pools.push(buildPoolOfRegistryReplacingDtr(frontend, frontend.servedBy))
  else if (frontend && dtr) {
    const listener = toListener(frontend)
    const servers = (portKey: 'httpsPort' | 'httpPort') =>
      dtr.replicas.map(replica => buildServer(topology, replica.host, replica[portKey], replica.httpsPort))
    pools.push({ name: 'dtr_https', product: 'dtr', ...listener, servers: servers('httpsPort') })
    // Skip DTR's port 80 if another pool already uses it. DTR needs that port only to redirect to HTTPS.
    const isPort80Taken = pools.some(entry => entry.port === 80 && bindsOverlap(entry.bind, frontend.bind))
    if (!isPort80Taken)
      pools.push({ name: 'dtr_http', product: 'dtr', ...listener, port: 80, servers: servers('httpPort') })
  }
  const order = loadBalancer.kind === 'external' ? undefined : loadBalancer.serverOrder
  return [...(order ? pools.map(pool => sortServers(pool, order)) : pools), ...registryPools(topology)]
}

function sortServers(pool: Pool, order: readonly HostName[]): Pool {
  return { ...pool, servers: pool.servers.toSorted((a, b) => order.indexOf(a.host) - order.indexOf(b.host)) }
}

/**
 * Name of the pool that sends DTR's clients to the new registry after a migration.
 * The name does not start with `dtr`, so that draining a DTR replica leaves this pool alone.
 */
export const MIGRATED_POOL = 'moved_https'

function buildPoolOfRegistryReplacingDtr(
  frontend: Frontend,
  members: NonNullable<Frontend['servedBy']>,
): Pool {
  const servers = Object.entries(members).map(([host, addressAndPort]): Server => {
    const { hostname, port } = new URL(`tcp://${addressAndPort}`)
    return { host, address: stripIpv6Brackets(hostname), port: Number(port), checkPort: Number(port) }
  })
  const check = { path: '/v2/', answers: [200, 401], isPlain: false }
  return { name: MIGRATED_POOL, product: 'dtr', ...toListener(frontend), servers, check }
}

/** Default port of the Kubernetes API server. Client bundles use this port, so the balancer listens on it too. */
const KUBE_PORT = 6443

function buildServer(topology: Topology, host: HostName, port: number, checkPort: number): Server {
  return { host, address: topology.hosts[host]?.address ?? host, port, checkPort }
}

export function formatEndpoint(address: string, port: number): string {
  return `${address.includes(':') && !address.startsWith('[') ? `[${address}]` : address}:${port}`
}

export type SharedAddressSpec = ManagedSpec & { readonly address: AddressSpec }
