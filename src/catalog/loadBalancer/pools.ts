import type { HostName } from '../../plan/step.ts'
import type { Frontend, LoadBalancerSpec, Topology } from '../../playbook/topology.ts'
import { flagValue } from '../extraFlags.ts'
import { registryPools } from '../registry/front.ts'

/** A balancer we configure ourselves. */
export type ManagedSpec = Extract<LoadBalancerSpec, { kind: 'haproxy' | 'nginx' }>
/** A balancer somebody else owns, reached by commands. */
export type ExternalSpec = Extract<LoadBalancerSpec, { kind: 'external' }>

export interface Server {
  /** The playbook's host name: also the server's name in the balancer. */
  readonly host: HostName
  readonly address: string
  readonly port: number
  /** Where `/_ping` answers over TLS; may differ from `port`. */
  readonly checkPort: number
  /** Overrides `isPlain` of the pool's check while TLS is turned on or off, one server at a time. */
  readonly scheme?: 'http' | 'https'
}

/** One port in front, the servers behind it. */
export interface Pool {
  /** 'dtr_https': name of the backend. */
  readonly name: string
  readonly product: 'ucp' | 'dtr' | 'registry'
  readonly bind: string
  readonly port: number
  /** Name clients use: sent as Host with each check, as products refuse names they do not know. */
  readonly clientName: string
  readonly servers: readonly Server[]
  /** How a server shows that it is well. Absent: `/_ping` answers 200 over TLS. */
  readonly check?: Health
  /** All connections from one client address go to one server. */
  readonly isSticky?: boolean
}

/** A request that a server has to answer with one of these codes. */
export interface Health {
  readonly path: string
  readonly answers: readonly number[]
  /** It speaks no TLS. */
  readonly isPlain: boolean
}

/** The one pool of a product that its clients need: a balancer of somebody else gets its members. */
export function isMain({ name }: Pool): boolean {
  return name === 'registry' || name.endsWith('_https')
}

/**
 * All pools in a stable order: UCP's controller port and Kubernetes' 6443, DTR's TLS port and plain 80 (it only
 * redirects), the open registry's port. TLS is passed through, never terminated.
 */
export function pools(topology: Topology): readonly Pool[] {
  const { loadBalancer, ucp, dtr } = topology
  if (!loadBalancer) return []
  const all: Pool[] = []
  if (loadBalancer.ucp && ucp) {
    const { controllerPort } = ucp
    const servers = (port: number) => ucp.managers.map(host => server(topology, host, port, controllerPort))
    all.push(pool('ucp_https', 'ucp', loadBalancer.ucp, loadBalancer.ucp.port, servers(controllerPort)))
    const kubePort = Number(flagValue(ucp.extraFlags, '--kube-apiserver-port')?.value ?? KUBE_PORT)
    all.push(pool('ucp_kube', 'ucp', loadBalancer.ucp, kubePort, servers(kubePort)))
  }
  const front = loadBalancer.dtr
  if (front?.servedBy) all.push(moved(front, front.servedBy))
  else if (front && dtr) {
    const https = dtr.replicas.map(one => server(topology, one.host, one.httpsPort, one.httpsPort))
    const http = dtr.replicas.map(one => server(topology, one.host, one.httpPort, one.httpsPort))
    all.push(pool('dtr_https', 'dtr', front, front.port, https))
    // Somebody else may own 80 on that address: the plain port is a convenience, not worth a clash.
    const taken = all.some(
      one => one.port === 80 && (one.bind === front.bind || one.bind === '*' || front.bind === '*'),
    )
    if (!taken) all.push(pool('dtr_http', 'dtr', front, 80, http))
  }
  return [...all, ...registryPools(topology)]
}

/** DTR's name, behind which the open registry answers. No prefix of DTR's own pools: what is done to a replica does not touch it. */
export const MOVED = 'moved_https'

function moved(front: Frontend, members: NonNullable<Frontend['servedBy']>): Pool {
  const servers = Object.entries(members).map(([host, at]): Server => {
    const { hostname, port } = new URL(`tcp://${at}`)
    return { host, address: hostname.replace(/^\[|\]$/g, ''), port: Number(port), checkPort: Number(port) }
  })
  const check = { path: '/v2/', answers: [200, 401], isPlain: false }
  return { ...pool(MOVED, 'dtr', front, front.port, servers), check }
}

/** Unless the installer was told another; client bundles name that one, so the balancer has it in front, too. */
const KUBE_PORT = 6443

function pool(
  name: string,
  product: Pool['product'],
  front: Frontend,
  port: number,
  servers: readonly Server[],
): Pool {
  return { name, product, bind: front.bind, port, clientName: front.name, servers }
}

function server(topology: Topology, host: HostName, port: number, checkPort: number): Server {
  return { host, address: topology.hosts[host]?.address ?? host, port, checkPort }
}

/** `address:port` as both balancers write it; '*' stands for all addresses, IPv6 gets its brackets. */
export function endpoint(address: string, port: number): string {
  return `${address.includes(':') && !address.startsWith('[') ? `[${address}]` : address}:${port}`
}
