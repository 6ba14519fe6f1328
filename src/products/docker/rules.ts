import { getClusterSpec } from '../../compile/clusterSpec.ts'
import { type Finding, createFinding } from '../../findings/finding.ts'
import { parseIpv4 } from '../../plan/ip.ts'
import type { Topology } from '../../playbook/topology.ts'

/** Validates host names, addresses and engine packages without contacting any host. */
export function checkDockerSpec(topology: Topology): readonly Finding[] {
  return [
    ...checkHostAddresses(topology),
    ...(getClusterSpec(topology) === undefined ? [] : checkHostNames(topology)),
    ...checkPackageVersions(topology),
  ]
}

function checkHostAddresses(topology: Topology): readonly Finding[] {
  const { hosts, docker } = topology
  const hostByEndpoint = new Map<string, string>()
  return Object.values(hosts).flatMap(({ name, address, port }) => {
    const path = ['hosts', name, 'address']
    // Outside a swarm, hosts may share an address if their SSH ports differ.
    const endpoint = getClusterSpec(topology) === undefined ? `${address} ${String(port)}` : address
    const earlierHost = hostByEndpoint.get(endpoint)
    hostByEndpoint.set(endpoint, earlierHost ?? name)
    if (earlierHost !== undefined) {
      const help = 'give each host its own address, or delete the duplicate host'
      return [
        createFinding('RB0331', path, `'${name}' has the same address as '${earlierHost}': ${address}`, help),
      ]
    }
    if (/^[\d.]+$/.test(address) && parseIpv4(address) === undefined) {
      const help = 'use four numbers from 0 to 255, separated by dots'
      return [createFinding('RB0335', path, `${address} is not an IP address`, help)]
    }
    const isIpAddress = parseIpv4(address) !== undefined || address.includes(':')
    if (isIpAddress || !docker.hosts.includes(name)) return []
    const message = `node '${name}' needs a static IP address, but has a DNS name`
    return [createFinding('RB0334', path, message, `write the IP address of ${address}`)]
  })
}

function checkHostNames({ hosts, docker }: Topology): readonly Finding[] {
  const namesByShortName = new Map<string, string[]>()
  const duplicates = Object.keys(hosts).flatMap(name => {
    const isFull = name.includes('.')
    const short = name.toLowerCase().split('.')[0] ?? ''
    // Two fully qualified host names may have the same first part: m1.east and m1.west are different machines.
    const sameShortName = namesByShortName.getOrInsert(short, [])
    const conflicts = sameShortName.filter(
      other => !isFull || !other.includes('.') || other.toLowerCase() === name.toLowerCase(),
    )
    sameShortName.push(name)
    return conflicts.map(other => {
      const message = `'${name}' and '${other}' are the same name`
      return createFinding('RB0332', ['hosts', name], message, 'rename one of them')
    })
  })
  const full = docker.hosts.filter(name => name.includes('.'))
  const minority =
    full.length * 2 > docker.hosts.length ? docker.hosts.filter(name => !name.includes('.')) : full
  const [example] = minority
  if (example === undefined || minority.length === docker.hosts.length) return duplicates
  const message = `'${example}' is a ${example.includes('.') ? 'full' : 'short'} host name, unlike most other nodes`
  const help = 'use either short or fully qualified names for all nodes'
  return [...duplicates, createFinding('RB0333', ['hosts', example], message, help)]
}

const ENGINE_PACKAGE_VERSION =
  /^(?:docker-ee|docker-ce|docker-engine|docker\.io|moby-engine)[=-](?:\d+:)?(\d[\w.]*)/

function checkPackageVersions({ docker }: Topology): readonly Finding[] {
  return (docker.install?.packages ?? []).flatMap((packageName, index) => {
    const [, version] = ENGINE_PACKAGE_VERSION.exec(packageName) ?? []
    if (version === undefined || version === docker.version || version.startsWith(`${docker.version}.`))
      return []
    const message = `this package installs Docker Engine ${version}, but 'docker.version' is ${docker.version}`
    const help = 'use the same version in docker.version and docker.install.packages'
    return [createFinding('RB0406', ['docker', 'install', 'packages', index], message, help)]
  })
}
