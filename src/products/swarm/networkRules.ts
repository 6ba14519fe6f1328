import { type Finding, createFinding } from '../../findings/finding.ts'
import type { Code } from '../../findings/registry.ts'
import { rangeContains, rangesOverlap, parseCidr, parseIpv4, formatCidr, isIpAddress } from '../../plan/ip.ts'
import type { Topology, UcpSpec } from '../../playbook/topology.ts'
import { findFlagValue } from '../extraFlags.ts'
import { listUcpPorts } from '../ports.ts'

const DEFAULT_SWARM_POOL = '10.0.0.0/8'
/** Ranges that overlay networks most likely use: the start of Docker's default address pool, and DTR's network. */
const LIKELY_OVERLAY_RANGES = ['10.0.0.0/16', '10.1.0.0/24']
const DOCKER_BRIDGE_SUBNETS = ['172.17.0.0/16', '172.18.0.0/16']
const DEFAULT_KUBERNETES_SERVICE_RANGE = '10.96.0.0/16'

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

function checkPodCidr(topology: Topology, { podCidr, extraFlags }: UcpSpec): readonly Finding[] {
  const report = (code: Code, message: string, help: string) =>
    createFinding(code, ['ucp', 'podCidr'], message, help)
  const podRange = parseCidr(podCidr)
  if (podRange === undefined) {
    const help = 'use four numbers from 0 to 255 with dots, then a slash and a number from 0 to 32'
    return [report('RB0705', `${podCidr} is not a CIDR address range`, help)]
  }
  if (formatCidr(podRange) !== podCidr) {
    const message = `${podCidr} is a host address, not the network address of a range`
    return [report('RB0705', message, `write ${formatCidr(podRange)}`)]
  }
  const ipv4Hosts = listIpv4EngineHosts(topology)
  if (findFlagValue(extraFlags, '--cloud-provider')?.value.toLowerCase() === 'azure') {
    const outside = ipv4Hosts.find(({ ip }) => !rangeContains(podRange, ip))
    if (outside === undefined) return []
    const message = `on Azure the pod network must be the hosts' subnet, but '${outside.name}' (${outside.address}) is not in ${podCidr}`
    return [report('RB0711', message, 'write the range of the subnet that all nodes are in')]
  }
  const findings: Finding[] = []
  const inside = ipv4Hosts.find(({ ip }) => rangeContains(podRange, ip))
  if (inside !== undefined) {
    const message = `the pod network (${podCidr}) contains the address of host '${inside.name}', ${inside.address}`
    findings.push(report('RB0701', message, 'choose a range that contains no host'))
  }
  const overlapsPods = (cidr: string) => {
    const range = parseCidr(cidr)
    return range !== undefined && rangesOverlap(podRange, range)
  }
  if (overlapsPods(DEFAULT_SWARM_POOL)) {
    const message = `the pod network (${podCidr}) overlaps the swarm's address pool ${DEFAULT_SWARM_POOL}: the installation would hang`
    const help = 'choose a range outside that pool, such as the default 192.168.0.0/16'
    findings.push(report('RB0702', message, help))
  }
  const services =
    findFlagValue(extraFlags, '--service-cluster-ip-range')?.value ?? DEFAULT_KUBERNETES_SERVICE_RANGE
  if (overlapsPods(services)) {
    const message = `the pod network (${podCidr}) overlaps the Kubernetes service range (${services})`
    findings.push(report('RB0703', message, 'choose pod and service ranges that do not overlap'))
  }
  const bridge = DOCKER_BRIDGE_SUBNETS.find(overlapsPods)
  if (bridge !== undefined)
    findings.push(
      report(
        'RB0704',
        `the pod network (${podCidr}) overlaps Docker's bridge network ${bridge}`,
        'choose another range',
      ),
    )
  return findings
}

function listIpv4EngineHosts({ hosts, docker }: Topology) {
  return docker.hosts.flatMap(name => {
    const address = hosts[name]?.address ?? ''
    const ip = parseIpv4(address)
    return ip === undefined ? [] : [{ name, address, ip }]
  })
}

export function checkHostAddressesInOverlayRanges(topology: Topology): readonly Finding[] {
  const { dtr, swarm } = topology
  const dtrSubnet = findFlagValue(dtr?.extraFlags ?? [], '--overlay-subnet')
  const mayUseDefaultDtrSubnet = dtrSubnet === undefined && !swarm
  const ranges =
    swarm?.defaultAddrPool ??
    (mayUseDefaultDtrSubnet ? LIKELY_OVERLAY_RANGES : LIKELY_OVERLAY_RANGES.slice(0, 1))
  return listIpv4EngineHosts(topology).flatMap(({ name, address, ip }) => {
    const range = ranges.find(cidr => {
      const parsed = parseCidr(cidr)
      return parsed !== undefined && rangeContains(parsed, ip)
    })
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
