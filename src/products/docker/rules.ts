import { downgradeAcceptedFindings } from '../../compile/accept.ts'
import { getClusterSpec } from '../../compile/clusterSpec.ts'
import { createFindingFactory } from '../../plan/finder.ts'
import type { Finding, RulePage } from '../../plan/finding.ts'
import { parseIpv4 } from '../../plan/ip.ts'
import type { Topology } from '../../playbook/topology.ts'

export const dockerRulePages: readonly RulePage[] = [
  {
    code: 'RB0331',
    severity: 'error',
    title: 'Two hosts in the playbook have the same address',
    why: 'Every node needs its own fixed IP address. If two hosts have the same address, either one machine is listed twice or an address is mistyped.',
    fix: 'Correct the address, or merge the two entries.',
    acceptable: true,
    sources: ['https://github.com/docker/docs/commits/main/ee/ucp/admin/install/plan-installation.md'],
  },
  {
    code: 'RB0332',
    severity: 'error',
    title: 'Two hosts in the playbook have the same name',
    why: 'Host names must be unique in a cluster. Names are compared ignoring case and domain, so m1 and m1.example.com count as the same name.',
    fix: 'Rename one of the two hosts, both in the playbook and on the machine.',
    sources: [
      'https://github.com/Mirantis/launchpad/blob/1ae2ea4057b1280fa00754a228cb539bc165687e/pkg/product/mke/phase/validate_hosts.go',
    ],
  },
  {
    code: 'RB0333',
    severity: 'warning',
    title: 'Short and full host names are mixed',
    why: 'Node names should be all short or all fully qualified, because tools look nodes up by the name that `docker node ls` shows.',
    fix: 'Use either short or fully qualified names for all nodes.',
    acceptable: true,
    sources: ['https://github.com/docker/docs/commits/main/ee/ucp/admin/install/plan-installation.md'],
  },
  {
    code: 'RB0334',
    severity: 'warning',
    title: 'A node has no static IP address',
    why: 'UCP requires a static IP address for every node, because its installer advertises an IP address to the other nodes, not a DNS name.',
    fix: 'Replace the DNS name in the address of the host with its IP address.',
    acceptable: true,
    sources: [
      'https://github.com/docker/docs/commits/main/ee/ucp/admin/install/plan-installation.md',
      'https://github.com/docker/docs/commits/main/reference/ucp/3.2/cli/install.md',
    ],
  },
  {
    code: 'RB0335',
    severity: 'error',
    title: "A host's address is not a valid IPv4 address",
    why: 'An IPv4 address consists of four numbers from 0 to 255.',
    fix: 'Correct the IP address of the host in the playbook.',
  },
  {
    code: 'RB0406',
    severity: 'warning',
    title: 'The Docker package version differs from docker.version',
    why: 'All nodes must run the same Docker Engine version, but the listed package would install a different version than docker.version.',
    fix: 'Make `docker.version` and the version in `docker.install.packages` match.',
    acceptable: true,
    sources: ['https://github.com/docker/docs/commits/main/ee/ucp/admin/install/index.md'],
  },
]

const createFinding = createFindingFactory(dockerRulePages)

/** Validates host names, addresses and engine packages without contacting any host. */
export function checkDockerSpec(topology: Topology): readonly Finding[] {
  return downgradeAcceptedFindings(topology, dockerRulePages, [
    ...checkHostAddresses(topology),
    ...(getClusterSpec(topology) === undefined ? [] : checkHostNames(topology)),
    ...checkPackageVersions(topology),
  ])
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
        createFinding('RB0331', path, `'${name}' has the address of '${earlierHost}', ${address}`, help),
      ]
    }
    if (/^[\d.]+$/.test(address) && parseIpv4(address) === undefined) {
      const help = 'use four numbers from 0 to 255, separated by dots'
      return [createFinding('RB0335', path, `${address} is no IP address`, help)]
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
    const sameShortName = namesByShortName.get(short) ?? []
    const conflicts = sameShortName.filter(
      other => !isFull || !other.includes('.') || other.toLowerCase() === name.toLowerCase(),
    )
    sameShortName.push(name)
    namesByShortName.set(short, sameShortName)
    return conflicts.map(other =>
      createFinding(
        'RB0332',
        ['hosts', name],
        `'${name}' and '${other}' are the same name`,
        'rename one of them',
      ),
    )
  })
  const full = docker.hosts.filter(name => name.includes('.'))
  const minority =
    full.length * 2 > docker.hosts.length ? docker.hosts.filter(name => !name.includes('.')) : full
  const [example] = minority
  if (example === undefined || minority.length === docker.hosts.length) return duplicates
  const message = `'${example}' is a ${example.includes('.') ? 'full' : 'short'} name, most nodes have the other kind`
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
