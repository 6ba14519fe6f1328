import { answerTo, ask, type Facts } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import type { FactRef, HostName } from '../../plan/step.ts'
import { compareVersions } from '../../plan/version.ts'
import type { Topology, UcpSpec } from '../../playbook/topology.ts'
import { settle } from '../accept.ts'
import { names } from '../backup/facts.ts'
import { asksBackup, unlessBackedUp } from '../backup/wanted.ts'
import { askNodes, askOwnLabels, askSwarm, members } from '../docker/swarmFacts.ts'
import { askPods, askRegistry, askRegistryNetwork, atOdds } from './atOdds.ts'
import { foreignSwarms } from '../swarm/foreign.ts'
import { newcomers } from '../swarm/newcomers.ts'
import { drained, haltedNodes, lastBridge } from '../swarm/nodeFindings.ts'
import { hostsToLeave } from './leavers.ts'
import { isAddress } from './address.ts'
import { askStoredLicense, founder } from './cluster.ts'
import { askBootstrapper } from './commands.ts'
import { askConfig, askLicense, askNode, askWebCertificate, versionOn } from './facts.ts'
import { licenseEndMs } from './licenseEnd.ts'
import { minimums } from './minimums.ts'
import { askOwnCertificate } from './ownCertificate.ts'
import { pages } from './pages.ts'
import { runningVersion, wayOf } from './plays/upgrade.ts'
import { trustOf, trustSwitchedOff } from './trust.ts'
import { findings as upgradeFindings } from '../upgrades/findings.ts'

/** Returns the facts to collect before planning, in addition to those that the steps' checks need. */
export function asks(topology: Topology): readonly FactRef[] {
  const { ucp } = topology
  if (!ucp) return []
  const leaving = hostsToLeave(topology, ucp)
  return [
    ...(ucp.certificates
      ? ucp.managers.flatMap(host => [{ fact: 'ucp.certificates', host }, askOwnCertificate(ucp, host)])
      : []),
    ...ucp.managers.flatMap(host => [askWebCertificate(ucp, host), askOwnLabels(host)]),
    ...leaving.flatMap(host => [askSwarm(host), ...(topology.dtr ? [] : [askRegistry(host)])]),
    ...ucp.managers.map(askRegistryNetwork),
    ...asksBackup(topology),
    ...(topology.backup ? ucp.managers.map(host => ask(names, host)) : []),
    ...askPods(topology),
    ...ucp.managers.flatMap(host => [
      askNodes(host),
      ask(members, host),
      askNode(host),
      ...(ucp.license ? [askStoredLicense(host)] : []),
      ...(licenseEndMs(ucp.license?.signed ?? '') === undefined ? [] : [askLicense(host)]),
      askBootstrapper(host),
    ]),
  ]
}

/** Runs all preflight checks for UCP against the facts collected from the hosts. */
export function findings(topology: Topology, facts: Facts): readonly Finding[] {
  const { ucp } = topology
  if (!ucp) return []
  const primary = founder(ucp, facts)
  return settle(topology, pages, [
    ...haltedNodes(topology, facts),
    ...foreignSwarms(topology, ucp, primary, facts),
    ...atOdds(topology, ucp, primary, facts),
    ...versions(topology, ucp, primary, facts),
    ...upgradeFindings(topology, facts),
    ...leftovers(ucp, facts),
    ...minimums(topology, ucp, facts),
    ...login(topology, ucp, primary, facts),
    ...address(topology, primary),
    ...drained(topology, ucp, facts),
    ...lastBridge(topology, ucp, facts),
    ...newcomers(topology, ucp, facts),
  ])
}

/** Code of the finding that an operator accepts to confirm that verified backups exist. */
const BACKUP = 'RB0830'

function versions(topology: Topology, ucp: UcpSpec, primary: HostName, facts: Facts): readonly Finding[] {
  const from = runningVersion(ucp, facts)
  const path = ['ucp', 'version']
  const newer = [...ucp.managers, ...ucp.workers].flatMap((host): readonly Finding[] => {
    const version = versionOn(host, facts)
    if (version === undefined || compareVersions(version, ucp.version) <= 0) return []
    const message = `${host} runs UCP ${version}, the playbook wants ${ucp.version}`
    const help = `write ${version}: UCP cannot be downgraded`
    return [{ code: 'RB0841', severity: 'error', message, path, host, help }]
  })
  const route = wayOf(ucp, facts)
  if (newer.length > 0 || from === undefined || route === undefined) return newer
  if (route.kind === 'no-station')
    return [
      {
        code: 'RB0849',
        severity: 'error',
        message: `from UCP ${from} to ${ucp.version} the way leads over ${route.line}, for which runbook knows no release`,
        path,
        help: `write a version of ${route.line}, apply, then write ${ucp.version}`,
      },
    ]
  if (route.kind !== 'hops' || route.versions.length === 0) return []
  const needsUcpBackup = route.versions.some(version => compareVersions(version, '3.3.0') >= 0)
  const forced = ucp.upgrade?.forceRecentBackup === true || !needsUcpBackup
  return [
    ...(trustOf(ucp, primary, facts) === true && trustSwitchedOff(ucp) === undefined
      ? [
          {
            code: 'RB0832',
            severity: 'error',
            message: 'UCP enforces content trust, which refuses the images of the new version',
            path: ['ucp'],
            help: 'write ucp.config: {trust_configuration: {require_content_trust: false}}, which is set before the first hop',
          } as const,
        ]
      : []),
    unlessBackedUp(
      {
        code: BACKUP,
        severity: 'error',
        message: `UCP goes from ${[from, ...route.versions].join(' to ')}, and nothing leads back but a backup`,
        path,
        help: `back up swarm and UCP, verify both, then accept ${BACKUP} with where they are as the reason${forced ? '' : '; UCP 3.3 and later looks for a recent backup of its own: see ucp.upgrade.forceRecentBackup'}`,
      },
      topology,
      facts,
    ),
  ]
}

function leftovers(ucp: UcpSpec, facts: Facts): readonly Finding[] {
  return ucp.managers.flatMap((host): readonly Finding[] => {
    const state = answerTo(askBootstrapper(host), facts)?.state
    if (state === undefined) return []
    const running = state === 'running'
    return [
      {
        code: 'RB0842',
        severity: 'error',
        message: running
          ? `a UCP bootstrapper is running on ${host}`
          : `a container 'ucp' is left over on ${host} (${state})`,
        path: ['ucp'],
        host,
        help: running
          ? `wait for it, or look at it with: docker logs ucp`
          : `see what it did with docker logs ucp, then remove it: docker rm ucp`,
      },
    ]
  })
}

function login(topology: Topology, ucp: UcpSpec, host: HostName, facts: Facts): readonly Finding[] {
  if (!topology.dtr) return []
  if (answerTo(askConfig(ucp, host, 'scheduling_configuration'), facts)?.login !== 'refused') return []
  return [
    {
      code: 'RB0845',
      severity: 'error',
      message: `UCP on ${host} refuses the password of '${ucp.adminUsername}'`,
      path: ['ucp', 'adminPassword'],
      host,
      help: `see what ${ucp.adminPassword.secret} gives, and try it with a login in the browser`,
    },
  ]
}

function address(topology: Topology, host: HostName): readonly Finding[] {
  const configured = topology.hosts[host]?.address ?? ''
  if (isAddress(configured)) return []
  return [
    {
      code: 'RB0847',
      severity: 'error',
      message: `the address of ${host}, where UCP is installed, is the name '${configured}' and not an IP address`,
      path: ['hosts', host, 'address'],
      host,
      help: 'write the IP address under which the other hosts reach it',
    },
  ]
}
