import { downgradeAcceptedFindings } from '../../compile/accept.ts'
import { createFindingFactory } from '../../plan/finder.ts'
import type { Finding, RulePage } from '../../plan/finding.ts'
import { rangeContains, rangesOverlap, parseCidr, parseIpv4, formatCidr } from '../../plan/ip.ts'
import type { DtrSpec, Topology } from '../../playbook/topology.ts'
import { extraFlagPages, checkExtraFlags, findFlagValue } from '../extraFlags.ts'
import { interlockPorts, listUcpPorts } from '../ports.ts'
import { findSiteWhoseLossBreaksQuorum } from '../spread.ts'
import { networkPages } from '../swarm/networkRules.ts'
import { checkDtrVersion, versionPages } from '../versions.ts'

const ownPages: readonly RulePage[] = [
  {
    code: 'RB0310',
    severity: 'error',
    title: 'The registry needs UCP',
    why: 'DTR requires UCP: it runs on UCP worker nodes and gets its users and licence from UCP. It cannot be installed on a standalone Docker Engine.',
    fix: 'Add a `ucp` section.',
    sources: ['https://github.com/docker/docs/commits/main/ee/dtr/admin/install/system-requirements.md'],
  },
  {
    code: 'RB0311',
    severity: 'error',
    title: 'Two replicas',
    why: 'With two DTR replicas, every write needs both. So the registry survives no failure, and may be slower than with one replica. Use two only temporarily, while growing from one replica to three.',
    fix: 'Use 1 replica, or 3 to tolerate one failure.',
    acceptable: true,
    sources: [
      'https://github.com/docker/docs/commits/main/ee/dtr/admin/configure/set-up-high-availability.md',
    ],
  },
  {
    code: 'RB0312',
    severity: 'error',
    title: 'DTR has an even number of replicas',
    why: 'The DTR database needs more than half of its replicas. Four replicas therefore tolerate only one failure, the same as three. An even number can also split into two equal halves, which is very hard to repair.',
    fix: 'Use 1, 3, 5 or 7 replicas.',
    acceptable: true,
    sources: [
      'https://github.com/docker/docs/commits/main/ee/dtr/admin/configure/set-up-high-availability.md',
      'https://github.com/docker/docs/commits/main/datacenter/dtr/2.1/guides/high-availability/index.md',
    ],
  },
  {
    code: 'RB0313',
    severity: 'error',
    title: 'More than seven replicas',
    why: 'Every DTR replica adds replication work. The DTR installer recommends at most seven replicas, and larger clusters are not documented.',
    fix: 'Use at most 7 replicas.',
    sources: ['https://github.com/docker/docs/commits/main/reference/dtr/2.7/cli/join.md'],
  },
  {
    code: 'RB0314',
    severity: 'error',
    title: 'Two DTR replicas are on the same host',
    why: 'Two DTR replicas on one host would need the same ports, and a failure of that host would stop both.',
    fix: 'Give each replica its own host.',
    sources: ['https://github.com/docker/docs/commits/main/ee/dtr/architecture.md'],
  },
  {
    code: 'RB0315',
    severity: 'error',
    title: 'A DTR replica is placed on a manager node',
    why: 'DTR should run on worker nodes. Its installer allows a manager with a warning, but users report that replicas on managers are unstable and stay down after Docker restarts.',
    fix: 'Move the replica to a worker node.',
    acceptable: true,
    sources: [
      "Output of DTR's bootstrapper, captured by its users",
      'https://github.com/docker/docs/issues/5799',
    ],
  },
  {
    code: 'RB0316',
    severity: 'note',
    title: 'Only one replica',
    why: 'DTR has only one replica. If it fails, the registry is down until it is restored.',
    fix: 'Three replicas tolerate the loss of one.',
    sources: ['https://github.com/docker/docs/commits/main/ee/dtr/admin/disaster-recovery/index.md'],
  },
  {
    code: 'RB0319',
    severity: 'warning',
    title: 'Most of the DTR replicas are in a single site',
    why: 'If the site with most of the replicas fails, the registry stops and needs an emergency repair.',
    fix: 'Spread 3 replicas as 1-1-1, 5 as 2-2-1.',
    acceptable: true,
    sources: [
      'https://github.com/docker/docs/commits/main/ee/dtr/admin/disaster-recovery/repair-a-cluster.md',
    ],
  },
  {
    code: 'RB0706',
    severity: 'error',
    title: "The subnet of DTR's overlay network is already in use",
    why: "The subnet of DTR's overlay network (dtr-ol) must not overlap with the addresses of any DTR host, or with the Kubernetes pod range.",
    fix: 'Choose a free range for `--overlay-subnet`.',
    sources: ['https://github.com/docker/docs/commits/main/reference/dtr/2.7/cli/install.md'],
  },
  {
    code: 'RB0708',
    severity: 'error',
    title: 'A DTR replica has the same port for HTTP and HTTPS',
    why: 'A DTR replica listens on both an HTTP and an HTTPS port, so the two ports must differ.',
    fix: 'Change httpPort or httpsPort of the replica.',
    sources: ['https://github.com/docker/docs/commits/main/reference/dtr/2.7/cli/install.md'],
  },
  {
    code: 'RB0710',
    severity: 'warning',
    title: "DTR uses a port that UCP's layer 7 routing (Interlock) also needs",
    why: "When UCP's layer 7 routing is enabled, it publishes ports 8080 and 8443 on every node, which would conflict with the registry.",
    fix: 'Choose other ports. If layer 7 routing stays off, accept the finding.',
    acceptable: true,
    sources: ['`docker service ls` of UCP 3.2.5, captured by a user'],
  },
]

export const dtrRulePages: readonly RulePage[] = [...ownPages, ...versionPages, ...extraFlagPages]

const createFinding = createFindingFactory([...ownPages, ...networkPages])

/** Validates the playbook's DTR settings without contacting any host. */
export function checkDtrSpec(topology: Topology): readonly Finding[] {
  const { dtr } = topology
  if (dtr === undefined) return []
  return downgradeAcceptedFindings(topology, dtrRulePages, [
    ...checkHasUcp(topology),
    ...checkReplicaCount(dtr.replicas.length),
    ...checkDtrSurvivesSiteLoss(topology, dtr),
    ...checkReplicaHosts(topology, dtr),
    ...checkPortConflicts(topology, dtr),
    ...checkOverlaySubnet(topology, dtr),
    ...checkDtrVersion(topology),
    ...checkExtraFlags('dtr', dtr.extraFlags),
  ])
}

function checkHasUcp({ ucp }: Topology): readonly Finding[] {
  if (ucp !== undefined) return []
  return [createFinding('RB0310', ['dtr'], 'DTR needs UCP, which the playbook lacks', "add a 'ucp' section")]
}

function checkReplicaCount(count: number): readonly Finding[] {
  const report = (code: string, message: string, help: string) => [
    createFinding(code, ['dtr', 'replicas'], message, help),
  ]
  if (count === 1)
    return report('RB0316', 'one replica: the registry does not survive its loss', 'three tolerate one lost')
  if (count === 2)
    return report(
      'RB0311',
      '2 replicas tolerate 0 lost: each needs the other to write',
      'use 1, or 3 (tolerates 1)',
    )
  if (count > 7)
    return report(
      'RB0313',
      `${count} replicas are too many: DTR recommends at most 7`,
      'use 7 (tolerates 3) or fewer',
    )
  if (count === 0 || count % 2 === 1) return []
  const tolerated = count / 2 - 1
  const message = `${count} replicas tolerate ${tolerated} lost, the same as ${count - 1}, and cost one more`
  const help = `use ${count - 1} (tolerates ${tolerated}) or ${count + 1} (tolerates ${tolerated + 1})`
  return report('RB0312', message, help)
}

function checkDtrSurvivesSiteLoss(topology: Topology, { replicas }: DtrSpec): readonly Finding[] {
  const hosts = replicas.map(({ host }) => host)
  const majoritySite = findSiteWhoseLossBreaksQuorum(topology, hosts)
  if (majoritySite === undefined) return []
  const message = `${majoritySite.count} of ${hosts.length} replicas are in site '${majoritySite.site}': losing that site would lose the majority`
  return [createFinding('RB0319', ['dtr', 'replicas'], message, 'move replicas to other sites')]
}

function checkReplicaHosts({ ucp }: Topology, { replicas }: DtrSpec): readonly Finding[] {
  const freeWorkers = (ucp?.workers ?? []).filter(host => !replicas.some(replica => replica.host === host))
  const hint = freeWorkers.length > 0 ? `; workers without a replica: ${freeWorkers.join(', ')}` : ''
  return replicas.flatMap(({ host }, i) => {
    const path = ['dtr', 'replicas', i, 'host']
    const firstIndexOnHost = replicas.findIndex(other => other.host === host)
    if (firstIndexOnHost < i) {
      const message = `'${host}' already hosts replica ${firstIndexOnHost + 1}`
      return [createFinding('RB0314', path, message, `give each replica its own host${hint}`)]
    }
    if (!ucp?.managers.includes(host)) return []
    const message = `'${host}' is a manager; replicas belong on workers`
    return [createFinding('RB0315', path, message, `move the replica to a worker${hint}`)]
  })
}

function checkPortConflicts({ ucp, accepts }: Topology, { replicas }: DtrSpec): readonly Finding[] {
  // A DTR replica on a UCP manager is already an error (RB0315).
  // So report port conflicts on managers only if the playbook has accepted that error.
  const acceptsManagers = accepts?.some(({ code }) => code === 'RB0315') === true
  return replicas.flatMap(({ host, httpPort, httpsPort }, i) => {
    const ucpPorts =
      acceptsManagers && ucp?.managers.includes(host)
        ? { ...listUcpPorts(ucp.version, 'manager'), [ucp.controllerPort]: 'its controller' }
        : listUcpPorts(ucp?.version ?? '3', 'worker')
    const findings: Finding[] = []
    const report = (code: string, key: string, message: string, help: string) =>
      findings.push(createFinding(code, ['dtr', 'replicas', i, key], message, help))
    if (httpPort === httpsPort) {
      const message = `the replica on '${host}' has HTTP and HTTPS on port ${httpPort}`
      report('RB0708', 'httpsPort', message, 'change one of the two')
    }
    for (const [key, port] of Object.entries({ httpPort, httpsPort })) {
      if (ucpPorts[port] !== undefined) {
        const message = `port ${port} of '${host}' is reserved by UCP (${ucpPorts[port]})`
        report('RB0709', key, message, 'choose another port for the replica')
      }
      if (interlockPorts.includes(port)) {
        const message = `port ${port} of '${host}' is used by Interlock when layer 7 routing is enabled`
        report('RB0710', key, message, 'choose another, as 4443')
      }
    }
    return findings
  })
}

function checkOverlaySubnet(topology: Topology, { replicas, extraFlags }: DtrSpec): readonly Finding[] {
  const flag = findFlagValue(extraFlags, '--overlay-subnet')
  if (flag === undefined) return []
  const path = ['dtr', 'extraFlags', flag.index]
  const subnet = parseCidr(flag.value)
  if (subnet === undefined || formatCidr(subnet) !== flag.value) {
    const help = subnet === undefined ? 'write a range such as 10.2.0.0/24' : `write ${formatCidr(subnet)}`
    return [createFinding('RB0705', path, `${flag.value} is not a valid CIDR address range`, help)]
  }
  const addressOf = (host: string): string => topology.hosts[host]?.address ?? ''
  const replicaInSubnet = replicas.find(({ host }) => {
    const ip = parseIpv4(addressOf(host))
    return ip !== undefined && rangeContains(subnet, ip)
  })
  const podCidr = topology.ucp?.podCidr ?? ''
  const podRange = parseCidr(podCidr)
  const conflicts = [
    ...(replicaInSubnet
      ? [`is in use on '${replicaInSubnet.host}' (${addressOf(replicaInSubnet.host)})`]
      : []),
    ...(podRange && rangesOverlap(subnet, podRange) ? [`overlaps the pods (${podCidr})`] : []),
  ]
  const help = 'choose an unused address range for --overlay-subnet'
  return conflicts.map(conflict => createFinding('RB0706', path, `${flag.value} ${conflict}`, help))
}
