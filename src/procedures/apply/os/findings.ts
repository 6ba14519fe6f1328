import { getClusterSpec } from '../../../compile/clusterSpec.ts'
import { usedHosts } from '../../../compile/usedHosts.ts'
import { createFinding, type Finding } from '../../../findings/finding.ts'
import type { Code } from '../../../findings/registry.ts'
import { machineQuery, clockFact, diskFact } from '../../../os/facts.ts'
import { lookUpAnswer, factQuery, type Facts } from '../../../plan/fact.ts'
import type { FactRef, HostName } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { listCgroupQueries, checkCgroupSupport } from './cgroups.ts'
import { listFirewallQueries, checkPortsAreOpen, listZoneQueries } from './closedPorts.ts'
import { listPackagingQueries, checkPackaging } from './packaging.ts'

const MAX_CLOCK_SKEW_SECONDS = 1
const ENGINE_DATA_PATH = '/var'

export function listOsPreflightQueries(topology: Topology, facts: Facts = new Map()): readonly FactRef[] {
  const hosts = usedHosts(topology)
  const comparesClocks = hosts.length > 1 && getClusterSpec(topology) !== undefined
  const engineHosts = new Set(topology.docker.hosts)
  const perHost: FactRef[] = []
  for (const host of hosts) {
    perHost.push(machineQuery(host))
    if (comparesClocks) perHost.push(factQuery(clockFact, host))
    if (engineHosts.has(host)) perHost.push(factQuery(diskFact, host, { path: ENGINE_DATA_PATH }))
  }
  return [
    ...perHost,
    ...listCgroupQueries(topology),
    ...listPackagingQueries(topology),
    ...listFirewallQueries(topology),
    ...listZoneQueries(topology, facts),
  ]
}

export function freeDataMb(facts: Facts, host: HostName): number | undefined {
  return lookUpAnswer(factQuery(diskFact, host, { path: ENGINE_DATA_PATH }), facts)?.freeMb
}

export function checkOperatingSystems(topology: Topology, facts: Facts): readonly Finding[] {
  const hosts = usedHosts(topology)
  const hasSwarm = getClusterSpec(topology) !== undefined
  return [
    ...checkCurlIsInstalled(topology, facts),
    ...checkCurlIsUnconfined(topology, facts),
    ...checkBackupTools(topology, facts),
    ...checkLoginsAreRoot(topology, facts),
    ...checkCgroupSupport(topology, facts),
    ...checkPackaging(topology, facts),
    ...checkPortsAreOpen(topology, facts),
    ...(hasSwarm ? [...checkHostnames(hosts, topology, facts), ...checkClockSkew(hosts, facts)] : []),
  ]
}

function checkCurlIsInstalled(topology: Topology, facts: Facts): readonly Finding[] {
  return topology.docker.hosts
    .filter(host => lookUpAnswer(machineQuery(host), facts)?.curl === false)
    .map(host => {
      const message = `curl is not installed on ${host}; runbook needs it to query Docker Engine and UCP`
      const help = `install curl on ${host}: apt-get install curl, or yum install curl`
      return createFinding('RB0801', ['hosts', host], message, help, host)
    })
}

function checkCurlIsUnconfined(topology: Topology, facts: Facts): readonly Finding[] {
  const hosts = topology.docker.hosts.filter(host => lookUpAnswer(machineQuery(host), facts)?.curlConfined)
  return hosts.map(host => {
    const message = `AppArmor confines curl on ${host}, so runbook cannot reach Docker's socket there`
    const help = `add the line '/run/docker.sock rw,' to /etc/apparmor.d/local/curl on ${host}, then run: apparmor_parser -r /etc/apparmor.d/curl`
    return createFinding('RB1410', ['hosts', host], message, help, host)
  })
}

function checkBackupTools({ backup, docker, registry }: Topology, facts: Facts): readonly Finding[] {
  if (backup === undefined) return []
  return [...new Set([...docker.hosts, ...(registry?.hosts ?? [])])].flatMap(host => {
    const lacks = lookUpAnswer(machineQuery(host), facts)?.lacks
    if (lacks === undefined) return []
    const message = `${host} has no GNU ${lacks.join(' and ')}, so a backup or restore fails there`
    const help = `install the packages tar and findutils on ${host}`
    return createFinding('RB1411', ['hosts', host], message, help, host)
  })
}

function checkLoginsAreRoot(topology: Topology, facts: Facts): readonly Finding[] {
  return topology.docker.hosts
    .filter(host => lookUpAnswer(machineQuery(host), facts)?.root === false)
    .map(host => {
      const message = `commands on ${host} do not run as root: steps that install packages, start services or write to /etc will fail`
      const help =
        'log in as root, or allow sudo on that host; steps that only use Docker also work for a user in the group docker'
      return createFinding('RB0805', ['hosts', host], message, help, host)
    })
}

function checkHostnames(hosts: readonly HostName[], topology: Topology, facts: Facts): readonly Finding[] {
  const problems: Finding[] = []
  const hostByHostname = new Map<string, HostName>()
  for (const host of hosts) {
    const hostname = lookUpAnswer(machineQuery(host), facts)?.hostname
    if (hostname === undefined) continue
    const report = (code: Code, message: string, help: string) =>
      problems.push({ code, severity: 'error', message, path: ['hosts', host], host, help })
    const other = hostByHostname.get(hostname)
    if (other !== undefined)
      report(
        'RB0802',
        `${host} and ${other} have the same hostname, '${hostname}'`,
        'give each machine a unique hostname with hostnamectl set-hostname, and check that the playbook does not list one machine twice',
      )
    hostByHostname.set(hostname, host)
    if (hostname !== host && topology.docker.hosts.includes(host))
      report(
        'RB0803',
        `host '${host}' of the playbook has the hostname '${hostname}', so 'docker node ls' will list it under that name`,
        `rename the host to '${hostname}' in the playbook, or in the file of hostsFrom (as the key of a map, or as Ansible's name for it). If the host has not joined a swarm yet, you can instead run on it: hostnamectl set-hostname ${host}`,
      )
  }
  return problems
}

/** How far a host's clock is ahead of runbook's own. This is a range, because the query's round trip takes time. */
interface ClockOffset {
  readonly host: HostName
  readonly minSeconds: number
  readonly maxSeconds: number
}

function readClockOffset(host: HostName, facts: Facts): readonly ClockOffset[] {
  const reading = lookUpAnswer(factQuery(clockFact, host), facts)
  if (!reading) return []
  // If we do not know when the query was sent and answered, use zero for both. This compares the hosts' clock readings directly.
  const { epochSeconds, askedMs = 0, answeredMs = 0 } = reading
  return [{ host, minSeconds: epochSeconds - answeredMs / 1000, maxSeconds: epochSeconds - askedMs / 1000 }]
}

/** Returns the hosts whose clock is too far from the median of all hosts. Negative `seconds` mean that the clock is behind. */
export function findSkewedClocks(
  hosts: readonly HostName[],
  facts: Facts,
  toleranceSeconds: number,
): readonly { readonly host: HostName; readonly seconds: number }[] {
  const midpoint = ({ minSeconds, maxSeconds }: ClockOffset): number => (minSeconds + maxSeconds) / 2
  const offsets = hosts
    .flatMap(host => readClockOffset(host, facts))
    .sort((a, b) => midpoint(a) - midpoint(b))
  const median = offsets[Math.floor(offsets.length / 2)]
  if (!median) return []
  const gapToMedian = ({ minSeconds, maxSeconds }: ClockOffset): number =>
    Math.max(minSeconds - median.maxSeconds, median.minSeconds - maxSeconds)
  return offsets
    .filter(offset => gapToMedian(offset) > toleranceSeconds)
    .map(offset => ({ host: offset.host, seconds: Math.round(midpoint(offset) - midpoint(median)) }))
}

export function formatClockSkew(seconds: number): string {
  return `${Math.abs(seconds)} s ${seconds > 0 ? 'ahead of' : 'behind'} the others`
}

function checkClockSkew(hosts: readonly HostName[], facts: Facts): readonly Finding[] {
  return findSkewedClocks(hosts, facts, MAX_CLOCK_SKEW_SECONDS).map(({ host, seconds }) => {
    const message = `the clock of host ${host} is out of sync: it is about ${formatClockSkew(seconds)}`
    const help = `check that NTP is running on ${host} (timedatectl status, chronyc tracking)`
    return createFinding('RB0804', ['hosts', host], message, help, host)
  })
}
