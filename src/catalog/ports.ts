import { atLeast } from '../plan/version.ts'

type Uses = { readonly [port: number]: string }

/** Additional ports that UCP uses from version `from` on, on all nodes and on managers only. */
interface Later {
  readonly from: string
  readonly nodes: Uses
  readonly managers: Uses
}

/** TCP ports that UCP uses on every node. */
const nodePorts: Uses = {
  179: 'BGP of the pod network',
  6444: 'Kubernetes API reverse proxy',
  7946: 'gossip',
  9099: 'Calico health',
  10250: 'kubelet',
  12376: 'TLS proxy to the engine',
  12378: 'etcd reverse proxy',
}

/** Additional TCP ports that UCP uses on managers, without the configurable controller port. */
const managerPorts: Uses = {
  2376: 'classic swarm manager',
  2377: 'swarm control',
  6443: 'Kubernetes API',
  12379: 'etcd control API',
  12380: 'etcd peer API',
  12381: 'cluster CA',
  12382: 'client CA',
  12383: 'auth store',
  12384: 'auth store replication',
  12385: 'auth API',
  12386: 'auth worker',
  12387: 'metrics',
  12388: 'Kubernetes API, internal',
  12390: 'later MKE',
}

/** Source: docs.mirantis.com/mke/3.3 and /3.7, install/predeployment/configure-networking/open-ports */
const later: readonly Later[] = [
  {
    from: '3.3',
    nodes: { 9091: 'metrics of the pod network' },
    managers: { 9094: 'metrics of the pod network' },
  },
  {
    from: '3.7',
    nodes: { 9100: 'metrics of the node', 10248: 'kubelet health' },
    managers: { 9055: 'metrics of the auth store' },
  },
]

/** Returns the TCP ports that a UCP version uses on a node. */
export function portsOf(version: string, node: 'manager' | 'worker'): Uses {
  const portGroups = [
    { nodes: nodePorts, managers: managerPorts },
    ...later.filter(({ from }) => atLeast(version, from)),
  ]
  return Object.assign(
    {},
    ...portGroups.flatMap(group => (node === 'manager' ? [group.nodes, group.managers] : [group.nodes])),
  ) as Uses
}

/** Ports that the Interlock proxy, if enabled, publishes on every node through the routing mesh. */
export const interlockPorts: readonly number[] = [8080, 8443]
