import { lookUpAnswer, factQuery, type Facts } from '../../plan/fact.ts'
import type { Finding, RulePage } from '../../plan/finding.ts'
import type { FactRef, HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { applyAcceptances } from '../accept.ts'
import { getClusterSpec } from '../swarm/clusterSpec.ts'
import { usedHosts } from '../usedHosts.ts'
import { askCgroups, cgroupFindings, cgroupPage } from './cgroups.ts'
import { askMachine, clockFact, diskFact } from './facts.ts'
import { askFirewalls, closedPortPage, findClosedPorts } from './firewall/findings.ts'
import { askPackaging, findPackagingProblems, packagingPages } from './packaging.ts'

const MAX_CLOCK_SKEW_SECONDS = 1
const ENGINE_DATA_PATH = '/var'

/** Lists the facts read before planning: each host's machine, its clock in a swarm, and its free disk space if it runs Docker Engine. */
export function osQuestions(topology: Topology): readonly FactRef[] {
  const hosts = usedHosts(topology)
  const engineHosts = new Set(topology.docker.hosts)
  const perHost = hosts.flatMap(host => [
    askMachine(host),
    ...(hosts.length > 1 && getClusterSpec(topology) !== undefined ? [factQuery(clockFact, host)] : []),
    ...(engineHosts.has(host) ? [factQuery(diskFact, host, { path: ENGINE_DATA_PATH })] : []),
  ])
  return [...perHost, ...askCgroups(topology), ...askPackaging(topology), ...askFirewalls(topology)]
}

/** Returns the free megabytes on the file system with Docker's data, or undefined if unknown. */
export function freeDataMb(facts: Facts, host: HostName): number | undefined {
  return lookUpAnswer(factQuery(diskFact, host, { path: ENGINE_DATA_PATH }), facts)?.freeMb
}

export function osFindings(topology: Topology, facts: Facts): readonly Finding[] {
  const hosts = usedHosts(topology)
  return applyAcceptances(topology, osFindingPages, [
    ...findMissingCurl(topology, facts),
    ...findNonRootLogins(topology, facts),
    ...cgroupFindings(topology, facts),
    ...findPackagingProblems(topology, facts),
    ...findClosedPorts(topology, facts),
    // Hostnames and clocks matter only in a swarm.
    ...(getClusterSpec(topology) === undefined
      ? []
      : [...findHostnameProblems(hosts, topology, facts), ...clockSkewFindings(hosts, facts)]),
  ])
}

function findMissingCurl(topology: Topology, facts: Facts): readonly Finding[] {
  return topology.docker.hosts
    .filter(host => lookUpAnswer(askMachine(host), facts)?.curl === false)
    .map(host => ({
      code: 'RB0801',
      severity: 'error',
      message: `curl is not installed on ${host}; runbook needs it to query Docker Engine and UCP`,
      path: ['hosts', host],
      host,
      help: `install curl on ${host}: apt-get install curl, or yum install curl`,
    }))
}

function findNonRootLogins(topology: Topology, facts: Facts): readonly Finding[] {
  return topology.docker.hosts
    .filter(host => lookUpAnswer(askMachine(host), facts)?.root === false)
    .map(host => ({
      code: 'RB0805',
      severity: 'warning',
      message: `commands on ${host} do not run as root: steps that install packages, start services or write to /etc will fail`,
      path: ['hosts', host],
      host,
      help: 'log in as root, or allow sudo on that host; steps that only use Docker also work for a user in the group docker',
    }))
}

function findHostnameProblems(
  hosts: readonly HostName[],
  topology: Topology,
  facts: Facts,
): readonly Finding[] {
  const problems: Finding[] = []
  const owners = new Map<string, HostName>()
  for (const host of hosts) {
    const hostname = lookUpAnswer(askMachine(host), facts)?.hostname
    if (hostname === undefined) continue
    const other = owners.get(hostname)
    if (other !== undefined) {
      problems.push({
        code: 'RB0802',
        severity: 'error',
        message: `${host} and ${other} have the same hostname, '${hostname}'`,
        path: ['hosts', host],
        host,
        help: 'give each machine a unique hostname with hostnamectl set-hostname, and check that the playbook does not list one machine twice',
      })
    }
    owners.set(hostname, host)
    if (hostname !== host && topology.docker.hosts.includes(host)) {
      problems.push({
        code: 'RB0803',
        severity: 'error',
        message: `host '${host}' of the playbook has the hostname '${hostname}', so 'docker node ls' will list it under that name`,
        path: ['hosts', host],
        host,
        help: `rename the host to '${hostname}' in the playbook. If the host has not joined a swarm yet, you can instead run on it: hostnamectl set-hostname ${host}`,
      })
    }
  }
  return problems
}

/** Range of seconds by which a host's clock is ahead of the controller's. The range is as wide as the query's round trip. */
interface ClockOffset {
  readonly host: HostName
  readonly least: number
  readonly most: number
}

function readClockOffset(host: HostName, facts: Facts): readonly ClockOffset[] {
  const reading = lookUpAnswer(factQuery(clockFact, host), facts)
  if (!reading) return []
  // Snapshots from earlier versions lack the query times.
  const { epochSeconds, askedMs = 0, answeredMs = 0 } = reading
  return [{ host, least: epochSeconds - answeredMs / 1000, most: epochSeconds - askedMs / 1000 }]
}

/** Returns the hosts whose clock differs from the median by more than `maxSeconds`, allowing for round trips. A negative result means behind. */
export function findSkewedClocks(
  hosts: readonly HostName[],
  facts: Facts,
  maxSeconds: number,
): readonly { readonly host: HostName; readonly seconds: number }[] {
  const midpoint = ({ least, most }: ClockOffset): number => (least + most) / 2
  const offsets = hosts
    .flatMap(host => readClockOffset(host, facts))
    .sort((a, b) => midpoint(a) - midpoint(b))
  const median = offsets[Math.floor(offsets.length / 2)]
  if (!median) return []
  return offsets
    .filter(offset => Math.max(offset.least - median.most, median.least - offset.most) > maxSeconds)
    .map(offset => ({ host: offset.host, seconds: Math.round(midpoint(offset) - midpoint(median)) }))
}

export function formatClockSkew(seconds: number): string {
  return `${Math.abs(seconds)} s ${seconds > 0 ? 'ahead of' : 'behind'} the others`
}

function clockSkewFindings(hosts: readonly HostName[], facts: Facts): readonly Finding[] {
  return findSkewedClocks(hosts, facts, MAX_CLOCK_SKEW_SECONDS).map(({ host, seconds }) => ({
    code: 'RB0804',
    severity: 'warning',
    message: `the clock of host ${host} is out of sync: it is about ${formatClockSkew(seconds)}`,
    path: ['hosts', host],
    host,
    help: `check that NTP is running on ${host} (timedatectl status, chronyc tracking)`,
  }))
}

export const osFindingPages: readonly RulePage[] = [
  {
    code: 'RB0801',
    title: 'curl is missing on a host',
    severity: 'error',
    why: 'runbook needs curl on each host for health checks and for calls to the Docker and UCP APIs. curl reads join tokens and passwords from standard input, which keeps them off the command line.',
    fix: 'Install curl from the distribution.',
  },
  {
    code: 'RB0802',
    title: 'Two hosts have the same hostname',
    severity: 'error',
    why: 'Hostnames must be unique in a cluster. A duplicate often means that one machine is listed twice, or that two machines were cloned from one image. Clones also share the Docker Engine key, so they stay in the Pending state.',
    fix: 'Give each machine its own hostname. On clones, also delete /etc/docker/key.json before the engine first starts.',
    sources: [
      'https://github.com/Mirantis/launchpad/blob/1ae2ea4057b1280fa00754a228cb539bc165687e/pkg/product/mke/phase/validate_hosts.go',
      'https://github.com/docker/docs/commits/main/ee/ucp/admin/install/plan-installation.md',
    ],
  },
  {
    code: 'RB0803',
    title: "A host's name in the playbook differs from its actual hostname",
    severity: 'error',
    why: "Docker names each swarm node after the machine's hostname. runbook passes the host's name from the playbook to the DTR installer (--ucp-node), so the two names must be equal.",
    fix: 'Use the hostname in the playbook. If the host is in no swarm yet, you can change its hostname instead.',
    sources: [
      'https://github.com/docker/docs/commits/main/reference/dtr/2.7/cli/install.md',
      'https://github.com/moby/moby/issues/23414',
    ],
  },
  {
    code: 'RB0804',
    title: "The hosts' clocks differ by more than a second",
    severity: 'warning',
    acceptable: true,
    why: 'Clock skew triggers leader elections, makes health reports look stale and breaks TLS. runbook allows one second of skew, after accounting for network delay.',
    fix: 'Run NTP on all hosts and check again.',
    sources: [
      'https://github.com/docker/docs/commits/main/ee/ucp/admin/install/plan-installation.md',
      "Docker's knowledge base: Docker EE best practices",
    ],
  },
  {
    code: 'RB0805',
    title: "runbook's commands do not run as root on a host",
    severity: 'warning',
    acceptable: true,
    why: 'runbook needs root to install and start Docker Engine, and to install the licence and certificates. For everything else, membership in the group docker is enough.',
    fix: "Log in as root, or set sudo for the host: 'nopasswd', or a password by reference.",
  },
  cgroupPage,
  closedPortPage,
  ...packagingPages,
]
