import { getClusterSpec } from '../../../compile/clusterSpec.ts'
import type { HostName } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { findManagedBalancer, listPools } from '../../../products/balancer/pools.ts'
import { listUcpPorts } from '../../../products/ports.ts'
import { SWARM_DEFAULTS } from '../../../products/swarm/facts.ts'

/** Ports that a host's firewall must leave open, written like `443/tcp`, or `vrrp` for keepalived. */
export interface NeededPorts {
  readonly host: HostName
  /** A host that connects to the ports, or undefined if outside clients do. */
  readonly from: HostName | undefined
  readonly ports: readonly string[]
  /** The connections that use the ports, such as 'the swarm'. */
  readonly use: string
}

/** Ports that swarm nodes use among each other [docs.docker.com/engine/swarm/swarm-tutorial]. */
const SWARM_NODE_PORTS = ['7946/tcp', '7946/udp']

/** UCP's ports that only the node itself connects to. */
const UCP_LOCAL_PORTS = [6444, 9099, 10248, 12378]

const SWARM_MANAGER_PORT = 2377

const tcp = (port: number): string => `${port}/tcp`

export function listNeededPorts(topology: Topology): readonly NeededPorts[] {
  return [
    ...listPortsNeededBetweenSwarmNodes(topology),
    ...listUcpDtrAndRegistryPorts(topology),
    ...listPortsNeededByBalancers(topology),
  ]
}

function listPortsNeededBetweenSwarmNodes(topology: Topology): readonly NeededPorts[] {
  const { managers = [], workers = [] } = getClusterSpec(topology) ?? {}
  const nodes = [...managers, ...workers]
  return nodes.flatMap((host, i) => {
    const anyOtherNode = nodes[i === 0 ? 1 : 0]
    const role = i < managers.length ? 'manager' : 'worker'
    const ucpPorts = topology.ucp ? Object.keys(listUcpPorts(topology.ucp.version, role)).map(Number) : []
    const ports = [
      ...(role === 'manager' ? [tcp(SWARM_MANAGER_PORT)] : []),
      ...SWARM_NODE_PORTS,
      `${topology.swarm?.dataPathPort ?? SWARM_DEFAULTS.dataPathPort}/udp`,
      ...ucpPorts.filter(port => !UCP_LOCAL_PORTS.includes(port)).map(tcp),
    ]
    return anyOtherNode === undefined ? [] : [{ host, from: anyOtherNode, ports, use: 'the swarm' }]
  })
}

function listUcpDtrAndRegistryPorts({ ucp, dtr, registry, loadBalancer }: Topology): readonly NeededPorts[] {
  const balancers = loadBalancer === undefined || loadBalancer.kind === 'external' ? [] : loadBalancer.hosts
  const servers = [
    ...(ucp?.managers.map(host => ({ host, ports: [ucp.controllerPort] })) ?? []),
    ...(dtr?.replicas.map(({ host, httpPort, httpsPort }) => ({ host, ports: [httpPort, httpsPort] })) ?? []),
    ...(registry?.hosts.map(host => ({ host, ports: [registry.port] })) ?? []),
  ]
  const use = balancers.length > 0 ? 'the load balancers' : 'the clients'
  return servers.map(({ host, ports }) => {
    const sampleClient = balancers.find(other => other !== host)
    return { host, from: sampleClient, ports: ports.map(tcp), use }
  })
}

function listPortsNeededByBalancers(topology: Topology): readonly NeededPorts[] {
  const loadBalancer = findManagedBalancer(topology)
  if (!loadBalancer) return []
  const ports = listPools(topology).map(({ port }) => tcp(port))
  return loadBalancer.hosts.flatMap(host => {
    const peer = loadBalancer.hosts.find(other => other !== host)
    const vrrpFromPeer =
      loadBalancer.address && peer !== undefined
        ? [{ host, from: peer, ports: ['vrrp'], use: "the load balancers' shared address" }]
        : []
    return [{ host, from: undefined, ports, use: 'the clients' }, ...vrrpFromPeer]
  })
}
