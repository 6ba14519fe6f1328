import { isAccepted } from '../../compile/accept.ts'
import { type Finding, createFinding } from '../../findings/finding.ts'
import type { Code } from '../../findings/registry.ts'
import { rangeContains, rangesOverlap, parseCidr, parseIpv4, formatCidr } from '../../plan/ip.ts'
import type { DtrSpec, Topology } from '../../playbook/topology.ts'
import { checkExtraFlags, findFlagValue } from '../extraFlags.ts'
import { interlockPorts, listUcpPorts } from '../ports.ts'
import { findSiteWhoseLossBreaksQuorum } from '../spread.ts'
import { ONLY_IF_IT_RUNS } from '../swarm/sizing.ts'
import { checkDtrVersion, checkEngineAcceptsDtr } from '../versions.ts'

export function checkDtrSpec(topology: Topology): readonly Finding[] {
  const { dtr } = topology
  if (dtr === undefined) return []
  return [
    ...checkHasUcp(topology),
    ...checkReplicaCount(dtr.replicas.length),
    ...checkDtrSurvivesSiteLoss(topology, dtr),
    ...checkReplicaHosts(topology, dtr),
    ...checkPortConflicts(topology, dtr),
    ...checkOverlaySubnet(topology, dtr),
    ...checkDtrVersion(topology),
    ...checkEngineAcceptsDtr(topology),
    ...checkExtraFlags('dtr', dtr.extraFlags),
  ]
}

function checkHasUcp({ ucp }: Topology): readonly Finding[] {
  if (ucp !== undefined) return []
  return [
    createFinding('RB0310', ['dtr'], 'DTR needs UCP, which is not in the playbook', "add a 'ucp' section"),
  ]
}

function checkReplicaCount(count: number): readonly Finding[] {
  const report = (code: Code, message: string, help: string) => [
    createFinding(code, ['dtr', 'replicas'], message, help),
  ]
  const reportPoorCount = (code: Code, message: string, help: string) =>
    report(code, message, `${help}. ${ONLY_IF_IT_RUNS}`)
  if (count === 1)
    return report(
      'RB0316',
      'DTR has only one replica, and does not survive its loss',
      'use 3 replicas to survive the loss of one',
    )
  if (count === 2)
    return reportPoorCount(
      'RB0311',
      'with 2 replicas, DTR cannot write if either of them fails',
      'use 1, or 3 (tolerates 1)',
    )
  if (count > 7)
    return reportPoorCount(
      'RB0313',
      `${count} replicas are too many: DTR recommends at most 7`,
      'use at most 7 replicas, which survive the loss of 3',
    )
  if (count === 0 || count % 2 === 1) return []
  const tolerated = count / 2 - 1
  const message = `${count} is an even number of replicas: DTR survives the loss of ${tolerated}, no more than with ${count - 1}`
  const help = `use ${count - 1} (tolerates ${tolerated}) or ${count + 1} (tolerates ${tolerated + 1})`
  return reportPoorCount('RB0312', message, help)
}

function checkDtrSurvivesSiteLoss(topology: Topology, { replicas }: DtrSpec): readonly Finding[] {
  const hosts = replicas.map(({ host }) => host)
  const majoritySite = findSiteWhoseLossBreaksQuorum(topology, hosts)
  if (majoritySite === undefined) return []
  const message = `${majoritySite.count} of ${hosts.length} replicas are in site '${majoritySite.site}': if that site fails, DTR loses its quorum`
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

function checkPortConflicts(topology: Topology, { replicas }: DtrSpec): readonly Finding[] {
  const { ucp } = topology
  // Placing a DTR replica on a UCP manager is already reported as error RB0315. So conflicts with a manager's ports are checked
  // only if the playbook suppresses that error under `accept:`.
  const acceptsManagers = isAccepted(topology, 'RB0315')
  return replicas.flatMap(({ host, httpPort, httpsPort }, i) => {
    const ucpPorts =
      acceptsManagers && ucp?.managers.includes(host)
        ? { ...listUcpPorts(ucp.version, 'manager'), [ucp.controllerPort]: 'its controller' }
        : listUcpPorts(ucp?.version ?? '3', 'worker')
    const findings: Finding[] = []
    const report = (code: Code, key: string, message: string, help: string) =>
      findings.push(createFinding(code, ['dtr', 'replicas', i, key], message, help))
    if (httpPort === httpsPort) {
      const message = `the replica on '${host}' uses both HTTP and HTTPS on port ${httpPort}`
      report('RB0708', 'httpsPort', message, 'change one of the two ports')
    }
    for (const [key, port] of Object.entries({ httpPort, httpsPort })) {
      if (ucpPorts[port] !== undefined) {
        const message = `port ${port} of '${host}' is reserved by UCP (${ucpPorts[port]})`
        report('RB0709', key, message, 'choose another port for the replica')
      }
      if (interlockPorts.includes(port)) {
        const message = `port ${port} of '${host}' is used by Interlock when layer 7 routing is enabled`
        report('RB0710', key, message, 'choose another port, such as 4443')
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
    ...(podRange && rangesOverlap(subnet, podRange) ? [`overlaps the pod network (${podCidr})`] : []),
  ]
  const help = 'choose an unused address range for --overlay-subnet'
  return conflicts.map(conflict => createFinding('RB0706', path, `${flag.value} ${conflict}`, help))
}
