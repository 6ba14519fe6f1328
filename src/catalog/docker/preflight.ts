import { lookUpAnswer, factQuery, type Facts } from '../../plan/fact.ts'
import type { Finding, RulePage } from '../../plan/finding.ts'
import type { FactRef, HostName } from '../../plan/step.ts'
import { isVersionAtLeast } from '../../plan/version.ts'
import type { Topology } from '../../playbook/topology.ts'
import { downgradeAcceptedFindings } from '../accept.ts'
import { classifyVersionChange } from './versions.ts'
import { swarmNodesQuery, swarmQuery, type Swarm } from './swarmFacts.ts'
import type { Node } from './nodeState.ts'
import { engineFact } from './facts.ts'
import { wasGivenUp } from './peers.ts'

const VERSION_PATH = ['docker', 'version']

export function listDockerPreflightQueries(topology: Topology): readonly FactRef[] {
  return topology.docker.hosts.flatMap(host => [engineQuery(topology, host), swarmQuery(host)])
}

export function engineQuery({ docker }: Pick<Topology, 'docker'>, host: HostName) {
  return factQuery(engineFact, host, { wanted: docker.version })
}

/** Reports hosts with a missing or wrong Docker Engine, and warns if an upgrade could use up an overlay network's addresses. */
export function checkEngines(topology: Topology, facts: Facts): readonly Finding[] {
  const findings: Finding[] = []
  const firstHostByVersion = new Map<string, HostName>()
  for (const host of topology.docker.hosts) {
    const engine = lookUpAnswer(engineQuery(topology, host), facts)
    if (engine === null && !topology.docker.install) findings.push(reportMissingEngine(host))
    if (!engine) continue
    const { version } = engine
    if (!engine.asWanted) {
      findings.push(...reportImpossibleEngineVersionChange(topology, host, version))
      continue
    }
    const [otherVersion, otherHost] = [...firstHostByVersion].find(([earlier]) => earlier !== version) ?? []
    if (otherVersion !== undefined) {
      const message = `the Docker Engine versions differ: ${host} has Docker Engine ${version}, ${otherHost} has ${otherVersion}`
      const help = 'install the same Docker Engine version on all hosts before installing UCP'
      findings.push({ code: 'RB0823', severity: 'warning', message, path: VERSION_PATH, host, help })
    }
    if (!firstHostByVersion.has(version)) firstHostByVersion.set(version, host)
  }
  return downgradeAcceptedFindings(topology, dockerPreflightPages, [
    ...findings,
    ...checkPackagesMatchRunningEngine(topology, firstHostByVersion),
    ...checkOverlayAddressSpace(topology, facts),
  ])
}

function checkPackagesMatchRunningEngine(
  { docker }: Topology,
  hostByVersion: ReadonlyMap<string, HostName>,
): readonly Finding[] {
  const enginePattern = /^docker(?:-ee|-ce|\.io|-engine)?[=-](?:\d+:)?(\d+\.\d+\.\d+)/
  const packageVersion = docker.install?.packages.flatMap(name => enginePattern.exec(name)?.[1] ?? [])[0]
  if (packageVersion === undefined || hostByVersion.size !== 1) return []
  const [version = '', host = ''] = [...hostByVersion][0] ?? []
  if (/^\d+\.\d+\.\d+/.exec(version)?.[0] === packageVersion) return []
  const message = `${host} runs Docker Engine ${version}, but docker.install.packages would install version ${packageVersion} on new hosts`
  const help = `set docker.version: '${packageVersion}' to upgrade all hosts to that version, or list the packages of version ${version} in docker.install.packages`
  return [{ code: 'RB0823', severity: 'warning', message, path: VERSION_PATH, host, help }]
}

/** Warns that overlay networks may fill up: from Docker Engine 18.09 on, each node takes one IP address in every network. */
function checkOverlayAddressSpace(topology: Topology, facts: Facts): readonly Finding[] {
  const { docker } = topology
  const oldEngineHosts = docker.hosts.filter(host => {
    const version = lookUpAnswer(engineQuery(topology, host), facts)?.version
    const isMember = getSwarmField(facts, host, 'state') === 'active'
    return isMember && version !== undefined && !isVersionAtLeast(version, '18.09')
  })
  if (oldEngineHosts.length === 0 || !docker.install || !isVersionAtLeast(docker.version, '18.09')) return []
  return [
    {
      code: 'RB0825',
      severity: 'warning',
      message: `Docker Engine on ${oldEngineHosts.join(', ')} will be upgraded to 18.09 or later, which uses one more IP address per node in every overlay network. A nearly full network may run out of addresses and start no more tasks`,
      path: VERSION_PATH,
      help: 'before upgrading, check for free addresses on a manager: docker run --rm -v /var/run/docker.sock:/var/run/docker.sock docker/ip-util-check',
    },
  ]
}

export function getSwarmField<Name extends keyof Swarm>(
  facts: Facts,
  host: HostName,
  name: Name,
): Swarm[Name] | undefined {
  return lookUpAnswer(swarmQuery(host), facts)?.[name]
}

/** Returns why a host's swarm node is out of service: locked, failed or still reconnecting. Otherwise returns undefined. */
export function getSwarmNodeOutageState(
  facts: Facts,
  host: HostName,
): 'locked' | 'error' | 'pending' | undefined {
  const state = getSwarmField(facts, host, 'state')
  if (state === 'locked' || state === 'error') return state
  if (state !== 'pending') return undefined
  const isKnownMember = collectNodeListsFromManagers(facts).some(nodes =>
    isHostInNodeList(nodes, facts, host),
  )
  return isKnownMember ? 'pending' : undefined
}

/** True if the host's attempt to join the swarm timed out and Docker is still retrying. Docker refuses new joins meanwhile. */
export function hasUnfinishedSwarmJoin(facts: Facts, host: HostName): boolean {
  if (getSwarmField(facts, host, 'state') !== 'pending' || getSwarmField(facts, host, 'nodeId') !== null)
    return false
  const nodeLists = collectNodeListsFromManagers(facts)
  return nodeLists.length > 0 && !nodeLists.some(nodes => isHostInNodeList(nodes, facts, host))
}

function isHostInNodeList(nodes: readonly Node[], facts: Facts, host: HostName): boolean {
  const id = getSwarmField(facts, host, 'nodeId')
  return nodes.some(node => (id ? node.id === id : node.hostname === host))
}

function collectNodeListsFromManagers(facts: Facts): readonly (readonly Node[])[] {
  const hosts = [...facts.keys()].flatMap(factKey => /^docker\.swarm@(\S+)$/.exec(factKey)?.[1] ?? [])
  return findManagersWithQuorum(hosts, facts).flatMap(host => {
    const nodes = lookUpAnswer(swarmNodesQuery(host), facts)
    return nodes ? [nodes] : []
  })
}

export function listAdviceForSwarmOutages(
  facts: Facts,
  hosts: readonly HostName[],
  section: 'ucp' | 'swarm' = 'ucp',
): readonly string[] {
  const locked = hosts.filter(host => getSwarmNodeOutageState(facts, host) === 'locked')
  const broken = hosts.filter(host => getSwarmNodeOutageState(facts, host) === 'error')
  const pending = hosts.filter(host => getSwarmNodeOutageState(facts, host) === 'pending')
  const unlockAdvice = `the swarm is locked on ${locked.join(', ')}: \`runbook recover ${section}-locked FILE\`, or type \`docker swarm unlock\` there`
  return [
    ...(locked.length > 0 ? [unlockAdvice] : []),
    ...broken.map(host => `the swarm on ${host} is in an error state: see \`journalctl -u docker\` there`),
    ...pending.map(host => `${host} is reconnecting to the swarm: check again in half a minute`),
  ]
}

/**
 * Returns the swarm managers that see a leader.
 * Leaves out managers that `docker swarm init --force-new-cluster` has dropped from the swarm.
 * They may see a leader too, but only one that they elected among themselves.
 */
export function findManagersWithQuorum(managers: readonly HostName[], facts: Facts): readonly HostName[] {
  const withQuorum = managers.filter(
    host => getSwarmField(facts, host, 'quorum') === true && !wasGivenUp(facts, host),
  )
  const listsAsManager = (observer: HostName, peer: HostName): boolean | undefined => {
    const nodes = lookUpAnswer(swarmNodesQuery(observer), facts)
    const peerId = getSwarmField(facts, peer, 'nodeId')
    return nodes && peerId ? nodes.some(node => node.id === peerId && node.role === 'manager') : undefined
  }
  const wasEvicted = (host: HostName): boolean =>
    withQuorum.some(peer => listsAsManager(peer, host) === false && listsAsManager(host, peer) === true)
  return withQuorum.filter(host => !wasEvicted(host))
}

function reportMissingEngine(host: HostName): Finding {
  return {
    code: 'RB0821',
    severity: 'error',
    message: `Docker Engine is not installed on ${host}, and the playbook names no package source to install it from`,
    path: ['docker'],
    host,
    help: 'add docker.install with a package source, or install the engine yourself',
  }
}

function reportImpossibleEngineVersionChange(
  { docker }: Topology,
  host: HostName,
  version: string,
): readonly Finding[] {
  const change = classifyVersionChange(version, docker.version)
  if (change === 'upgrade' && docker.install) return []
  const help =
    change === 'upgrade'
      ? 'add a package source for the newer version under docker.install, or set docker.version to the installed version'
      : `set docker.version to the installed version, ${version}, and name its packages in docker.install: Docker Engine cannot be downgraded`
  const message = `${host} has Docker Engine ${version}, the playbook wants ${docker.version}`
  return [{ code: 'RB0822', severity: 'error', message, path: VERSION_PATH, host, help }]
}

export const dockerPreflightPages: readonly RulePage[] = [
  {
    code: 'RB0821',
    title: 'Docker Engine is missing and cannot be installed',
    severity: 'error',
    why: 'UCP and DTR run in containers, so each of their hosts needs Docker Engine.',
    fix: 'Give docker.install a package source and the packages with their versions.',
    sources: ['https://github.com/docker/docs/commits/main/ee/ucp/admin/install/index.md'],
  },
  {
    code: 'RB0822',
    title: 'The installed Docker Engine version differs from the playbook',
    severity: 'error',
    why: 'runbook upgrades an older Docker Engine one host at a time, if the playbook names a package source in `docker.install`. A newer Docker Engine is kept, because it cannot be downgraded.',
    fix: 'Set docker.version to the installed version, or add a package source for the newer version to docker.install.',
    sources: ['https://github.com/docker/docs/commits/main/ee/upgrade.md'],
  },
  {
    code: 'RB0823',
    title: 'Hosts run different Docker Engine versions',
    severity: 'warning',
    acceptable: true,
    why: 'All nodes of a cluster should run the same Docker Engine version.',
    fix: 'Upgrade the older engines, or set docker.version to a full version number.',
    sources: ['https://github.com/docker/docs/commits/main/ee/ucp/admin/install/index.md'],
  },
  {
    code: 'RB0825',
    title: 'Overlay networks may run out of addresses',
    severity: 'warning',
    acceptable: true,
    why: 'From Docker Engine 18.09 on, each node uses one IP address in every overlay network. The upgrade can therefore fill a nearly full network. No new task can start on a full network, so services that were moved off a drained node stay down.',
    fix: 'Run docker/ip-util-check on a manager, as the message says, and give the networks that it names a larger subnet. If it names none, accept the finding.',
    sources: ['https://github.com/docker/docs/commits/main/ee/upgrade.md'],
  },
]
