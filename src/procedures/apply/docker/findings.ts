import { isActiveNode } from '../../../diagnosis/hosts.ts'
import { type Finding, createFinding } from '../../../findings/finding.ts'
import { machineQuery } from '../../../os/facts.ts'
import { serviceRunningCheck } from '../../../os/steps.ts'
import { lookUpAnswer, type Facts } from '../../../plan/fact.ts'
import type { HostName } from '../../../plan/step.ts'
import { coversVersion, isVersionAtLeast } from '../../../plan/version.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { DEBIAN_ENGINES } from '../../../products/docker/debian.ts'
import { engineQuery } from '../../../products/docker/engineState.ts'
import { classifyVersionChange } from '../../../products/docker/versions.ts'
import { listStepEntries } from '../../../steps/entries.ts'
import { listWorkloadsAfterDeployments } from '../stacks/serviceCare.ts'

const VERSION_PATH = ['docker', 'version']

/** Reports hosts with a missing or wrong Docker Engine, and warns if an upgrade could use up an overlay network's addresses. */
export function checkEngines(topology: Topology, facts: Facts): readonly Finding[] {
  const findings: Finding[] = []
  const firstHostByVersion = new Map<string, HostName>()
  for (const host of topology.docker.hosts) {
    const engine = lookUpAnswer(engineQuery(topology, host), facts)
    if (engine === null && !topology.docker.install) findings.push(reportMissingEngine(host))
    if (engine === null) findings.push(...checkDebianEngine(topology, facts, host))
    if (!engine) continue
    findings.push(...checkEngineUnit(topology, facts, host))
    const { version } = engine
    if (!engine.asWanted) {
      findings.push(...reportImpossibleEngineVersionChange(topology, host, version))
      continue
    }
    const [otherVersion, otherHost] = [...firstHostByVersion][0] ?? [version]
    if (otherVersion !== version) {
      const message = `the Docker Engine versions differ: ${host} has Docker Engine ${version}, ${otherHost} has ${otherVersion}`
      const help = 'install the same Docker Engine version on all hosts before installing UCP'
      findings.push(createFinding('RB0823', VERSION_PATH, message, help, host))
    }
    if (!firstHostByVersion.has(version)) firstHostByVersion.set(version, host)
  }
  return [
    ...findings,
    ...checkPackagesMatchRunningEngine(topology, firstHostByVersion),
    ...checkOverlayAddressSpace(topology, facts),
    ...checkOldApiClients(topology, facts),
  ]
}

/** Warns if the host's Debian release ships a different version of `docker.io` than the playbook specifies. */
function checkDebianEngine({ docker }: Topology, facts: Facts, host: HostName): readonly Finding[] {
  const machine = lookUpAnswer(machineQuery(host), facts)
  const isFromDebian =
    machine?.distribution === 'debian' &&
    docker.install?.source === undefined &&
    docker.install?.packages.includes('docker.io')
  const offered = DEBIAN_ENGINES.find(({ release }) => isFromDebian && release === machine.release)
  if (!offered) return []
  if (coversVersion(docker.version, offered.version) || coversVersion(offered.version, docker.version))
    return []
  const message = `Debian ${offered.release} has Docker Engine ${offered.version} in docker.io, and the playbook wants ${docker.version}`
  return [createFinding('RB1401', VERSION_PATH, message, `set docker.version to '${offered.version}'`, host)]
}

/**
 * Reports an installed engine that has no docker.service to start.
 * This is only a warning if a custom step may add the unit first.
 */
function checkEngineUnit(topology: Topology, facts: Facts, host: HostName): readonly Finding[] {
  if (lookUpAnswer(serviceRunningCheck(host, 'docker'), facts) !== null) return []
  const message = `${host} has Docker, but no unit docker.service: it may come from a snap, run rootless, or be only the client`
  const help = `install Docker Engine from a package; to check for a snap, run \`snap list docker\` on ${host}`
  const finding = createFinding('RB1278', ['docker'], message, help, host)
  const customSteps = listStepEntries(topology.steps ?? [])
  const mayCustomStepAddUnit = customSteps.some(({ spec }) => spec.before !== undefined)
  return [mayCustomStepAddUnit ? { ...finding, severity: 'warning' } : finding]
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
  return [createFinding('RB0823', VERSION_PATH, message, help, host)]
}

/** Warns that overlay networks may fill up: from Docker Engine 18.09 on, each node takes one IP address in every network. */
function checkOverlayAddressSpace(topology: Topology, facts: Facts): readonly Finding[] {
  const { docker } = topology
  const oldEngineHosts = docker.hosts.filter(host => {
    const version = lookUpAnswer(engineQuery(topology, host), facts)?.version
    const isMember = isActiveNode(facts, host)
    return isMember && version !== undefined && !isVersionAtLeast(version, '18.09')
  })
  if (oldEngineHosts.length === 0 || !docker.install || !isVersionAtLeast(docker.version, '18.09')) return []
  const message = `Docker Engine on ${oldEngineHosts.join(', ')} will be upgraded to 18.09 or later, which uses one more IP address per node in every overlay network. A nearly full network may run out of addresses and start no more tasks`
  const help =
    'before upgrading, check for free addresses on a manager: docker run --rm -v /var/run/docker.sock:/var/run/docker.sock docker/ip-util-check'
  return [createFinding('RB0825', VERSION_PATH, message, help)]
}

/** Warns that an upgrade to Docker Engine 29 may break services that use Docker's API. Engine 29 rejects old API versions. */
function checkOldApiClients(topology: Topology, facts: Facts): readonly Finding[] {
  const { docker } = topology
  if (!docker.install || !isVersionAtLeast(docker.version, '29')) return []
  const isOlder = (host: HostName): boolean => {
    const version = lookUpAnswer(engineQuery(topology, host), facts)?.version
    return version !== undefined && classifyVersionChange(version, '29') === 'upgrade'
  }
  if (!docker.hosts.some(isOlder)) return []
  const clients = listWorkloadsAfterDeployments(topology, facts).filter(({ usesEngineApi }) => usesEngineApi)
  if (clients.length === 0) return []
  const message = `Docker Engine 29 refuses clients of old API versions, and the upgrade cannot be undone. Docker's socket is mounted by ${clients.map(({ name }) => name).join(', ')}`
  const help =
    'first deploy images that support Engine 29, such as Traefik 3.6.1 or later, or set DOCKER_MIN_API_VERSION=1.24 in the environment of docker.service'
  return [createFinding('RB1404', VERSION_PATH, message, help)]
}

function reportMissingEngine(host: HostName): Finding {
  const message = `Docker Engine is not installed on ${host}, and the playbook names no package source to install it from`
  const help = 'add docker.install with a package source, or install the engine yourself'
  return createFinding('RB0821', ['docker'], message, help, host)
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
  return [createFinding('RB0822', VERSION_PATH, message, help, host)]
}
