import { isVersionAtLeast } from '../plan/version.ts'

type PortPurposes = { readonly [port: number]: string }

/** The additional ports that UCP needs from version `from` on, split into ports of all nodes and ports of managers. */
interface AddedPorts {
  readonly from: string
  readonly nodes: PortPurposes
  readonly managers: PortPurposes
}

const nodePorts: PortPurposes = {
  179: 'BGP of the pod network',
  6444: 'Kubernetes API reverse proxy',
  7946: 'gossip',
  9099: 'Calico health',
  10250: 'kubelet',
  12376: 'TLS proxy to the engine',
  12378: 'etcd reverse proxy',
}

/** Additional TCP ports that UCP uses on managers, without the configurable controller port. */
const managerPorts: PortPurposes = {
  2376: 'classic swarm manager',
  2377: 'swarm control',
  6443: 'Kubernetes API',
  12379: 'etcd control API',
  12380: 'etcd peer API',
  12381: 'cluster CA',
  12382: 'client CA',
  12383: 'auth store',
  12384: 'user database replication',
  12385: 'auth API',
  12386: 'auth worker',
  12387: 'metrics',
  12388: 'Kubernetes API, internal',
  12390: 'later MKE',
}

/** Ports that later UCP versions added. Source: "Open ports" in the MKE 3.3 and 3.7 manuals at docs.mirantis.com. */
const portsAddedByVersion: readonly AddedPorts[] = [
  {
    from: '3.3',
    nodes: { 9091: 'metrics of the pod network' },
    managers: { 9094: 'metrics of the pod network' },
  },
  {
    from: '3.7',
    nodes: { 9100: 'metrics of the node', 10248: 'kubelet health' },
    managers: { 9055: 'metrics of the user database' },
  },
]

export function listUcpPorts(version: string, role: 'manager' | 'worker'): PortPurposes {
  const portGroups = [
    { nodes: nodePorts, managers: managerPorts },
    ...portsAddedByVersion.filter(({ from }) => isVersionAtLeast(version, from)),
  ]
  const forRole = portGroups.flatMap(({ nodes, managers }) =>
    role === 'manager' ? [nodes, managers] : [nodes],
  )
  return Object.assign({}, ...forRole) as PortPurposes
}

/** Ports that the Interlock proxy, if enabled, publishes on every node through the routing mesh. */
export const interlockPorts: readonly number[] = [8080, 8443]
