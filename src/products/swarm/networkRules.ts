import { createFindingFactory } from '../../plan/finder.ts'
import type { Finding, RulePage } from '../../plan/finding.ts'
import type { Topology, UcpSpec } from '../../playbook/topology.ts'
import { rangeContains, rangesOverlap, parseCidr, parseIpv4, formatCidr, isIpAddress } from '../../plan/ip.ts'
import { findFlagValue } from '../extraFlags.ts'
import { listUcpPorts } from '../ports.ts'

const DEFAULT_SWARM_POOL = '10.0.0.0/8'
/** Ranges that overlay networks most likely use: the start of Docker's default address pool, and DTR's network. */
const LIKELY_OVERLAY_RANGES = ['10.0.0.0/16', '10.1.0.0/24']
const DOCKER_BRIDGE_SUBNETS = ['172.17.0.0/16', '172.18.0.0/16']
const DEFAULT_KUBERNETES_SERVICE_RANGE = '10.96.0.0/16'

export const networkPages: readonly RulePage[] = [
  {
    code: 'RB0701',
    severity: 'error',
    title: "Pod addresses overlap with a host's address",
    why: 'The Kubernetes pod range (`ucp.podCidr`) contains the address of a host. Pods could not reach that host, and a pod might get the same address.',
    fix: 'Choose a range for `ucp.podCidr` that contains no host.',
    sources: ['https://github.com/docker/docs/commits/main/reference/ucp/3.2/cli/install.md'],
  },
  {
    code: 'RB0702',
    severity: 'error',
    title: 'Pod and overlay network addresses overlap',
    why: "The Kubernetes pod range (`ucp.podCidr`) must not overlap the swarm's address pool, which is 10.0.0.0/8 by default. Otherwise the UCP installation hangs, or loses its SSH connection after about twenty minutes.",
    fix: 'Choose a range outside 10.0.0.0/8. If the swarm already exists and has another pool, accept the finding.',
    acceptable: true,
    sources: ['https://github.com/Mirantis/launchpad'],
  },
  {
    code: 'RB0703',
    severity: 'error',
    title: 'Pod and service addresses overlap',
    why: 'Kubernetes assigns service addresses from 10.96.0.0/16, or from `--service-cluster-ip-range`. That range must not overlap with the pod address range.',
    fix: 'Choose pod and service address ranges that do not overlap.',
    sources: ['https://github.com/docker/docs/commits/main/reference/ucp/3.2/cli/install.md'],
  },
  {
    code: 'RB0704',
    severity: 'warning',
    title: "Pod addresses overlap with Docker's bridge networks",
    why: "By default, Docker's bridge networks docker0 and docker_gwbridge use 172.17.0.0/16 and 172.18.0.0/16, so pods cannot use these ranges.",
    fix: 'Choose another range. If the bridges were moved, accept the finding.',
    acceptable: true,
    sources: ['https://github.com/docker/docs/commits/main/ee/ucp/admin/install/plan-installation.md'],
  },
  {
    code: 'RB0705',
    severity: 'error',
    title: 'An address range in the playbook is not valid CIDR notation',
    why: 'An address range must be written in CIDR notation, such as 192.168.0.0/16.',
    fix: 'Correct `ucp.podCidr` as the message suggests.',
  },
  {
    code: 'RB0707',
    severity: 'warning',
    title: "A host's address may clash with overlay networks",
    why: "The swarm takes the subnets of its overlay networks from the start of 10.0.0.0/8. Containers may be unable to reach a host whose address is in such a subnet. runbook warns about hosts in 10.0.0.0/16. DTR hosts should also avoid 10.1.0.0/24, which DTR's overlay network may use.",
    fix: 'Create the swarm with another pool: `swarm.defaultAddrPool`, or for UCP `docker swarm init --default-addr-pool` before the first apply. For 10.1.0.0/24, give the registry another `--overlay-subnet`. If you have done so, accept the finding.',
    acceptable: true,
    sources: ['https://github.com/docker/docs/commits/main/reference/dtr/2.7/cli/install.md'],
  },
  {
    code: 'RB0709',
    severity: 'error',
    title: 'The port in `ucp.controllerPort` is reserved by another UCP component',
    why: 'UCP reserves these ports on every node: 2376, 2377, 6443, 6444, 7946, 9099, 10250 and 12376 to 12390. Version 3.3 adds 9091 and 9094, and version 3.7 adds 9055, 9100 and 10248.',
    fix: 'Set `ucp.controllerPort` to a port that UCP does not reserve.',
    sources: [
      'https://github.com/docker/docs/commits/main/ee/ucp/admin/install/system-requirements.md',
      'https://docs.mirantis.com/mke/3.7/install/predeployment/configure-networking/open-ports.html',
    ],
  },
  {
    code: 'RB0711',
    severity: 'error',
    title: 'The Kubernetes pod range does not match the Azure subnet of the hosts',
    why: "With `--cloud-provider=Azure`, pods get their addresses from the Azure virtual network. All nodes must be in one subnet, and `ucp.podCidr` must be that subnet's range.",
    fix: 'Set `ucp.podCidr` to the subnet of the hosts.',
    acceptable: true,
    sources: [
      'https://github.com/docker/docs/commits/main/ee/ucp/admin/install/cloudproviders/install-on-azure.md',
    ],
  },
  {
    code: 'RB0712',
    severity: 'error',
    title: 'A node has an IPv6 address',
    why: 'Nodes can join a swarm over IPv6, but overlay networks carry no traffic between such nodes. DTR and other services that use an overlay network then work on only one host.',
    fix: "Write the host's IPv4 address. If your engine carries overlay networks over IPv6, accept the finding.",
    acceptable: true,
    sources: ['https://github.com/moby/moby/issues/41691'],
  },
  {
    code: 'RB0713',
    severity: 'warning',
    title: '--data-path-addr is an IP address, which is valid on only one node',
    why: 'The flag --data-path-addr applies to every node, so it should name a network interface. An IP address exists on only one node, and all other nodes would ignore the flag.',
    fix: 'Write the name of the interface, as in `--data-path-addr=eth1`, which has to be the same on all nodes.',
    acceptable: true,
    sources: ['https://docs.docker.com/reference/cli/docker/swarm/join/'],
  },
]

const createFinding = createFindingFactory(networkPages)

export function checkUcpNetwork(topology: Topology, ucp: UcpSpec): readonly Finding[] {
  return [
    ...checkPodCidr(topology, ucp),
    ...checkHostAddressesInOverlayRanges(topology),
    ...checkReservedPort(ucp),
    ...checkIpv6Nodes(topology),
    ...checkDataPathAddress(ucp),
  ]
}

/** Reports nodes with an IPv6 address, because overlay networks do not work over IPv6. */
export function checkIpv6Nodes({ hosts, docker }: Topology): readonly Finding[] {
  return docker.hosts.flatMap(name => {
    const address = hosts[name]?.address ?? ''
    if (!address.includes(':')) return []
    const path = ['hosts', name, 'address']
    const message = `'${name}' has an IPv6 address, but the swarm's overlay networks do not work over IPv6`
    return [createFinding('RB0712', path, message, "use the host's IPv4 address")]
  })
}

/** Returns the value of `--data-path-addr` if it is an interface name rather than an IP address. */
export function getDataPathInterface({ extraFlags }: UcpSpec): string | undefined {
  const value = findFlagValue(extraFlags, '--data-path-addr')?.value
  return value === undefined || isIpAddress(value) ? undefined : value
}

function checkDataPathAddress(ucp: UcpSpec): readonly Finding[] {
  const flag = findFlagValue(ucp.extraFlags, '--data-path-addr')
  const hasSeveralNodes = ucp.managers.length + ucp.workers.length > 1
  if (flag === undefined || getDataPathInterface(ucp) !== undefined || !hasSeveralNodes) return []
  return [
    createFinding(
      'RB0713',
      ['ucp', 'extraFlags', flag.index],
      `${flag.value} is an address of one host; the other nodes would use a different interface for container traffic`,
      'write the name of the interface, as in --data-path-addr=eth1',
    ),
  ]
}

function checkPodCidr({ hosts, docker }: Topology, { podCidr, extraFlags }: UcpSpec): readonly Finding[] {
  const report = (code: string, message: string, help: string) =>
    createFinding(code, ['ucp', 'podCidr'], message, help)
  const podRange = parseCidr(podCidr)
  if (podRange === undefined) {
    const help = 'use four numbers from 0 to 255 with dots, then a slash and a number from 0 to 32'
    return [report('RB0705', `${podCidr} is no address range`, help)]
  }
  if (formatCidr(podRange) !== podCidr) {
    const message = `${podCidr} is an address inside a range, not a range`
    return [report('RB0705', message, `write ${formatCidr(podRange)}`)]
  }
  const ipv4Hosts = docker.hosts.flatMap(name => {
    const address = hosts[name]?.address ?? ''
    const ip = parseIpv4(address)
    return ip === undefined ? [] : [{ name, address, isInPodRange: rangeContains(podRange, ip) }]
  })
  if (findFlagValue(extraFlags, '--cloud-provider')?.value.toLowerCase() === 'azure') {
    const outside = ipv4Hosts.find(host => !host.isInPodRange)
    if (outside === undefined) return []
    const message = `on Azure this is the range of the hosts' subnet, and '${outside.name}' (${outside.address}) is not in ${podCidr}`
    return [report('RB0711', message, 'write the range of the subnet that all nodes are in')]
  }
  const findings: Finding[] = []
  const inside = ipv4Hosts.find(host => host.isInPodRange)
  if (inside !== undefined) {
    const message = `pods (${podCidr}) would get addresses of the hosts: '${inside.name}' is ${inside.address}`
    findings.push(report('RB0701', message, 'choose a range that contains no host'))
  }
  const overlapsPods = (cidr: string) => {
    const range = parseCidr(cidr)
    return range !== undefined && rangesOverlap(podRange, range)
  }
  if (overlapsPods(DEFAULT_SWARM_POOL)) {
    const message = `pods (${podCidr}) overlap the swarm's pool ${DEFAULT_SWARM_POOL}: the installation would hang`
    const help = 'choose a range outside that pool, such as the default 192.168.0.0/16'
    findings.push(report('RB0702', message, help))
  }
  const services =
    findFlagValue(extraFlags, '--service-cluster-ip-range')?.value ?? DEFAULT_KUBERNETES_SERVICE_RANGE
  if (overlapsPods(services)) {
    const message = `pods (${podCidr}) overlap the services (${services})`
    findings.push(report('RB0703', message, 'choose pod and service ranges that do not overlap'))
  }
  const bridge = DOCKER_BRIDGE_SUBNETS.find(overlapsPods)
  if (bridge !== undefined)
    findings.push(
      report('RB0704', `pods (${podCidr}) overlap the engine's bridge ${bridge}`, 'choose another range'),
    )
  return findings
}

export function checkHostAddressesInOverlayRanges({
  hosts,
  docker,
  dtr,
  swarm,
}: Topology): readonly Finding[] {
  const dtrSubnet = findFlagValue(dtr?.extraFlags ?? [], '--overlay-subnet')
  const mayUseDefaultDtrSubnet = dtrSubnet === undefined && !swarm
  const ranges =
    swarm?.defaultAddrPool ??
    (mayUseDefaultDtrSubnet ? LIKELY_OVERLAY_RANGES : LIKELY_OVERLAY_RANGES.slice(0, 1))
  return docker.hosts.flatMap(name => {
    const address = hosts[name]?.address ?? ''
    const ip = parseIpv4(address)
    if (ip === undefined) return []
    const range = ranges.find(cidr => rangeContains(parseCidr(cidr) ?? { base: 0, bits: 32 }, ip))
    if (range === undefined) return []
    const message = `'${name}' (${address}) lies in ${range}, which Docker uses for overlay networks`
    const help = '`runbook explain RB0707` lists the possible fixes'
    return [createFinding('RB0707', ['hosts', name, 'address'], message, help)]
  })
}

function checkReservedPort(ucp: UcpSpec): readonly Finding[] {
  const reservedFor = listUcpPorts(ucp.version, 'manager')[ucp.controllerPort]
  const isKubeApiPortMoved =
    ucp.controllerPort === 6443 && findFlagValue(ucp.extraFlags, '--kube-apiserver-port') !== undefined
  if (reservedFor === undefined || isKubeApiPortMoved) return []
  return [
    createFinding(
      'RB0709',
      ['ucp', 'controllerPort'],
      `port ${ucp.controllerPort} is reserved by UCP (${reservedFor})`,
      'choose another port, such as the default 443',
    ),
  ]
}
